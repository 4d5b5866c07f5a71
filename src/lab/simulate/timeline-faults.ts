/**
 * Finds the rows that each fault spans.
 *
 * A node fault is a strip on the node's lane. A network fault is a wall between adjacent lanes that it separates.
 */

import { countWhere } from '../check/collections'
import { entryWords } from './entry-text'
import type { FaultKind } from './fault'
import type { TraceEntry } from './run'
import { hasEntry, type Layout } from './timeline-layout'

/** A fault, from the y of its first row to the y of its last. */
export interface Stretch {
  readonly look: Look
  readonly lane: number
  /** For a wall: its slot to the left of the lane, so that simultaneous walls do not overlap. */
  readonly wall?: number
  readonly top: number
  readonly bottom: number
  readonly text: string
}

/** The name of a fill pattern. */
export type Look = 'down' | 'pause' | 'slow' | 'clock' | 'cut' | 'one-way' | 'clog'

const nodeLooks: Partial<Record<FaultKind, Look>> = { pause: 'pause', slow: 'slow', freeze: 'clock' }
const networkLooks: Partial<Record<FaultKind, Look>> = {
  partition: 'cut',
  isolation: 'cut',
  ring: 'cut',
  bridge: 'cut',
  'one-way': 'one-way',
  clog: 'clog',
  'swizzle-clog': 'clog',
}

export function stretchesOf(layout: Layout): readonly Stretch[] {
  const { rows, entries, ofNode } = layout
  const found = downTimes(layout)
  const faultsEnd = rows.find(row => hasEntry(row, 'calm'))?.y ?? Infinity
  for (const [entry, { y: top }] of entries) {
    if (entry.kind !== 'fault') continue
    const { fault, untilUs, nodes } = entry
    const look = nodeLooks[fault] ?? networkLooks[fault]
    if (untilUs === undefined || look === undefined) continue
    const last = rows[countWhere(rows, row => row.atUs <= untilUs) - 1]
    const stretch = { look, top, bottom: Math.max(top, Math.min(faultsEnd, last?.y ?? 0)), text: entryWords(entry) }
    if (fault in nodeLooks) for (const name of nodes) found.push({ ...stretch, lane: ofNode(name) })
    else
      for (const lane of borders(layout, entry)) {
        let wall = 0
        while (found.some(other => other.lane === lane && other.wall === wall && other.bottom >= top)) wall++
        found.push({ ...stretch, lane, wall })
      }
  }
  return found.filter(({ lane }) => lane >= 0).sort((a, b) => a.top - b.top)
}

/** From each stop of a node to its next start, or to the end. */
function downTimes({ rows, entries, ofNode }: Layout): Stretch[] {
  const found: Stretch[] = []
  const down = new Map<string, Stretch>()
  for (const [entry, { y }] of entries) {
    const { kind, node = '' } = entry
    const open = down.get(node)
    if (kind === 'stop' && !open) {
      const text = `${node} is down: ${entryWords(entry)}`
      down.set(node, { look: 'down', lane: ofNode(node), top: y, bottom: rows.at(-1)!.y, text })
    } else if (kind === 'start' && open) {
      found.push({ ...open, bottom: y })
      down.delete(node)
    }
  }
  return [...found, ...down.values()]
}

/** Returns the lanes with a wall to their left: at the borders of the affected group, or everywhere if it has none. */
function borders({ lanes, ofNode }: Layout, fault: Extract<TraceEntry, { kind: 'fault' }>): readonly number[] {
  // A bridge node reaches both groups.
  const bridge = ofNode(/"over":"([^"]*)"/.exec(fault.text)?.[1] ?? '')
  const nodes = lanes.flatMap(({ kind }, lane) => (kind === 'node' && lane !== bridge ? [lane] : []))
  const inside = new Set(fault.nodes.map(ofNode))
  const all = nodes.every(lane => inside.has(lane)) || inside.size === 0
  return nodes.filter((lane, at) => at > 0 && (all || inside.has(lane) !== inside.has(nodes[at - 1]!)))
}
