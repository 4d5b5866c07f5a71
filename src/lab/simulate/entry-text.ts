/** Short labels of trace entries, for the HTML and text timelines. */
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
