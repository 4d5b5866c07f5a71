// Short runs with aimed faults, for the traps that random faults reach too seldom.

import {
  addWinsSet,
  boundedCounter,
  eventual,
  gCounter,
  type OperationId,
  orMap,
  pnCounter,
  quorum,
  strong,
} from 'meldkit'
import { type BucketChangeOptions, type BucketLevel, type BucketSchema, buckets } from 'meldkit/buckets'
import { vi } from 'vitest'
import { type Fate, type Request, type Server, World } from './world'

const graceMs = 6000
const expireMs = 10_000
const schema = {
  set: eventual(addWinsSet<string>()),
  brief: eventual(addWinsSet<string>()),
  count: eventual(pnCounter()),
  steady: quorum(pnCounter(), { repair: 'awaited' }),
  exact: strong(pnCounter()),
  stock: strong(boundedCounter()),
}

function stageOf(create: typeof buckets, world: World, warnings: readonly unknown[]) {
  const options = () => ({ ...world.platform(), deadline: 800, patience: 20, grace: graceMs })
  /** Returns a new instance in a region. */
  const at = (region = 'eu') => create(schema, world.backendsOf(region), { ...options(), expire: { brief: expireMs } })
  const [eu, us, ap] = world.servers as [Server, Server, Server]

  /** Waits for a call and its background copies. */
  async function settled<Outcome extends { done: Promise<void> }>(call: Promise<Outcome>): Promise<Outcome> {
    const outcome = await call
    await outcome.done
    await world.sleep(1)
    return outcome
  }

  /** Gives some requests a fate while `run` lasts. */
  async function during<Result>(fateOf: (request: Request) => Fate | false, run: () => Promise<Result>) {
    world.fateOf = request => fateOf(request) || undefined
    const result = await run()
    world.fateOf = () => undefined
    return result
  }

  return {
    ...{ world, eu, us, ap, at, warnings, settled, during },
    other: <S extends BucketSchema>(own: S, backends = world.backendsOf('eu')) => create(own, backends, options()),
    isolate(...names: string[]): void {
      world.apart = names
    },
    add: (item: string, region = 'eu', name: 'set' | 'brief' = 'set') =>
      settled(at(region)[name].change('k', set => set.add(item))),
    increment: (name: 'count' | 'steady' | 'exact', options?: BucketChangeOptions) =>
      settled(at()[name].change('k', count => count.increment(), options)),
    /** Returns the value as text, or the kind of an outcome that is not `ok`. */
    async show(name: Exclude<keyof typeof schema, 'stock'> = 'set', level: BucketLevel = 'all', region = 'eu') {
      const outcome = await settled<Awaited<ReturnType<ReturnType<typeof at>[typeof name]['read']>>>(
        at(region)[name].read('k', { level }),
      )
      if (outcome.kind !== 'ok') return outcome.kind
      return typeof outcome.value === 'object' ? [...outcome.value].sort().join(' ') : `${outcome.value ?? 'missing'}`
    },
    async repairs(number: number, pauseMs: number): Promise<void> {
      for (let made = 0; made < number; made++) {
        if (made > 0) await world.sleep(pauseMs)
        await at().repair()
      }
    },
  }
}

type Stage = ReturnType<typeof stageOf>

export interface Story {
  /** The number of servers. Default: 3. */
  readonly size?: number
  readonly isSlow?: boolean
  readonly expected: string
  readonly play: (stage: Stage) => Promise<string>
}

export async function play(story: Story, create = buckets): Promise<string> {
  const world = new World(1, story.size ?? 3)
  const warnings: unknown[] = []
  const spy = vi.spyOn(console, 'warn').mockImplementation(text => void warnings.push(text))
  return world.run(() => story.play(stageOf(create, world, warnings))).finally(() => spy.mockRestore())
}

function operationOf(outcome: { kind: string; operation?: OperationId }): OperationId {
  if (outcome.operation === undefined) throw new Error(`The story needs an unknown outcome, got ${outcome.kind}.`)
  return outcome.operation
}

/** Makes an increment whose outcome is `unknown`. Each server receives the first write with this fate, and no more. */
async function doubtful({ during, increment }: Stage, name: 'count' | 'steady', fault: 'lost' | 'muted') {
  const cut = new Set<Server>()
  function fateOf({ to, kind }: Request): Fate | false {
    if (cut.has(to)) return { fault: 'lost' }
    if (kind === 'write') cut.add(to)
    return kind === 'write' && { fault }
  }
  return operationOf(await during(fateOf, () => increment(name)))
}

/** Makes an increment by consensus that succeeds on all servers, while its caller receives no answer. */
async function agreedInSilence({ at, during, world }: Stage): Promise<OperationId> {
  let hasRun = false
  const cut = new Set<Server>()
  function fateOf({ to, kind, key }: Request): Fate | false {
    if (cut.has(to)) return { fault: 'lost' }
    if (hasRun && kind === 'write' && key.endsWith('exact/k')) cut.add(to)
    return cut.has(to) && { fault: 'muted' }
  }
  const outcome = await during(fateOf, () =>
    at().exact.change('k', count => {
      hasRun = true
      count.increment()
    }),
  )
  await world.sleep(100)
  return operationOf(outcome)
}

async function times(number: number, run: () => Promise<unknown>): Promise<void> {
  for (let made = 0; made < number; made++) await run()
}

/** A story with an "unnoticed" loss breaks a condition: the server keeps its incarnation. */
export const stories = {
  'a rollback between the read and the write of a change loses no other change': {
    expected: 'unknown a b',
    async play({ world, eu, add, show, during }) {
      await add('a')
      const backupMs = world.nowMs
      const [slow] = await during(
        ({ kind }) => kind === 'write' && { lateMs: 200 },
        async () => [add('late'), await world.sleep(10)] as const,
      )
      await add('b')
      eu.rollBack(backupMs)
      return `${(await slow).kind} ${await show()}`
    },
  },
  'a tombstone from a backup leaves a recreated key alone': {
    expected: 'new',
    async play({ world, ap, at, add, show, settled, repairs }) {
      await add('old')
      await settled(at().set.delete('k'))
      await repairs(1, 0)
      await world.sleep(graceMs + 100)
      const backupMs = world.nowMs
      await repairs(1, 0)
      await add('new')
      ap.rollBack(backupMs)
      return show()
    },
  },
  'a server that gets back only some of its changes after an unnoticed loss reuses no write id': {
    expected: 'a b c d',
    async play({ world, eu, add, show, isolate }) {
      await add('a')
      const backupMs = world.nowMs
      await add('b')
      isolate('us')
      await add('c')
      eu.rollBack(backupMs, { isUnnoticed: true })
      isolate('ap')
      await show('set', 'majority')
      await add('d')
      isolate()
      return show()
    },
  },
  'all servers keep the same history of a key that an unnoticed loss has forked': {
    expected: 'a c; a c; a c; warned',
    async play({ world, eu, add, show, isolate, repairs, warnings }) {
      await add('a')
      const backupMs = world.nowMs
      await add('b')
      eu.rollBack(backupMs, { isUnnoticed: true })
      isolate('eu')
      await add('c')
      isolate()
      await repairs(1, 0)
      const values = [await show('set', 1, 'eu'), await show('set', 1, 'us'), await show('set', 1, 'ap')]
      return [...values, warnings.length > 0 ? 'warned' : 'silent'].join('; ')
    },
  },
  'a resumed change counts once after an unnoticed loss at its home': {
    expected: 'unknown 3',
    async play(stage) {
      const { world, eu, increment, show } = stage
      await increment('count')
      const backupMs = world.nowMs
      await increment('count')
      const operation = await doubtful(stage, 'count', 'muted')
      await show('count')
      eu.rollBack(backupMs, { isUnnoticed: true })
      return `${(await increment('count', { operation })).kind} ${await show('count')}`
    },
  },
  'a resumed change counts once after its home has forgotten its tag': {
    expected: 'unknown 34',
    async play(stage) {
      const { increment, show } = stage
      await increment('count')
      const operation = await doubtful(stage, 'count', 'muted')
      await times(32, () => increment('count'))
      return `${(await increment('count', { operation })).kind} ${await show('count')}`
    },
  },
  'a resumed strong change counts once after its key has forgotten its tag': {
    isSlow: true,
    expected: 'unknown 66',
    async play(stage) {
      const { increment, show } = stage
      await increment('exact')
      const operation = await agreedInSilence(stage)
      await times(64, () => increment('exact'))
      return `${(await increment('exact', { operation })).kind} ${await show('exact')}`
    },
  },
  'a change that is resumed twice counts once on a single server that was rolled back': {
    size: 1,
    expected: 'ok unknown 34',
    async play(stage) {
      const { world, eu, increment, show } = stage
      await increment('count')
      const backupMs = world.nowMs
      await times(5, () => increment('count'))
      const operation = await doubtful(stage, 'count', 'lost')
      eu.rollBack(backupMs)
      const first = await increment('count', { operation })
      await times(32, () => increment('count'))
      return `${first.kind} ${(await increment('count', { operation })).kind} ${await show('count')}`
    },
  },
  'a resumed change stays unknown when it loses a race and its recipe then throws': {
    expected: 'unknown',
    async play(stage) {
      const { world, at, increment, during } = stage
      await increment('count')
      const operation = await doubtful(stage, 'count', 'lost')
      function raiseToTwo(count: { increment(): void }, value = 0): void {
        if (value >= 2) throw new Error('The limit is reached.')
        count.increment()
      }
      const [slow] = await during(
        ({ kind }) => kind === 'write' && { lateMs: 200 },
        async () => [at().count.change('k', raiseToTwo, { operation }), await world.sleep(10)] as const,
      )
      await increment('count')
      return (await slow).kind
    },
  },
  'a change that a reader saw is not failed after its single server has lost it': {
    size: 1,
    expected: 'read 3, unknown',
    async play({ world, eu, increment, show, other }) {
      await increment('count')
      const backupMs = world.nowMs
      await increment('count')
      const backend = world.backendsOf('eu').eu!
      let read = ''
      async function replace(...given: Parameters<typeof backend.replace>): Promise<boolean> {
        await backend.replace(...given)
        read = await show('count')
        eu.rollBack(backupMs)
        throw new Error('The connection was lost.')
      }
      const db = other({ count: schema.count }, { eu: { ...backend, replace } })
      const { kind } = await db.count.change('k', (count, value) => {
        if (value !== 2) throw new Error('The count has changed.')
        count.increment()
      })
      return `read ${read}, ${kind}`
    },
  },
  'a late request has no effect after its resumed delete has found nothing to remove': {
    expected: 'ok, removed nothing, left a',
    async play({ world, at, add, show, isolate, during, settled }) {
      // All servers know the bucket, so a call at level one asks only the first.
      await add('old')
      await settled(at().set.delete('k'))
      isolate('eu')
      await add('a', 'us')
      isolate()
      const first = await during(
        ({ kind }) => kind === 'write' && { lateMs: 1000 },
        () => at().set.delete('k', { level: 'all' }),
      )
      const second = await settled(at().set.delete('k', { operation: operationOf(first) }))
      await world.sleep(2000)
      const removed = second.kind === 'ok' && second.result !== undefined ? 'something' : 'nothing'
      return `${second.kind}, removed ${removed}, left ${await show()}`
    },
  },
  'a delete that is repeated at a majority reaches a majority': {
    expected: 'ok missing',
    async play({ at, add, show, isolate, settled }) {
      await add('old')
      isolate('eu')
      await settled(at().set.delete('k'))
      isolate('ap')
      const { kind } = await settled(at().set.delete('k', { level: 'majority' }))
      isolate('eu')
      return `${kind} ${await show('set', 'majority', 'us')}`
    },
  },
  'with awaited repair, no read is older than an earlier one': {
    expected: '2 2',
    async play(stage) {
      const { at, increment, show, isolate, during } = stage
      await increment('steady')
      await doubtful(stage, 'steady', 'muted')
      isolate('ap')
      const first = await during(
        ({ kind }) => kind === 'write' && { lateMs: 200 },
        () => at().steady.read('k'),
      )
      isolate('eu')
      return `${first.kind === 'ok' && first.value} ${await show('steady', 'majority', 'us')}`
    },
  },
  'a key stays deleted when a server returns after the grace, is repaired and rolls back': {
    expected: 'missing',
    async play({ world, ap, at, add, show, isolate, settled, repairs }) {
      await add('old')
      isolate('ap')
      await settled(at().set.delete('k'))
      await repairs(3, graceMs + 100)
      isolate()
      const backupMs = world.nowMs
      await repairs(3, 100)
      ap.rollBack(backupMs)
      return show()
    },
  },
  'a second delete of a key gets a grace of its own': {
    expected: 'missing',
    async play({ world, ap, at, add, show, settled, repairs }) {
      await add('first')
      await settled(at().set.delete('k'))
      await repairs(1, 0)
      await world.sleep(graceMs + 100)
      await add('second')
      const backupMs = world.nowMs
      await settled(at().set.delete('k'))
      await repairs(1, 0)
      ap.rollBack(backupMs)
      return show()
    },
  },
  'a server that has missed the latest change does not expire the key': {
    expected: 'a b c',
    async play({ world, add, show, isolate }) {
      await add('a', 'eu', 'brief')
      await world.sleep(0.6 * expireMs)
      isolate('eu')
      await add('b', 'us', 'brief')
      isolate()
      await world.sleep(0.6 * expireMs)
      await add('c', 'eu', 'brief')
      return show('brief')
    },
  },
  'the later of two concurrent changes decides when a key expires': {
    expected: 'a b',
    async play({ world, add, show, isolate }) {
      isolate('eu')
      await add('a', 'eu', 'brief')
      await world.sleep(0.6 * expireMs)
      await add('b', 'us', 'brief')
      isolate()
      await world.sleep(0.6 * expireMs)
      return show('brief')
    },
  },
  'a strong change that is resumed within the grace does not bring its deleted key back': {
    expected: 'ok missing',
    async play(stage) {
      const { at, increment, show, settled, repairs } = stage
      await increment('exact')
      const operation = await agreedInSilence(stage)
      await settled(at().exact.delete('k'))
      await repairs(3, 100)
      return `${(await increment('exact', { operation })).kind} ${await show('exact')}`
    },
  },
  'a strong key that is created again during its removal stays': {
    isSlow: true,
    expected: '1',
    async play({ world, at, increment, show, settled, repairs, during }) {
      const values = new Set<string>()
      // One of these delays puts the change between the repair's read and its write.
      for (let delayMs = 0; delayMs < 500; delayMs += 40) {
        await increment('exact')
        await settled(at().exact.delete('k'))
        await repairs(1, 0)
        await world.sleep(graceMs + 100)
        await during(
          ({ key }) => key.startsWith('~b/exact/') && { lateMs: 60 },
          () => Promise.all([repairs(1, 0), world.sleep(delayMs).then(() => increment('exact'))]),
        )
        values.add(await show('exact'))
      }
      return [...values].join()
    },
  },
  'deleting a key also drops a concurrent edit of a row with onConflict, as deleting an outer row does': {
    expected: 'missing',
    async play({ world, other, isolate, settled }) {
      const own = { rows: eventual(orMap(pnCounter(), { onConflict: 'keep' })) }
      const rowsAt = (region: string) => other(own, world.backendsOf(region)).rows
      await settled(rowsAt('eu').change('k', rows => rows.at('tea').increment()))
      isolate('ap')
      await settled(rowsAt('ap').change('k', rows => rows.at('tea').increment()))
      await settled(rowsAt('eu').delete('k'))
      isolate()
      const found = await rowsAt('eu').read('k', { level: 'all' })
      return found.kind === 'ok' ? `${found.value?.get('tea') ?? 'missing'}` : found.kind
    },
  },
  'a bounded counter keeps its quota when its server restarts': {
    size: 1,
    expected: '4',
    async play({ eu, at }) {
      await at().stock.change('k', stock => stock.increment(5))
      eu.restart()
      const outcome = await at().stock.change('k', stock => stock.decrement(1))
      return outcome.kind === 'ok' ? `${outcome.value?.value}` : outcome.kind
    },
  },
  'a client with another type or guarantee cannot write even a new key': {
    expected: 'failed failed failed',
    async play({ increment, other }) {
      await increment('count')
      await increment('exact')
      const outcomes = [
        await other({ count: eventual(gCounter()) }).count.change('new', count => count.increment()),
        await other({ count: quorum(pnCounter()) }).count.change('new', count => count.increment()),
        await other({ exact: strong(gCounter()) }).exact.change('new', count => count.increment()),
      ]
      return outcomes.map(({ kind }) => kind).join(' ')
    },
  },
  'a client with another list of servers cannot write, even if its nearest server is new': {
    size: 5,
    expected: 'failed',
    async play({ world, other, settled }) {
      const { eu, us, ap, af } = world.backendsOf('af') as Record<'eu' | 'us' | 'ap' | 'af', never>
      const own = { count: schema.count }
      await settled(other(own, { eu, us, ap }).count.change('k', count => count.increment()))
      return (await other(own, { af, eu, us, ap }).count.change('k', count => count.increment())).kind
    },
  },
  'a running instance restores the manifest of an emptied server': {
    size: 1,
    expected: 'failed',
    async play({ eu, at, other }) {
      const { count } = at()
      await times(2, () => count.change('k', edit => edit.increment()))
      eu.empty()
      await count.change('k', edit => edit.increment())
      return (await other({ count: eventual(gCounter()) }).count.change('new', edit => edit.increment())).kind
    },
  },
} satisfies Record<string, Story>
