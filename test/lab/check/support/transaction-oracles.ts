// Operational definitions of the isolation levels, checked by trying every commit order. They use no dependency graph.

import type { History, IsolationLevel, Operation, TransactionStep } from 'meldkit/check'

type Lists = Readonly<Record<string, readonly unknown[]>>
type MustPrecede = (first: Operation, second: Operation) => boolean

const endOf = ({ outcome, return: end }: Operation): number => (outcome === 'unknown' ? Infinity : (end as number))
export const inTime: MustPrecede = (first, second) => endOf(first) < second.call
export const inProcess: MustPrecede = (first, second) => first.process === second.process && first.call < second.call
export const inAnyOrder: MustPrecede = () => false

const same = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b)

/** True if some execution at this level produces all the results. */
export function hasLevel(history: History, level: IsolationLevel, mustPrecede: MustPrecede = inAnyOrder): boolean {
  const kept = level === 'strict serializable' ? inTime : mustPrecede
  const fits = level === 'read committed' ? fitsCommitted : level === 'snapshot isolation' ? fitsSnapshot : fitsNewest
  /** `states` has the state after each commit in `order`. */
  const search = (rest: History, states: readonly Lists[], order: readonly Operation[]): boolean => {
    if (rest.every(({ outcome }) => outcome === 'unknown')) return true
    return rest.some(next => {
      // Successful predecessors must commit first. Unknown ones may be skipped.
      if (rest.some(other => other.outcome === 'ok' && kept(other, next))) return false
      if (!fits(next, states, order, kept)) return false
      const state = states[states.length - 1] as Lists
      const others = rest.filter(other => other !== next)
      return search(others, [...states, after(state, stepsOf(next))], [...order, next])
    })
  }
  return search(
    history.filter(({ outcome }) => outcome !== 'failed'),
    [{}],
    [],
  )
}

const stepsOf = ({ outcome, input, output }: Operation) =>
  ((outcome === 'ok' ? output : undefined) ?? input) as readonly TransactionStep[]

function after(lists: Lists, steps: readonly TransactionStep[]): Lists {
  let next = lists
  for (const [name, key, value] of steps)
    if (name === 'append') next = { ...next, [key]: [...(next[key] ?? []), value] }
  return next
}

/** True if all reads match one state plus the transaction's own appends. */
function readsFrom(lists: Lists, operation: Operation): boolean {
  const steps = stepsOf(operation)
  if (operation.outcome !== 'ok' || operation.output === undefined) return true
  return steps.every(
    ([name, key, value], i) => name === 'append' || same(value ?? [], after(lists, steps.slice(0, i))[key] ?? []),
  )
}

function fitsNewest(operation: Operation, states: readonly Lists[]): boolean {
  return readsFrom(states[states.length - 1] as Lists, operation)
}

/** True if all reads use one earlier state, and no other transaction has appended to the same lists since. */
function fitsSnapshot(
  operation: Operation,
  states: readonly Lists[],
  order: readonly Operation[],
  kept: MustPrecede,
): boolean {
  const written = (other: Operation) => stepsOf(other).flatMap(([name, key]) => (name === 'append' ? [key] : []))
  return states.some((state, at) => {
    const since = order.slice(at)
    const isAlone = !since.some(other => written(other).some(key => written(operation).includes(key)))
    return isAlone && !since.some(other => kept(other, operation)) && readsFrom(state, operation)
  })
}

/** Each read may use any earlier state, but after its own append the lock makes it see the latest. */
function fitsCommitted(operation: Operation, states: readonly Lists[]): boolean {
  const steps = stepsOf(operation)
  if (operation.outcome !== 'ok' || operation.output === undefined) return true
  return steps.every(([name, key, value], i) => {
    if (name === 'append') return true
    const before = steps.slice(0, i)
    const isOwn = before.some(([name, other]) => name === 'append' && other === key)
    return (isOwn ? states.slice(-1) : states).some(state => same(value ?? [], after(state, before)[key] ?? []))
  })
}
