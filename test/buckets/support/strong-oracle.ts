// Checks the history of a strong bucket with the linearizability checker. A key's state is the set of its changes.

import { checkLinearizable, illegal, type Model, type Operation } from 'meldkit/check'
import type { History, Report } from './history'

type Ids = readonly number[]
const sorted = (ids: Ids): Ids => ids.toSorted((a, b) => a - b)

/** Each output is the state before the operation. A list shows only whether a key exists. */
const model: Model<Ids> = {
  name: 'the changes of a key',
  initial: [],
  stateKey: String,
  isRead: ({ name }) => name === 'look' || name === 'exists',
  step(state, { name, input, output }) {
    if (name === 'exists') return state.length > 0 ? state : illegal
    if (output !== undefined && String(output) !== String(state)) return illegal
    return name === 'add' ? sorted([...state, input as number]) : name === 'delete' ? [] : state
  },
}

export function checkStrong({ runs, writes, sights }: History, report: Report): void {
  const idsOf = (items: Ids): Ids => sorted(items.map(item => runs[item]!.write.id))
  const changes = writes.map(({ id, key, kind, outcome, before, startMs, endMs }) => {
    return { key, name: kind, input: id, output: before && idsOf(before), outcome, call: startMs, return: endMs }
  })
  // A recipe may receive a value that is never agreed.
  const agreed = sights.filter(({ source }) => source !== 'recipe')
  const looks = agreed.map(({ key, items, startMs, endMs }) => {
    const seen = items === 'some' ? { name: 'exists' } : { name: 'look', output: idsOf(items) }
    return { key, ...seen, outcome: 'ok' as const, call: startMs, return: endMs }
  })
  const operations = [...changes, ...looks].map((each, at): Operation => ({ ...each, process: `call ${at}` }))
  const verdict = checkLinearizable(model, operations)
  if (verdict.kind !== 'ok') report('the history is not linearizable', verdict)

  const shown = new Set(agreed.flatMap(({ items }) => (items === 'some' ? [] : items)))
  if (new Set(idsOf([...shown])).size < shown.size) report('a change was applied twice', [...shown])
}
