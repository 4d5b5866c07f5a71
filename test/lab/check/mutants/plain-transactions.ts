// Checks isolation by the transitive closure of all pairwise edges, with known bugs as switches. The test histories
// must detect each of them.

import type { History, IsolationLevel, Operation, TransactionStep } from 'meldkit/check'

export const mistakes = {
  'unknown never happens': 'an unknown transaction is dropped, even if its appends were read',
  'unknown ends':
    'a transaction whose outcome nobody knows is taken to have happened at once, though nobody read of it',
  'failures are forgotten': 'a read of a failed transaction passes for one of a transaction that happened',
  'unread appends are forgotten': 'values that nobody read are left out, though their transactions happened',
  'empty reads are ignored': 'a read of an empty list adds no `rw` edge',
  'touching intervals are ordered': 'a return is ordered before a call at the same time',
  'only neighbours in time': 'a transaction comes before the next one that was called, and not before later ones',
  'snapshots forbid write skew': 'two `rw` edges in a row are forbidden to snapshots, too',
  'one rw edge is enough': 'serializable transactions are checked for cycles with at most one `rw` edge',
  'incompatible orders pass': 'reads that show different orders pass',
  'intermediate reads pass': 'a read may end between two appends of one transaction',
  'own appends add edges': 'a transaction that reads its own append counts as one that read another',
} as const

export type Mistake = keyof typeof mistakes

type Relation = boolean[][]
type Value = readonly [by: number, value: unknown]

const endOf = ({ outcome, return: end }: Operation): number => (outcome === 'unknown' ? Infinity : (end as number))
const stepsOf = ({ outcome, input, output }: Operation) =>
  ((outcome === 'ok' ? output : undefined) ?? input) as readonly TransactionStep[]

/** Checks an isolation level, optionally with a bug. */
export function plainIsolation(history: History, level: IsolationLevel, mistake?: Mistake): boolean {
  const all = history.filter(({ outcome }) => outcome !== 'failed' || mistake === 'failures are forgotten')
  const read = new Set(
    all.flatMap(({ outcome, output }) =>
      outcome !== 'ok' ? [] : valuesOf(output as readonly TransactionStep[], 'r').map(String),
    ),
  )
  const happened = all.filter(operation => {
    if (operation.outcome !== 'unknown') return true
    if (mistake === 'unknown never happens') return false
    return mistake === 'unknown ends' || valuesOf(stepsOf(operation), 'append').some(one => read.has(String(one)))
  })
  const edges = { before: relation(happened), rw: relation(happened) }
  const keys = new Set(happened.flatMap(operation => stepsOf(operation).map(([, key]) => key)))
  for (const key of keys) if (!addList(happened, key, edges, mistake)) return false
  if (level === 'strict serializable') addTime(happened, edges.before, mistake)
  return !isCyclic(walks(edges, level, mistake))
}

function valuesOf(steps: readonly TransactionStep[], wanted: string): readonly unknown[] {
  return steps.flatMap(([name, key, value]) => (name === wanted ? [value ?? []].flat().map(one => [key, one]) : []))
}

const relation = (of: readonly unknown[]): Relation => of.map(() => of.map(() => false))

/** Adds the dependencies of one list. Returns false if its reads fit no order. */
function addList(
  happened: History,
  key: string | number,
  { before, rw }: { before: Relation; rw: Relation },
  mistake: Mistake | undefined,
): boolean {
  const appends: Value[] = happened.flatMap((operation, by) =>
    stepsOf(operation).flatMap(([name, other, value]) =>
      name === 'append' && other === key ? [[by, value] as const] : [],
    ),
  )
  const reads = happened.flatMap((operation, by) => {
    if (operation.outcome === 'unknown') return []
    const steps = stepsOf(operation)
    return steps.flatMap(([name, other, list], at) => {
      if (name !== 'r' || other !== key) return []
      const own = steps.slice(0, at).filter(([name, other]) => name === 'append' && other === key).length
      return [{ by, list: (list ?? []) as readonly unknown[], own }]
    })
  })
  const longest = reads.reduce<readonly unknown[]>((a, { list }) => (list.length > a.length ? list : a), [])
  const order = longest.map(value => appends.find(([, other]) => other === value))
  if (order.includes(undefined) || new Set(order).size < order.length) return false
  const seen = order as readonly Value[]
  const unseen = mistake === 'unread appends are forgotten' ? [] : appends.filter(value => !seen.includes(value))
  // The appends of each transaction must keep their order.
  const inOrder = [...seen, ...unseen]
  const isOwnOrder = appends.every((value, i) =>
    appends.slice(i + 1).every(later => later[0] !== value[0] || inOrder.indexOf(value) < inOrder.indexOf(later)),
  )
  if (!isOwnOrder && mistake !== 'unread appends are forgotten') return false
  for (const [place, [by]] of seen.entries()) {
    for (const [later] of [...seen.slice(place + 1), ...unseen]) if (later !== by) before[by]![later] = true
  }
  return reads.every(({ by, list, own }) => {
    if (list.some((value, place) => value !== longest[place]) && mistake !== 'incompatible orders pass') return false
    const known = seen.slice(0, list.length)
    const ownSeen = known.filter(([writer]) => writer === by).length
    if (ownSeen !== own) return false
    const [last] = known.slice(-1)
    const rest = [...seen.slice(list.length), ...unseen]
    const isPart = last !== undefined && last[0] !== by && rest.some(([writer]) => writer === last[0])
    if (isPart && mistake !== 'intermediate reads pass') return false
    for (const [writer] of known) if (writer !== by || mistake === 'own appends add edges') before[writer]![by] = true
    if (list.length === 0 && mistake === 'empty reads are ignored') return true
    for (const [writer] of rest) if (writer !== by) rw[by]![writer] = true
    return true
  })
}

function addTime(happened: History, before: Relation, mistake: Mistake | undefined): void {
  const isOver = mistake === 'unknown ends'
  for (const [i, first] of happened.entries()) {
    const end = isOver && first.outcome === 'unknown' ? first.call : endOf(first)
    const later = happened.flatMap((second, j) => {
      const isLater = mistake === 'touching intervals are ordered' ? end <= second.call : end < second.call
      return isLater && i !== j ? [j] : []
    })
    const next = later.sort((a, b) => happened[a]!.call - happened[b]!.call)
    for (const j of mistake === 'only neighbours in time' ? next.slice(0, 1) : next) before[i]![j] = true
  }
}

/** The relation that must have no cycle. */
function walks({ before, rw }: { before: Relation; rw: Relation }, level: IsolationLevel, mistake?: Mistake): Relation {
  if (level === 'read committed') return before
  const isApart =
    level === 'snapshot isolation' ? mistake !== 'snapshots forbid write skew' : mistake === 'one rw edge is enough'
  if (!isApart) return before.map((row, i) => row.map((is, j) => is || rw[i]![j]!))
  // A `ww` or `wr` edge, optionally followed by one `rw` edge.
  return before.map((row, i) => row.map((is, j) => is || before.some((_, k) => before[i]![k]! && rw[k]![j]!)))
}

function isCyclic(of: Relation): boolean {
  const reach = of.map(row => [...row])
  for (const k of reach.keys())
    for (const i of reach.keys()) for (const j of reach.keys()) if (reach[i]![k] && reach[k]![j]) reach[i]![j] = true
  return reach.some((row, i) => row[i])
}
