// Checks quorum data of mergeable types: a read includes each earlier acknowledged change exactly once.

import { type AnyCrdt, type Delta, encode, merge, view } from 'meldkit'
import { type History, type Operation, operationText, type Verdict } from 'meldkit/check'
import { sameContexts } from '../../../../src/clocks/causal-context'
import { champGet } from '../../../../src/core/collections/champ'
import type { NodeState } from '../../../protocol/support/full-node'

export interface Shown {
  readonly items: readonly number[]
  readonly count: number
}

/** Returns the numbers in a tally or a ledger, and how often they are counted. */
export function shownOf(value: object): Shown {
  if ('items' in value) return { items: [...(value.items as Iterable<number>)], count: (value as Shown).count }
  const rows = [...(value as ReadonlyMap<string, { count: number }>)].filter(([key]) => !key.startsWith('shared'))
  return { items: rows.map(([key]) => Number(key)), count: rows.reduce((sum, [, { count }]) => sum + count, 0) }
}

/** With awaited repair, no read lacks what an earlier one has shown. */
export function checkMonotonic(history: History): Verdict {
  const guarantee = 'monotonic quorum data'
  const looks = history.filter(({ name, outcome }) => name === 'look' && outcome === 'ok')
  const itemsOf = ({ output }: Operation) => (output as Shown).items
  for (const later of looks) {
    const earlier = looks.find(
      look => look.return! < later.call && itemsOf(look).some(item => !itemsOf(later).includes(item)),
    )
    if (earlier === undefined) continue
    const [anomaly, operations] = ['read went back', [earlier, later]]
    const explanation = `${anomaly}: ${operations.map(operationText).join(', then ')}`
    return { kind: 'violation', guarantee, steps: history.length, anomaly, operations, explanation }
  }
  return { kind: 'ok', guarantee, steps: history.length }
}

export function checkJoined(history: History): Verdict {
  const adds = history.filter(({ name }) => name === 'add')
  const guarantee = 'joined quorum data'
  for (const entry of history) {
    if ((entry.name !== 'look' && entry.name !== 'add') || entry.outcome !== 'ok') continue
    const { items, count } = entry.output as Shown
    const lost = adds.find(
      add => add.outcome === 'ok' && add.return! < entry.call && !items.includes(add.input as number),
    )
    const possible = adds.filter(add => add.outcome !== 'failed' && add.call < entry.return!)
    const invented = items.find(item => !possible.some(({ input }) => input === item))
    const anomaly =
      lost !== undefined
        ? 'acknowledged change lost'
        : invented !== undefined
          ? 'change that failed'
          : count > possible.length
            ? 'change counted twice'
            : undefined
    if (anomaly === undefined) continue
    const operations: readonly Operation[] = lost === undefined ? [entry] : [lost, entry]
    const explanation = `${anomaly}: ${operations.map(operationText).join(', then ')}`
    return { kind: 'violation', guarantee, steps: history.length, anomaly, operations, explanation }
  }
  return { kind: 'ok', guarantee, steps: history.length }
}

/** Returns the problem with the nodes' final copies, if any. */
export function heldWrong(
  key: string,
  type: AnyCrdt,
  states: readonly NodeState[],
  history: History,
): string | undefined {
  const copies = states.flatMap(
    ({ quorum }) => (champGet(quorum.replica.copies, key) as Delta<AnyCrdt> | undefined) ?? [],
  )
  const [first, ...others] = copies
  if (first === undefined) return undefined
  const all = others.reduce((joined, copy) => merge(type, joined, copy), first)
  const caches = states.flatMap(({ quorum }) => champGet(quorum.caches, key)?.history.copy ?? [])
  // Copies with the same changes must have the same bytes, whatever their order of arrival.
  const text = (copy: Delta<AnyCrdt>) => encode(type, copy).join()
  for (const copy of [...copies, ...caches])
    for (const other of [...copies, all])
      if (sameContexts(copy.seen, other.seen) && text(copy) !== text(other)) return 'equal changes make two states'
  const shown = shownOf(view(type, all))
  const items = new Set(shown.items)
  if (items.size !== shown.count) return `${items.size} items are counted as ${shown.count}`
  const isLost = ({ name, input, outcome }: Operation) =>
    name === 'add' &&
    (outcome === 'ok' ? !items.has(input as number) : outcome === 'failed' && items.has(input as number))
  const wrong = history.find(isLost)
  return wrong && `"${operationText(wrong)}" is ${wrong.outcome}, and ${wrong.outcome === 'ok' ? 'not ' : ''}there`
}
