/**
 * Each server has a manifest: the names of all servers, and the guarantee and type of each bucket that it stores.
 *
 * A client compares it with its own before it uses an answer, so even a new key is never written with another type.
 * Fields of structs are only ever added, because old and new versions of a program share the data.
 */

import { show } from '../../core/base/error'
import { type FieldLayout, isLayout, type Layout, outlineText } from '../../types/shape'
import type { BucketPlan } from './bucket'

export const manifestKey = '~buckets'
const prefix = 'meldkit-buckets-1 '

type Entry = readonly [name: string, guarantee: string, layout: Layout]
type Manifest = readonly [servers: readonly string[], entries: readonly Entry[]]

/** Thrown when a server holds data that does not fit this client. The whole call then stops. */
export class Mismatch extends Error {}

/** A manifest that covers a bucket. A server must store it before the bucket's keys are written there. */
export interface ManifestUpdate {
  /** True if the server does not know the bucket, so the other servers may still contradict the client. */
  readonly isNew: boolean
  readonly expected: string | undefined
  readonly next: string
}

const listText = (names: readonly string[]): string => names.map(name => show(name)).join(', ')

function decodeManifest(text: string): Manifest {
  const isEntry = (entry: Entry): boolean =>
    typeof entry[0] === 'string' && typeof entry[1] === 'string' && isLayout(entry[2])
  try {
    const [servers, entries] = JSON.parse(text.startsWith(prefix) ? text.slice(prefix.length) : '') as Manifest
    if (servers.every(name => typeof name === 'string') && entries.every(isEntry)) return [servers, entries]
  } catch {
    // Invalid JSON gets the same error as JSON of another form, below.
  }
  throw new Error(`The key ${show(manifestKey)} holds data that buckets did not write. Use another prefix or table.`)
}

/** Returns nothing if a server's manifest covers the bucket. Throws `Mismatch` if it contradicts it. */
export function checkManifest(plan: BucketPlan, text: string | undefined): ManifestUpdate | undefined {
  const [servers, entries] = text === undefined ? [plan.servers, []] : decodeManifest(text)
  if (JSON.stringify(servers) !== JSON.stringify(plan.servers))
    throw new Mismatch(
      `The list of servers has changed from ${listText(servers)} to ${listText(plan.servers)}. ` +
        'Use the old list, or copy the data to a new one: see docs/buckets.md#changing-the-list-of-servers.',
    )
  const guarantee = plan.guarantee === 'quorum' ? `quorum (read ${plan.reads}, write ${plan.writes})` : plan.guarantee
  const found = entries.find(([name]) => name === plan.name)
  if (found !== undefined && found[1] !== guarantee) throw changed('guarantee', plan.label, found[1], guarantee)
  const layout = found === undefined ? plan.layout : united(plan.label, found[2], plan.layout)
  if (layout === found?.[2]) return undefined
  const next: Manifest = [servers, [...entries.filter(entry => entry !== found), [plan.name, guarantee, layout]]]
  return { isNew: found === undefined, expected: text, next: prefix + JSON.stringify(next) }
}

/** Returns a layout with the fields of both. It is `stored` itself if `own` adds none. */
function united(path: string, stored: Layout, own: Layout): Layout {
  if (stored[0] !== own[0]) throw changed('type', path, outlineText(stored[0]), outlineText(own[0]))
  const fields = new Map(stored[1])
  for (const [name, layout] of own[1] ?? []) {
    const known = fields.get(name)
    fields.set(name, known === undefined ? layout : united(`${path}.${name}`, known, layout))
  }
  const sorted: readonly FieldLayout[] = [...fields].sort(([a], [b]) => (a < b ? -1 : 1))
  return sorted.every(([, layout], at) => layout === stored[1]?.[at]?.[1]) ? stored : [stored[0], sorted]
}

function changed(what: string, path: string, stored: string, own: string): Mismatch {
  const remedy = 'Use the stored one, or a new name: see docs/buckets.md#changing-the-schema.'
  return new Mismatch(`The stored ${what} of ${show(path)} is ${stored}, but the schema has ${own}. ${remedy}`)
}
