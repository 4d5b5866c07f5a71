// One run of the simulation: busy and quiet periods under faults, a calm ending, and the verdict of the oracles.

import fc from 'fast-check'
import { type BucketLevel, buckets } from 'meldkit/buckets'
import { plainOf } from 'meldkit/laws'
import { vi } from 'vitest'
import { type Clients, clientsOf } from './clients'
import { skewClocks, startFaults } from './faults'
import type { Report } from './history'
import { checkKey } from './oracle'
import { callMs, expireMs, graceMs, keys, type Scenario, sizesOf, skewMs, wildMs } from './scenario'
import { checkStrong } from './strong-oracle'
import { type Tally, World } from './world'

/** Returns seeds that follow from the seed of this test run. Each `series` has its own. */
export function seedsOf(number: number, series = 0): number[] {
  const first = (fc.readConfigureGlobal().seed ?? 0) + 10_000 * series
  return Array.from({ length: number }, (_, at) => first + at)
}

/** Returns the broken rules, each with its first case. `create` is `buckets` or a mutant of it. */
export async function simulate(scenario: Scenario, seed: number, tally?: Tally, create = buckets) {
  const problems: Record<string, unknown> = {}
  const report: Report = (rule, details) => {
    problems[rule] ??= details
  }
  const world = new World(seed, scenario.size, tally)
  const clients = clientsOf(create, world, scenario, report)
  const warnings = vi.spyOn(console, 'warn').mockImplementation(text => report('a key has forked', text))
  try {
    await world.run(async () => {
      skewClocks(world, scenario)
      // Consensus notices an emptied server only if all servers were up during an earlier call.
      if (scenario.guarantee === 'strong' && scenario.losesData) {
        await clients.write(clients.open(), 'add', keys[0]!)
        const { outcome } = await clients.repair(clients.open())
        if (outcome.kind !== 'ok') report('a repair fails without faults', outcome)
      }
      await workUnderFaults(world, scenario, clients)
      await checkRecovery(world, scenario, clients, report)
      await checkRemoval(world, scenario, clients, report)
      await Promise.all(clients.background)
    })
  } finally {
    warnings.mockRestore()
  }

  if (scenario.guarantee === 'strong') checkStrong(clients.history, report)
  else {
    const clocks = { callMs, skewMs: skewMs + 2, hasWildClock: scenario.hasWildClock === true }
    const promises = { ...sizesOf(scenario), awaitsRepair: scenario.quorum?.repair === 'awaited' }
    const { expires, subject } = scenario
    const terms = { ...promises, ...clocks, expireMs: expires ? expireMs : Infinity, rowOf: subject.rowOf }
    for (const key of keys) checkKey(clients.history, key, terms, report, world.count)
  }
  return problems
}

const usesConsensus = ({ guarantee, size }: Scenario): boolean => guarantee === 'strong' && size > 1
/** The number of repairs, a grace apart, that remove a deleted key. */
const repairsToRemove = (scenario: Scenario): number => (usesConsensus(scenario) ? 5 : 2)

/** Looks only at the names of stored keys. */
const isStored = ({ servers }: World, key: string): boolean =>
  servers.some(({ texts }) => [...texts.keys()].some(stored => stored.includes(key)))

async function workUnderFaults(world: World, scenario: Scenario, clients: Clients): Promise<void> {
  const { chance, pick, between, sleep, count } = world
  const { anyInstance } = clients
  const levels: readonly BucketLevel[] = ['one', 'majority', 'all', Math.min(2, scenario.size)]
  const anyLevel = (): BucketLevel | undefined => (chance(0.7) ? undefined : pick(levels))
  const extras: Promise<unknown>[] = []
  const removed = new Set<string>()

  async function anyCall(key: string): Promise<void> {
    const kind = pick(['add', 'add', 'add', 'add', 'add', 'read', 'read', 'read', 'read', 'delete', 'other'] as const)
    if (kind === 'add' && removed.delete(key)) count('key created again after its removal')
    if (kind === 'read') await clients.read(anyInstance(), key, anyLevel())
    else if (kind !== 'other') await clients.write(anyInstance(), kind, key, anyLevel())
    else if (chance(0.5)) await clients.list(anyInstance(), anyLevel())
    else await clients.write(anyInstance(), 'look', key, anyLevel())
  }

  async function calls(number: number, among: readonly string[], pauseMs: number): Promise<void> {
    for (let made = 0; made < number; made++) {
      await sleep(between(pauseMs / 100, pauseMs))
      await anyCall(pick(among))
    }
  }

  async function repair(): Promise<void> {
    const before = keys.filter(key => isStored(world, key))
    const { counts } = await clients.repair(anyInstance())
    count('key expired by a repair', counts?.expired ?? 0)
    count('key copied by a repair', counts?.copied ?? 0)
    for (const key of before) if (!isStored(world, key)) removed.add(key)
  }

  async function repairs(number: number, pauseMs: number): Promise<void> {
    for (let made = 0; made < number; made++) {
      await sleep(pauseMs * (0.3 + world.random()))
      await Promise.all([repair(), chance(0.2) && sleep(between(1, 50)).then(repair)])
    }
  }

  const keyIn = (stored: string): string | undefined => keys.find(key => stored.includes(key))
  const stopFaults = startFaults(world, scenario, {
    onRemoval(stored) {
      const key = keyIn(stored)
      if (key === undefined || !chance(0.1)) return
      count('call during a removal')
      extras.push(calls(2, [key], 20))
    },
    onCrash(stored, region) {
      const key = keyIn(stored)
      if (key === undefined || !chance(0.6)) return
      count('change right after a crash')
      const change = () => clients.write(clients.open(region), 'add', key)
      extras.push(change().then(() => clients.read(anyInstance(), key, 'all')))
    },
  })
  for (let round = 0; round < (scenario.rounds ?? 3); round++) {
    const hot = pick(keys)
    const busy = () => calls(7, [hot, hot, ...keys], 300)
    await Promise.all([busy(), busy(), busy(), repairs(1, 300)])
    // In the quiet period, the hot key is deleted or expires. The other one is still used now and then.
    const rest = keys.filter(key => key !== hot)
    if (chance(scenario.expires ? 0.3 : 0.8))
      for (const level of [undefined, anyLevel()]) await clients.write(anyInstance(), 'delete', hot, level)
    if (chance(0.4)) await repairs(2, 30)
    const quiet = pick([0, 1, 2]) * repairsToRemove(scenario)
    await Promise.all([repairs(quiet, 1.5 * graceMs), calls(quiet, rest, 2 * graceMs)])
    if (scenario.expires) await sleep(between(1000, 2 * expireMs))
    await clients.read(anyInstance(), hot, anyLevel())
  }
  stopFaults()
  await Promise.all(extras)
  await sleep(3 * graceMs * (scenario.expires ? world.random() : 1) + callMs)
}

/** Without faults, every call must succeed, and a repair must make the servers agree. */
async function checkRecovery(world: World, scenario: Scenario, clients: Clients, report: Report): Promise<void> {
  const { servers } = clients.history
  if (scenario.guarantee === 'eventual') {
    world.apart = [world.pick(servers)]
    const outcome = await clients.write(clients.open(world.apart[0]), 'add', keys[0]!)
    if (outcome !== 'ok') report('an eventual change needs more than one server', outcome)
    world.apart = []
  }
  const { outcome } = await clients.repair(clients.open())
  if (outcome.kind !== 'ok') report('a repair fails without faults', outcome)
  for (const key of keys) {
    const values = new Set<string>()
    for (const region of servers) {
      await world.sleep(1)
      world.apart = usesConsensus(scenario) || scenario.quorum?.repair === 'awaited' ? [] : [region]
      const found = await clients.read(clients.open(region, false), key, 'one')
      if (found.kind === 'ok') values.add(JSON.stringify(plainOf(found.value)))
      else report('a key cannot be read', found)
    }
    // A key can expire between two reads.
    if (scenario.expires) values.delete(JSON.stringify(undefined))
    if (values.size > 1) report('servers differ after a repair', [...values])
  }
  world.apart = []
  if (!(await clients.list(clients.open()))) report('a list fails without faults', undefined)
  for (const instance of clients.shared) {
    const outcome = await clients.write(instance, 'add', world.pick(keys), 'all')
    if (outcome !== 'ok') report('a shared instance does not recover', outcome)
  }
}

/** Deleted and expired keys must leave all servers. */
async function checkRemoval(world: World, scenario: Scenario, clients: Clients, report: Report): Promise<void> {
  if (scenario.expires) await world.sleep(expireMs + 2 * callMs + (scenario.hasWildClock ? 2 * wildMs : 0))
  else for (const key of keys) await clients.write(clients.open(), 'delete', key, 'all')
  for (let made = 0; made < repairsToRemove(scenario); made++) {
    await clients.repair(clients.open())
    await world.sleep(graceMs + skewMs + 2)
  }
  const left = keys.filter(key => isStored(world, key))
  if (left.length > 0) report('a deleted key stays on a server', left)
  for (const key of keys) {
    const found = await clients.read(clients.open(), key, 'all')
    if (found.kind !== 'ok' || found.value !== undefined) report('a deleted change is back', found)
  }
}
