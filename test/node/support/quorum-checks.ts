// What is promised of joined quorum data: a read has every change that was acknowledged before it, each once.

import { type AnyCrdt, type Delta, merge, view } from 'meldkit'
import { type History, type Operation, operationText, type Verdict } from 'meldkit/check'
import { champGet } from '../../../src/core/collections/champ'
import type { NodeState } from './full-node'

export interface Shown {
  readonly items: readonly number[]
  readonly count: number
}

export function checkJoined(history: History): Verdict {
  const adds = history.filter(({ name }) => name === 'add')
  const guarantee = 'joined quorum data'
  for (const told of history) {
    if ((told.name !== 'look' && told.name !== 'add') || told.outcome !== 'ok') continue
    const { items, count } = told.output as Shown
    const lost = adds.find(
      add => add.outcome === 'ok' && add.return! < told.call && !items.includes(add.input as number),
    )
    const possible = adds.filter(add => add.outcome !== 'failed' && add.call < told.return!)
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
    const operations: readonly Operation[] = lost === undefined ? [told] : [lost, told]
    const explanation = `${anomaly}: ${operations.map(operationText).join(', then ')}`
    return { kind: 'violation', guarantee, steps: history.length, anomaly, operations, explanation }
  }
  return { kind: 'ok', guarantee, steps: history.length }
}

/** What is wrong with all that nodes hold when everything is over. */
export function heldWrong(type: AnyCrdt, states: readonly NodeState[], history: History): string | undefined {
  const copies = states.flatMap(({ quorum }) => (champGet(quorum.replica.copies, 'tally') as Delta<AnyCrdt> | undefined) ?? []) // biome-ignore format: one line
  const [first, ...others] = copies
  if (first === undefined) return undefined
  const all = others.reduce((joined, copy) => merge(type, joined, copy), first)
  const { items, count } = view(type, all) as { readonly items: ReadonlySet<number>; readonly count: number }
  if (items.size !== count) return `${items.size} items are counted as ${count}`
  const isLost = ({ name, input, outcome }: Operation) =>
    name === 'add' &&
    (outcome === 'ok' ? !items.has(input as number) : outcome === 'failed' && items.has(input as number))
  const wrong = history.find(isLost)
  return wrong && `"${operationText(wrong)}" is ${wrong.outcome}, and ${wrong.outcome === 'ok' ? 'not ' : ''}there`
}
