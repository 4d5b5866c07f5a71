// An era: some processes and their disks, through several rounds of load, kills and cuts, with checks after each.

import { setTimeout as sleep } from 'node:timers/promises'
import { historyRecorder } from 'meldkit/check'
import { diceFrom } from '../../../lab/check/support/dice'
import { calm, calmMsMax } from './calm'
import type { Promised } from './checks'
import { makeCluster } from './cluster'
import { type Fault, faultsOf, faultText, roundMs } from './faults'
import { type Era, localLoad, strongLoad } from './load'
import { registers, type StrongOrder } from './orders'

export interface EraOptions {
  /** The program of `worker.ts`. */
  readonly file: string
  readonly seed: number
  readonly rounds: number
  readonly isLying?: boolean
  /** True to kill all processes at once in each round. */
  readonly isPowerCut?: boolean
  /** True to end by replacing a machine that has lost its disk. */
  readonly isReplacing?: boolean
}

export interface EraResult {
  readonly rounds: number
  readonly kills: number
  readonly cuts: number
  readonly changes: number
  /** The numbers of changes acknowledged as saved on one disk, and on a majority. */
  readonly saved: number
  readonly majority: number
  /** Strong operations by outcome. */
  readonly strong: Readonly<Record<string, number>>
  /** The longest time from the end of faults until all showed the same. */
  readonly calmMs: number
  /** The era ends with the first round that has problems. */
  readonly problems: readonly string[]
}

const names = ['a', 'b', 'c']

export async function runEra(options: EraOptions): Promise<EraResult> {
  const { file, seed, rounds, isLying = false, isReplacing = false, isPowerCut = false } = options
  const promised = new Map<number, Promised>()
  const wrong: string[] = []
  const cluster = await makeCluster(
    { file, names: [...names, 'd'], members: names, isLying, isDouble: seed % 2 === 1 },
    {
      wrong: text => wrong.push(text),
      safe({ number, level }, name) {
        promised.set(number, {
          ...promised.get(number),
          ...(level === 'saved' ? { savedBy: name } : { isMajority: true }),
        })
      },
    },
  )
  const recorders = { strong: historyRecorder(), causal: historyRecorder() }
  const count = { number: 0, kills: 0, cuts: 0, calmMs: 0, lane: 0 }
  const era: Era = { cluster, dice: diceFrom(seed), ...recorders, promised, wiped: new Set(), wrong, count }
  let done = 0
  const problems: string[] = []
  try {
    await Promise.all(names.map(cluster.start))
    while (done < rounds && problems.length === 0) {
      const faults = faultsOf(era.dice, names, isPowerCut)
      problems.push(...(await runRound(era, done, faults)).map(text => `round ${done}: ${text}`))
      if (problems.length > 0) problems.push(...faults.map(faultText))
      done++
    }
    if (isReplacing && problems.length === 0) problems.push(...(await replaced(era)))
  } catch (error) {
    problems.push(String(error instanceof Error ? error.stack : error))
  } finally {
    await cluster.end()
  }
  return resultOf(era, done, problems)
}

function resultOf({ count, promised, strong }: Era, rounds: number, problems: readonly string[]): EraResult {
  const outcomes: Record<string, number> = {}
  for (const { outcome } of strong.history()) outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
  const all = [...promised.values()]
  const { kills, cuts, calmMs, number } = count
  return {
    ...{ rounds, kills, cuts, calmMs, problems },
    changes: number,
    saved: all.filter(({ savedBy }) => savedBy !== undefined).length,
    majority: all.filter(({ isMajority }) => isMajority === true).length,
    strong: outcomes,
  }
}

async function runRound(era: Era, round: number, faults: readonly Fault[]): Promise<readonly string[]> {
  const keys = [registers[round % registers.length] as string, 'count', 'bank']
  const isOver = { now: false }
  const load = names.flatMap(name => [localLoad(era, name, isOver), strongLoad(era, name, keys, isOver)])
  await carriedOut(era, faults)
  isOver.now = true
  await Promise.all(load)
  return calm(era, names, keys)
}

/** Applies the planned faults, then heals all links and restarts all processes. */
async function carriedOut({ cluster, count }: Era, faults: readonly Fault[]): Promise<void> {
  const start = performance.now()
  const restarts: Promise<void>[] = []
  for (const fault of faults) {
    await sleep(Math.max(0, start + fault.atMs - performance.now()))
    if (fault.do === 'heal') cluster.heal()
    else if (fault.do === 'hold') cluster.hold(fault.from, fault.to)
    else if (fault.do === 'drop') cluster.drop(fault.one, fault.other)
    else if (cluster.get(fault.name) !== undefined) {
      count.kills++
      const { name, forMs } = fault
      restarts.push(
        cluster
          .kill(name)
          .then(() => sleep(forMs))
          .then(() => cluster.start(name)),
      )
    }
    if (fault.do === 'hold' || fault.do === 'drop') count.cuts++
  }
  await sleep(Math.max(0, start + roundMs - performance.now()))
  cluster.heal()
  await Promise.all(restarts)
}

/** Loses a machine with its disk, and replaces it with a new member. */
async function replaced(era: Era): Promise<readonly string[]> {
  const { cluster, dice, wiped, count } = era
  const lost = names[dice(names.length)] as string
  const left = names.filter(name => name !== lost)
  const isOver = { now: false }
  const keys = ['r0', 'count', 'bank']
  const load = names.flatMap(name => [localLoad(era, name, isOver), strongLoad(era, name, keys, isOver)])
  await sleep(300)
  count.kills++
  await cluster.kill(lost)
  cluster.wipe(lost)
  wiped.add(lost)
  await cluster.start('d')
  const change = async (order: StrongOrder): Promise<string | undefined> => {
    const start = performance.now()
    for (;;) {
      const answer = await cluster.get(left[0] as string)?.ask(order)
      if (answer?.outcome === 'ok') return undefined
      // Under contention, moving a register may rightly stay unknown. The writers then stop.
      if (performance.now() - start > calmMsMax) isOver.now = true
      if (performance.now() - start > 2 * calmMsMax) return `members: ${answer?.outcome} ${answer?.reason}`
    }
  }
  const [add, remove]: StrongOrder[] = [
    { do: 'members', key: 'members', add: ['d'], remove: [] },
    { do: 'members', key: 'members', add: [], remove: [lost] },
  ]
  const results: (string | undefined)[] = []
  for (const order of dice(2) === 0 ? [remove, add] : [add, remove]) results.push(await change(order as StrongOrder))
  isOver.now = true
  await Promise.all(load)
  const problems = results.filter(text => text !== undefined)
  return [...problems, ...(await calm(era, [...left, 'd'], keys))].map(text => `${lost} was lost: ${text}`)
}
