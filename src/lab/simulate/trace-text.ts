/** The text of trace entries, their short labels in timelines, and the hash of a trace. */

import { isBytes } from '../../codec/byte-values'
import { isMapOrSet } from '../../core/base/realms'
import { mix } from '../../core/collections/key'
import { durationText, numberText } from '../check/report-text'
import type { TraceEntry } from './run'

/** Returns an empty string for entries that are drawn as arrows or banners instead. */
export function entryWords(entry: TraceEntry): string {
  switch (entry.kind) {
    case 'deliver':
      return plainWords(entry.text)
    case 'timer':
      return `timer ${entry.timer}`
    case 'persist':
      return `writes ${plainWords(entry.text)}`
    case 'persisted':
      return `written ${plainWords(entry.text)}`.trimEnd()
    case 'asked':
      return `asked ${entry.operation}`
    case 'answer':
      return `answers ${entry.operation}`
    case 'fault':
      return faultWords(entry)
    case 'start':
    case 'stop':
      return `${entry.kind}s${entry.text && `: ${entry.text}`}`
    case 'members':
      return `members ${entry.members.join(' ')}`
    case 'note':
      return entry.note
    default:
      return ''
  }
}

/** Strips the punctuation of JSON: `{"kind":"query","round":4}` becomes `query round:4`. */
export function plainWords(text: string): string {
  const bare = text.replace(/"([\w$-]+)":/g, '$1:').replace(/"([\w@/.$-]+)"/g, '$1')
  const open = bare.startsWith('{') && bare.endsWith('}') ? bare.slice(1, -1) : bare
  return open
    .replace(/^kind:([\w-]+),?/, '$1 ')
    .replace(/,(?=[\w$-]+:)/g, ' ')
    .trim()
}

function faultWords({ fault, nodes, text, atUs, untilUs }: Extract<TraceEntry, { readonly kind: 'fault' }>): string {
  const details = plainWords(text).replace(/\b(node|side|from|to|forUs):(\[[^\]]*\]|\S+)/g, '')
  const what = text.startsWith('{') ? [fault, ...nodes, ...(details.match(/[^ ]+/g) ?? [])].join(' ') : text
  return untilUs === undefined ? what : `${what}, ${durationText(untilUs - atUs)}`
}

export function momentText(us: number): string {
  if (us >= 1_000_000_000) return `${numberText(Math.floor(us / 1_000_000))} s`
  return `${(us / 1000).toFixed(us < 10_000_000 ? 2 : 1)} ms`
}

/** Longer texts are truncated and end in a hash. */
const textMax = 400

/** Returns JSON, with bytes as their length and hash, and maps and sets as arrays. Deterministic, and never throws. */
export function traceText(value: unknown): string {
  const text = value === undefined ? '' : safeJson(value)
  return text.length <= textMax ? text : `${text.slice(0, textMax)}… (${text.length}, ${shortHash(text)})`
}

function safeJson(value: unknown): string {
  try {
    return JSON.stringify(value, (_, part: unknown) => {
      if (isBytes(part)) return `${part.length} bytes ${shortHash(part)}`
      if (isMapOrSet(part)) return [...part]
      return typeof part === 'bigint' ? `${part}n` : part
    })
  } catch {
    return 'not serializable as JSON'
  }
}

/** Returns a 53-bit hash of a trace, which is the same on every JavaScript engine. O(length of its text). */
export function traceHash(trace: readonly TraceEntry[]): number {
  let high = 0x6a09e667
  let low = 0xbb67ae85
  for (const entry of trace) {
    const text = JSON.stringify(entry)
    for (let i = 0; i < text.length; i++) {
      high = Math.imul(high ^ text.charCodeAt(i), 0x01000193)
      low = Math.imul(low ^ text.charCodeAt(i), 0x85ebca6b) ^ (low >>> 15)
    }
  }
  return (mix(high) >>> 11) * 4294967296 + (mix(low ^ high) >>> 0)
}

/** FNV-1a over bytes or UTF-16 code units. */
function shortHash(data: string | Uint8Array): string {
  let hash = 0x811c9dc5
  for (let i = 0; i < data.length; i++)
    hash = Math.imul(hash ^ (typeof data === 'string' ? data.charCodeAt(i) : (data[i] as number)), 0x01000193)
  return (mix(hash) >>> 0).toString(36)
}
