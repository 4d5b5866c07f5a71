/**
 * A layout lists the field names and types of one schema version. Readers of a stream need the writers' layouts to
 * decode fields by position, and to detect conflicting types.
 *
 * A layout is published as incomplete messages (`engine-chunks.ts`). Every release keeps those in its snapshots without
 * reading them, and drops them when they are old. So writers renew their layout, and unused versions expire.
 */

import { DecodeError } from '../../codec/decode-error'
import { show } from '../../core/base/error'
import { hashKey } from '../../core/collections/key'
import type { DataClass } from '../../node/node-message'
import { readBlobs, withBlobs } from '../../node/wire/blobs'
import type { Plan } from '../../store/plan'
import { isLayout, type Layout, layoutOf, outlineText, recordOutline } from '../../types/layout'
import {
  type Assembly,
  encodePart,
  type Incomplete,
  joined,
  type Part,
  partOverhead,
  partsAgeMax,
} from './engine-chunks'

/** The layouts of one stream. */
export interface StreamLayouts {
  /** Reads the layouts that the stream has now. Returns true if one was not known before. */
  readonly update: () => boolean
  /** Returns the current layouts and some earlier ones. The array keeps its identity until one is added. */
  readonly known: () => readonly Layout[]
  /** Describes a field whose first recorded type differs from the type in this schema. */
  readonly conflict: () => string | undefined
  /** Returns true if any recorded version has another type for a field. */
  readonly hasRival: () => boolean
  /** Returns the messages that publish this schema's layout; none while the stream has a recent copy. */
  readonly renewal: () => readonly Uint8Array[]
  /** Returns the entries that a snapshot needs in order to include this schema's layout. */
  readonly forSnapshot: () => readonly Incomplete[]
}

const prefix = 'layout:'
const renewalAge = partsAgeMax / 2
/** How many layouts are remembered besides those that the stream has. */
const earlierMax = 16

/** Returns true for a piece of a layout. Its sender is `layout:<hash>:<size of a piece>/<index>`. */
export function isLayoutPart({ from }: Part): boolean {
  return from.startsWith(prefix)
}

/** Tracks the layouts among the incomplete messages. */
export function streamLayouts(
  plan: Pick<Plan, DataClass>,
  begun: Assembly,
  engine: { readonly messageBytesMax: number },
): StreamLayouts {
  const own: Layout = [recordOutline, (['causal', 'eventual'] as const).map(of => [of, layoutOf(plan[of])]), true]
  const bySize = new Map<number, readonly Part[]>()
  /** The limit may change once the engine knows its server. */
  function pieces(): readonly Part[] {
    const size = engine.messageBytesMax - partOverhead
    if (!bySize.has(size)) bySize.set(size, piecesOf(own, size))
    return bySize.get(size) as readonly Part[]
  }
  const byName = new Map<string, Layout>()
  let recorded: readonly Layout[] = []
  let known: readonly Layout[] = []

  function read(name: string): Layout | undefined {
    const parts: Part[] = []
    for (;;) {
      const part = begun.pending.get(`${name}/${parts.length}`)?.parts[0]
      if (part === undefined) return parseLayout(joined(parts))
      parts.push(part)
    }
  }

  return {
    update() {
      const names = [...begun.pending.keys()].flatMap(from =>
        from.startsWith(prefix) && from.endsWith('/0') ? [from.slice(0, -2)] : [],
      )
      const { size } = byName
      recorded = names.flatMap(name => {
        const layout = byName.get(name) ?? read(name)
        if (layout !== undefined) byName.set(name, layout)
        return layout ? [layout] : []
      })
      if (byName.size === size) return false
      for (const name of byName.keys())
        if (byName.size > names.length + earlierMax && !names.includes(name)) byName.delete(name)
      known = [...byName.values()]
      return true
    },
    known: () => known,
    conflict: () => conflictOf(own, recorded),
    hasRival: () => recorded.some(layout => conflictOf(own, [layout]) !== undefined),
    renewal: () =>
      pieces().flatMap(piece => {
        const { age = renewalAge, parts = [] } = begun.pending.get(piece.from) ?? {}
        // An incomplete message is replaced only by one with a different number.
        return age < renewalAge ? [] : [encodePart({ ...piece, number: (parts[0]?.number ?? 0) + 1 })]
      }),
    // Stores that follow the stream do not read the snapshot, so this copy is already due for renewal.
    forSnapshot: () =>
      pieces().flatMap(part => (begun.pending.has(part.from) ? [] : { parts: [part], age: renewalAge })),
  }
}

function piecesOf(layout: Layout, size: number): readonly Part[] {
  const text = JSON.stringify(layout)
  const bytes = withBlobs(({ head }) => head.value(text))
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) => {
    const from = `${prefix}${hashKey(text, 0) >>> 0}-${hashKey(text, 1) >>> 0}:${size}/${i}`
    return { from, number: 0, at: 0, count: 2, bytes: bytes.subarray(i * size, (i + 1) * size) }
  })
}

/** Returns undefined for bytes that are incomplete or damaged. */
function parseLayout(bytes: Uint8Array): Layout | undefined {
  try {
    const text = readBlobs(bytes, {}, ({ head }) => head.value())
    const layout: unknown = typeof text === 'string' && JSON.parse(text)
    // The outer record, which holds the eventual and the causal layout, does not count towards the depth limit.
    return isLayout(layout, -1) && layout[0] === recordOutline ? layout : undefined
  } catch (error) {
    if (error instanceof DecodeError || error instanceof SyntaxError) return undefined
    throw error
  }
}

/** Compares each field with the first of the other layouts that has it. */
function conflictOf(
  [outline, fields = []]: Layout,
  others: readonly Layout[],
  path: readonly string[] = [],
): string | undefined {
  const first = others[0]?.[0]
  if (first === undefined) return undefined
  if (first !== outline)
    return (
      `${show(path.slice(1).join('.'))} is stored as ${outlineText(first)}, ` +
      `and declared as ${outlineText(outline)}.`
    )
  const records = others.filter(other => other[0] === outline).map(other => new Map(other[1]))
  for (const [name, layout] of fields) {
    const inner = records.map(record => record.get(name)).filter(other => other !== undefined)
    const conflict = conflictOf(layout, inner, [...path, name])
    if (conflict !== undefined) return conflict
  }
  return undefined
}
