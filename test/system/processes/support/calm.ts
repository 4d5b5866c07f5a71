// The checks after the faults of a round have ended.

import { setTimeout as sleep } from 'node:timers/promises'
import { causalProblems, shownProblems, strongProblems } from './checks'
import type { Child } from './child'
import { asked, type Era } from './load'
import type { Shown } from './orders'

/** The time allowed for convergence after the last fault. */
export const calmMsMax = 20_000

/** Waits for convergence, reads the strong data in each process, and checks all histories. */
export async function calm(era: Era, present: readonly string[], keys: readonly string[]): Promise<readonly string[]> {
  const start = performance.now()
  const { strong, causal, promised, wiped, wrong, count } = era
  let shown = await showAll(era, present)
  while (!isSame(shown) && performance.now() - start < calmMsMax) {
    await sleep(20)
    shown = await showAll(era, present)
  }
  count.calmMs = Math.max(count.calmMs, performance.now() - start)
  for (const name of present) {
    const child = era.cluster.get(name)
    for (const key of child === undefined ? [] : keys) {
      const value = await readAtLast(era, name, child as Child, key)
      if (typeof value !== 'number') wrong.push(`${name} cannot read ${key}, although all are there`)
    }
  }
  const problems = [
    ...wrong,
    ...shownProblems(shown, promised, wiped),
    ...causalProblems(causal.history()),
    ...strongProblems(strong.history()),
  ]
  return problems.length === 0
    ? []
    : [...problems.slice(0, 12), ...[...shown].map(([name, { status }]) => `${name}: ${status}`)]
}

/** A busy machine may not answer in time at first. */
async function readAtLast(era: Era, name: string, child: Child, key: string): Promise<unknown> {
  const start = performance.now()
  for (;;) {
    const value = await asked(era, `${name}-calm-${++era.count.lane}`, child, { do: 'read', key })
    if (typeof value === 'number' || !child.isAlive() || performance.now() - start > calmMsMax) return value
  }
}

async function showAll({ cluster }: Era, present: readonly string[]): Promise<ReadonlyMap<string, Shown>> {
  const entries = await Promise.all(present.map(async name => [name, await cluster.get(name)?.show()] as const))
  return new Map(entries.filter((entry): entry is readonly [string, Shown] => entry[1] !== undefined))
}

const isSame = (shown: ReadonlyMap<string, Shown>): boolean =>
  new Set([...shown.values()].map(({ hash }) => hash)).size <= 1
