/**
 * Finds the rows that each fault spans.
 *
 * A node fault is a strip on the node's lane. A network fault is a wall between adjacent lanes that it separates.
 */
import { entryWords } from './entry-text'
import type { FaultKind } from './fault'
import type { TraceEntry } from './run'
import type { Layout } from './timeline-layout'

/** A fault from one row to another. */
export interface Stretch {
  readonly look: Look
  readonly lane: number
  /** For a wall: its slot to the left of the lane, so that simultaneous walls do not overlap. */
  readonly wall?: number
  readonly from: number
  readonly to: number
  readonly text: string
}

/** The name of a fill pattern. */
export type Look = 'down' | 'pause' | 'slow' | 'clock' | 'cut' | 'one-way' | 'clog'

const looks: Readonly<Partial<Record<FaultKind, Look>>> = {
  ...({ pause: 'pause', slow: 'slow', freeze: 'clock' } as const),
  ...({ partition: 'cut', isolation: 'cut', ring: 'cut', bridge: 'cut', 'one-way': 'one-way' } as const),
  ...({ clog: 'clog', 'swizzle-clog': 'clog' } as const),
}

const ofNetwork: readonly (Look | undefined)[] = ['cut', 'one-way', 'clog']

export function stretchesOf(layout: Layout): readonly Stretch[] {
  const found: Stretch[] = [...downTimes(layout)]
  const calmAt = layout.rows.findIndex(({ entries }) => entries.some(({ kind }) => kind === 'calm'))
  const calm = calmAt < 0 ? layout.rows.length : calmAt
  for (const [row, { entries }] of layout.rows.entries()) {
    for (const entry of entries) {
      if (entry.kind !== 'fault' || entry.untilUs === undefined) continue
      const look = looks[entry.fault]
      if (look === undefined) continue
      const to = Math.max(row, Math.min(calm, layout.rowAt(entry.untilUs)))
      if (ofNetwork.includes(look))
        found.push(...walls(layout, entry, found, { look, from: row, to, text: entryWords(entry) }))
      else
        for (const name of entry.nodes)
          found.push({ look, lane: layout.lanes.ofNode(name), from: row, to, text: entryWords(entry) })
    }
  }
  return found.filter(({ lane }) => lane >= 0).sort((a, b) => a.from - b.from)
}

/** From each stop of a node to its next start, or to the end. */
function downTimes({ rows, lanes }: Layout): readonly Stretch[] {
  const found: Stretch[] = []
  const stopped = new Map<string, { row: number; text: string }>()
  const close = (node: string, to: number) => {
    const since = stopped.get(node)
    if (since === undefined) return
    found.push({ look: 'down', lane: lanes.ofNode(node), from: since.row, to, text: `${node} is down: ${since.text}` })
    stopped.delete(node)
  }
  for (const [row, { entries }] of rows.entries()) {
    for (const entry of entries) {
      if (entry.node === undefined) continue
      if (entry.kind === 'stop' && !stopped.has(entry.node)) stopped.set(entry.node, { row, text: entryWords(entry) })
      if (entry.kind === 'start') close(entry.node, row)
    }
  }
  for (const node of [...stopped.keys()]) close(node, rows.length - 1)
  return found
}

/** Puts a wall at each border of the affected group, or between all nodes if it has no border. Skips a bridge node. */
function walls(
  { lanes }: Layout,
  { nodes: side, text }: { readonly nodes: readonly string[]; readonly text: string },
  others: readonly Stretch[],
  part: Pick<Stretch, 'look' | 'from' | 'to' | 'text'>,
): readonly Stretch[] {
  const bridge = lanes.ofNode(/"over":"([^"]*)"/.exec(text)?.[1] ?? '')
  const nodes = lanes.all.flatMap(({ kind }, lane) => (kind === 'node' && lane !== bridge ? [lane] : []))
  const inside = new Set(side.map(name => lanes.ofNode(name)))
  const all = nodes.every(lane => inside.has(lane)) || inside.size === 0
  const borders = nodes.filter((lane, at) => at > 0 && (all || inside.has(lane) !== inside.has(nodes[at - 1]!)))
  return borders.map(lane => ({ ...part, lane, wall: freePlace(others, lane, part.from) }))
}

/** Returns the first slot that no wall occupies at this row. */
function freePlace(others: readonly Stretch[], lane: number, row: number): number {
  const taken = others.filter(other => other.lane === lane && other.wall !== undefined && other.to >= row)
  let place = 0
  while (taken.some(({ wall }) => wall === place)) place++
  return place
}

export function placeOf(entry: TraceEntry): string | undefined {
  return entry.node ?? (entry.kind === 'fault' ? entry.nodes[0] : undefined)
}
