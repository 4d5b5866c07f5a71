// Random overload of real stores with finite capacity, with faults and retries.
// `SEEDS=1-100` runs other seeds. With `RUSH_MS=10000`, a register has more writers than it remembers.
// @module-tag long

import { failed } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { isLong, slow } from '../../support/depth'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { checkingStores } from '../invariants/checker'
import { openCluster, sleep } from './cluster'
import { Load } from './load'
import { problemsOf } from './oracles'
import { type Subject, subjects } from './subjects'

/** Runs a rush without faults, one with faults, and then single calls. */
async function rushes(time: VirtualTime, subject: Subject, seed: number, rushMs: number) {
  const cluster = await openCluster(time, seed, subject.isOnEngine === true)
  const { names, observed, pick } = cluster
  const load = new Load(cluster, subject)
  const { problems, reached } = load
  const callers = [names.slice(0, 3), names, names.slice(-2)][seed % 3]!

  const halfMs = time.now() + rushMs / 2
  await time.wait(load.rush(rushMs, callers))
  if (!load.calls.some(call => call.endings.some(({ kind, atMs }) => kind === 'ok' && atMs > halfMs)))
    problems.push('No progress under overload.')

  const endMs = time.now() + rushMs
  const rush = load.rush(rushMs, callers)
  while (time.now() < endMs) await time.wait(cluster.fault())
  await time.wait(rush)
  // This throws if a call never ends.
  await time.wait(Promise.all(load.running))
  await time.pass(5000)

  const writes = names.map(name => [name, false, pick(subject.cells)] as const)
  const reads = subject.cells.map(cell => [pick(names), true, cell] as const)
  for (const [name, isRead, cell] of [...writes, ...reads]) {
    const { kind, reason } = await time.wait(load.call(name, isRead, [cell], { deadline: 3000 }))
    if (kind !== 'ok') problems.push(`No progress after overload: ${name}: ${reason}`)
  }
  if (observed.waiting !== 0) problems.push(`The observer still counts ${observed.waiting} waiting calls.`)
  if (observed.refusals > 0) reached.add('refusal')
  await cluster.closeAll()
  return { problems: [...problems, ...cluster.unexpectedErrors(), ...problemsOf(load)], reached }
}

/** The same, with the invariants of each step among the problems. */
async function run(time: VirtualTime, subject: Subject, seed: number, rushMs = Number(process.env.RUSH_MS ?? 1200)) {
  const broken = new Set<string>()
  const { problems, reached } = await checkingStores(
    finding => broken.add(finding),
    () => rushes(time, subject, seed, rushMs),
  )
  return { problems: [...broken, ...problems], reached }
}

test(
  'a short rush on a strong register applies each call at most once',
  inVirtualTime(async time => {
    expect((await run(time, subjects['strong register'], 5, 300)).problems).toEqual([])
  }),
)

const [from = 1, to = isLong ? 100 : 2] = process.env.SEEDS?.split('-').map(Number) ?? []
const seeds = Array.from({ length: to - from + 1 }, (_, at) => from + at)

describe.each(Object.entries(subjects))('an overloaded %s', (_, subject) => {
  const reached = new Set<string>()

  test.each(seeds)(
    'keeps its guarantees with seed %i',
    slow,
    inVirtualTime(async (time, seed) => {
      const result = await run(time, subject, seed)
      for (const state of result.reached) reached.add(state)
      expect(result.problems.slice(0, 3)).toEqual([])
    }),
  )

  test.skipIf(seeds.length === 1)('has shared rounds, refused calls and resumed calls in those runs', slow, () => {
    const states = ['shared round', 'refusal', 'function threw', 'shared call resumed on its store']
    if (subject.kind === 'chain') states.push('shared call resumed on another store')
    expect(states.filter(state => !reached.has(state))).toEqual([])
  })
})

type Write = Subject['write']

const mutants = {
  'drops the id of a retry':
    write =>
    (shop, cells, next, { operation: _, ...options }) =>
      write(shop, cells, next, options),
  'reports unknown as failed':
    write =>
    (...given) =>
      write(...given).then(outcome => (outcome.kind === 'unknown' ? failed(outcome.reason) : outcome)),
  'lets calls with a deadline go first': write => async (shop, cells, next, options) => {
    if (options.deadline === undefined) await sleep(1)
    return write(shop, cells, next, options)
  },
} satisfies Record<string, (write: Write) => Write>

test.each([
  ['strong register', 'drops the id of a retry', 'Applied twice'],
  ['strong register', 'reports unknown as failed', 'Failed but applied'],
  ['strong register', 'lets calls with a deadline go first', 'Out of order'],
  ['quorum counter', 'reports unknown as failed', 'Miscounted'],
] as const)(
  'the model finds a %s that %s',
  slow,
  inVirtualTime(async (time, name, mutant, problem) => {
    const subject = subjects[name]
    const { problems } = await run(time, { ...subject, write: mutants[mutant](subject.write) }, 5, 700)
    expect(problems.map(each => each.split(':')[0])).toContain(problem)
  }),
)
