/**
 * Lays out the diagram of a history.
 *
 * Time is not to scale: calls and returns keep their order, and each bar is as wide as its label needs. A long history
 * is reduced to the operations around the violation.
 */

import { compare, unique } from './collections'
import { byKey, endOf, type History, type Operation, operationParts } from './history'
import { countText, cutText, labelText } from './report-text'
import type { Verdict } from './verdict'

export interface HistoryBar {
  readonly operation: Operation
  readonly label: string
  readonly lane: number
  x: number
  end: number
  readonly open: boolean
  /** Its number in the violation, from 1, or 0 if it is not part of it. */
  readonly illegal: number
  /** Its number in the valid order, from 1, or 0 if there is none. */
  readonly rank: number
  /** The x at which it takes effect. Absent if the order does not respect real time. */
  point?: number
}

export interface HistoryLayout {
  readonly processes: readonly string[]
  readonly bars: readonly HistoryBar[]
  readonly width: number
  /** The horizontal extent of the violation. */
  readonly region?: readonly [x: number, end: number]
  /** A note about omitted operations, or an empty string. */
  readonly note: string
}

/** More operations would be unreadable. */
const drawnMax = 240

/** Unique, because a process calls one operation at a time. */
export function operationKey(operation: Pick<Operation, 'process' | 'call'>): string {
  return `${operation.call} ${operation.process}`
}

export function historyLayout(history: History, verdict: Verdict): HistoryLayout {
  const illegal = verdict.kind === 'violation' ? verdict.operations : []
  const { drawn, leftOut } = selection(history, illegal)
  const processes = unique(drawn.map(operation => operation.process))
  const severalKeys = byKey(drawn).length > 1
  const inViolation = numbering(illegal)
  const inOrder = numbering(verdict.kind === 'ok' ? verdict.order : [])
  const bars = drawn.map(
    (operation): HistoryBar => ({
      operation,
      label: operationLabel(operation, severalKeys).join(''),
      lane: processes.indexOf(operation.process),
      x: 0,
      end: 0,
      open: endOf(operation) === Infinity,
      illegal: inViolation(operation),
      rank: inOrder(operation),
    }),
  )
  const width = spread(bars)
  addPoints(bars)
  const marked = bars.filter(bar => bar.illegal > 0)
  const extent = marked.flatMap(({ x, end, open }) => [x, x + 40, open ? x : end])
  const region = marked.length > 0 && { region: [Math.min(...extent), Math.max(...extent)] as const }
  return { processes, bars, width, note: leftOut, ...region }
}

/** Returns a lookup of each operation's number in a list, from 1. It is 0 for any other operation. */
export function numbering(operations: History = []): (operation: Pick<Operation, 'process' | 'call'>) => number {
  const numbers = new Map(operations.map((operation, at) => [operationKey(operation), at + 1]))
  return operation => numbers.get(operationKey(operation)) ?? 0
}

/** Returns short labels, such as `read x` and ` → 3`. */
export function operationLabel(operation: Operation, withKey: boolean): readonly [call: string, result: string] {
  const [call, result] = operationParts(withKey ? operation : { ...operation, key: '' }, labelText)
  return [cutText(call, 24), cutText(result, 20)]
}

/** Selects the operations to draw: the violation first, then those closest to it in time. */
function selection(history: History, illegal: readonly Operation[]) {
  const byCall = [...history].sort((a, b) => a.call - b.call)
  const keys = new Set(illegal.map(operation => operation.key))
  const ofKeys = keys.size === 0 || byCall.length <= drawnMax / 4 ? byCall : byCall.filter(({ key }) => keys.has(key))
  const first = illegal.reduce((least, { call }) => Math.min(least, call), Infinity)
  const last = illegal.reduce((most, { call }) => Math.max(most, call), -Infinity)
  const distance = ({ call }: Operation) => (illegal.length === 0 ? call : Math.max(first - call, call - last, 0))
  const isMarked = numbering(illegal)
  const near = [
    ...ofKeys.filter(isMarked),
    ...ofKeys.filter(each => !isMarked(each)).sort((a, b) => distance(a) - distance(b)),
  ]
  const drawn = near.slice(0, drawnMax).sort((a, b) => a.call - b.call)
  if (drawn.length === history.length) return { drawn, leftOut: '' }
  const omitted = (count: number, where: string) =>
    count > 0 ? ` Not drawn: ${countText(count, 'operation')} ${where}.` : ''
  const rest =
    omitted(history.length - ofKeys.length, 'on other keys') +
    omitted(ofKeys.length - drawn.length, 'further from the violation')
  const which = illegal.length === 0 ? 'the first.' : `the violation and the operations closest to it in time.${rest}`
  return { drawn, leftOut: `${drawn.length} of ${countText(history.length, 'operation')} are drawn: ${which}` }
}

/** Sets `x` and `end`, so that each bar has room for its number and label. Returns the total width. */
function spread(bars: readonly HistoryBar[]): number {
  // Touching operations are concurrent, so calls come first at equal times. The sort is stable.
  const moments = [
    ...bars.map(bar => [bar.operation.call, bar, 'call'] as const),
    ...bars.map(bar => [endOf(bar.operation), bar, 'return'] as const),
  ].sort(([a], [b]) => compare(a, b))
  let x = 12
  for (const [, bar, kind] of moments) {
    if (kind === 'call') bar.x = x
    else {
      x = Math.max(x, bar.x + Math.ceil(bar.label.length * 6.7) + (bar.open ? 66 : 36))
      bar.end = x
    }
    x += 12
  }
  for (const bar of bars) if (bar.open) bar.end = x
  return x + 12
}

/**
 * Sets the earliest x at which each operation can take effect in the valid order. Sets none if that order contradicts
 * real time, which sequential consistency allows.
 */
function addPoints(bars: readonly HistoryBar[]): void {
  const points = new Map<HistoryBar, number>()
  let last = 0
  for (const bar of bars.filter(({ rank }) => rank > 0).sort((a, b) => a.rank - b.rank)) {
    last = Math.max(last + 1, bar.x + 5)
    if (last > bar.end) return
    points.set(bar, last)
  }
  for (const [bar, point] of points) bar.point = point
}
