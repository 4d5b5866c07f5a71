// The workload during faults: local changes, and operations on strong data.

import { setTimeout as sleep } from 'node:timers/promises'
import type { HistoryRecorder } from 'meldkit/check'
import type { Dice } from '../../../lab/check/support/dice'
import type { Promised } from './checks'
import type { Child } from './child'
import type { Cluster } from './cluster'
import type { StrongOrder } from './orders'

/** The state of one run over several rounds. */
export interface Era {
  readonly cluster: Cluster
  readonly dice: Dice
  readonly strong: HistoryRecorder
  readonly causal: HistoryRecorder
  readonly promised: Map<number, Promised>
  readonly wiped: Set<string>
  readonly wrong: string[]
  readonly count: { number: number; kills: number; cuts: number; calmMs: number; lane: number }
}

/** Makes local changes at typing speed. */
export async function localLoad(
  { cluster, dice, causal, count }: Era,
  name: string,
  isOver: { now: boolean },
): Promise<void> {
  while (!isOver.now) {
    await sleep(5 + dice(30))
    const child = cluster.get(name)
    if (child === undefined) continue
    const number = ++count.number
    if (dice(2) === 0) {
      await child.make({ do: 'add', number })
      continue
    }
    const call = causal.invoke(child.session, { name: 'note', key: 'log', input: number })
    const made = await child.make({ do: 'note', number, at: dice(1000) })
    if (made?.dot === undefined || made.seen === undefined) causal.unknown(call)
    else causal.ok(call, { dot: made.dot, seen: made.seen })
  }
}

/** One operation on strong data after the other. */
export async function strongLoad(
  era: Era,
  name: string,
  keys: readonly string[],
  isOver: { now: boolean },
): Promise<void> {
  const lane = `${name}-${++era.count.lane}`
  let known = 0
  while (!isOver.now) {
    await sleep(5 + era.dice(20))
    const child = era.cluster.get(name)
    const key = keys[era.dice(keys.length)] as string
    const value = child && (await asked(era, lane, child, strongOrder(era, key, known)))
    if (typeof value === 'number') known = value
  }
}

function strongOrder({ dice, count }: Era, key: string, from: number): StrongOrder {
  const what = dice(3)
  if (what === 0) return { do: 'read', key }
  if (!key.startsWith('r')) return { do: 'increment', key }
  const next = ++count.number
  return what === 1 ? { do: 'write', key, value: next } : { do: 'cas', key, from, to: next }
}

/** Runs an operation, records it in the history, and returns its value if it has one. */
export async function asked({ strong }: Era, lane: string, child: Child, order: StrongOrder): Promise<unknown> {
  const { key } = order
  const input = order.do === 'write' ? order.value : order.do === 'cas' ? [order.from, order.to] : null
  const call = strong.invoke(lane, { name: order.do, key, input })
  const answer = await child.ask(order)
  if (answer === undefined || answer.outcome === 'unknown') strong.unknown(call)
  else if (answer.outcome === 'failed') strong.failed(call)
  else if (order.do === 'write') strong.ok(call)
  else strong.ok(call, { output: order.do === 'cas' ? answer.value === order.to : answer.value })
  return answer?.value
}
