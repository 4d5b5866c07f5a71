// The work of a reconnect does not follow the number of past writers, whatever hashes a peer sends.
// @module-tag slow

import { describe, expect, test } from 'vitest'
import { emptyContext } from '../../../src/clocks/causal-context'
import { noFields } from '../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../src/protocol/base/ledger'
import { sharedPastOf } from '../../../src/protocol/outbox/common/shared-past'
import { stampLeaving } from '../../../src/protocol/sync/core/past-writers'
import { stepsOf, stepsOfAsync } from '../../support/steps'
import { withThresholds } from '../../support/thresholds'
import { withWrappedNodes } from '../../support/wrapped-nodes'
import { type Age, dayMs, inOldRoom, type OldRoom, type Room, schema } from './support/old-room'

type Pair = readonly [writer: Room, reader: Room, line: { cut(): void; heal(): void }]

const withClient =
  (name: string) =>
  async (w: OldRoom): Promise<Pair> => {
    const server = await w.serve()
    const { store, line } = await w.client(name)
    return [server, store, line]
  }

async function members(w: OldRoom): Promise<Pair> {
  const line = w.at.line()
  const options = { members: ['a', 'b'], authorize: () => true }
  const a = await w.open(schema, { ...options, replica: 'a', peers: [w.at], disk: w.oldDisk() })
  return [a, await w.open(schema, { ...options, replica: 'b', peers: [line], disk: w.oldDisk() }), line]
}

async function withSecondTab(w: OldRoom): Promise<Pair> {
  const [server, channel] = [await w.serve(), w.channel()]
  const { store, line } = await w.client('ann', { peers: [channel] })
  await w.close((await w.client('ann~2', { peers: [channel] })).store)
  return [server, store, line]
}

/** With `areListed`, the server has watched the room from its start, and so sends this client all writers. */
const withSomeRows =
  (areListed: boolean) =>
  async (w: OldRoom): Promise<Pair> => {
    const [disk, options] = [w.oldDisk(), { onDemand: ['cells'] }]
    if (areListed)
      await withThresholds({ pastWritersMin: 16_000 }, async () => {
        const server = await w.serve({ disk })
        await w.close((await w.client('early', options)).store)
        await w.close(server)
      })
    const server = await w.serve({ disk })
    const { store, line } = await w.client('ann', options)
    store.cells.rows({ keys: ['missed'] }).subscribe(() => {})
    return [server, store, line]
  }

/** Counts the steps of both peers. The first reconnect is left out, because it hashes each writer once. */
const stepsOfReconnect = (
  age: Omit<Age, 'everyMs'>,
  open: (w: OldRoom) => Promise<Pair>,
  before?: (w: OldRoom, isFirst: boolean) => Promise<void>,
): Promise<number> =>
  inOldRoom({ ...age, everyMs: dayMs / 3 }, async w => {
    const [writer, reader, line] = await open(w)
    let steps = 0
    for (const value of [1, 2]) {
      await before?.(w, value === 1)
      await w.pass(2000)
      line.cut()
      writer.cells.change(cells => cells.set('missed', value))
      await w.pass(1000)
      steps = await stepsOfAsync(async () => {
        line.heal()
        await w.pass(3000)
      })
      expect(reader.cells.value.get('missed')).toBe(value)
    }
    return steps
  })

test.for([
  ['a client', withClient('ann')],
  ['a client with a read list', withClient('reader')],
  ['a client without history', withClient('viewer')],
  ['a member', members],
] as const)('%s reconnects in about as many steps with ten times the writers', async ([, open]) => {
  const few = await stepsOfReconnect({ writers: 400 }, open)
  expect((await stepsOfReconnect({ writers: 4000 }, open)) / few).toBeLessThan(1.3)
})

test('a client with some rows reconnects in about as many steps with six times the listed writers', async () => {
  const few = await stepsOfReconnect({ writers: 2500 }, withSomeRows(true))
  expect((await stepsOfReconnect({ writers: 15_000 }, withSomeRows(true))) / few).toBeLessThan(1.15)
})

test('a client with some rows does not walk its writers again after their weekly review', async () => {
  const stepsWith = (writers: number): Promise<number> =>
    stepsOfReconnect({ writers }, withSomeRows(true), (w, isFirst) => w.pass(isFirst ? 8 * dayMs : 0))
  const [few, many] = [await stepsWith(2500), await stepsWith(15_000)]
  expect(many / few).toBeLessThan(1.15)
})

/** A new writer changes a whole field, and then makes a change that is rejected. */
async function rejectOne(w: OldRoom): Promise<void> {
  let rejections = 0
  const { store } = await w.client('visitor', { onRejected: () => void rejections++ })
  store.secret.change(text => text.insert(0, 'x'))
  await w.pass(1000)
  store.cells.change(cells => cells.set('bad', 1))
  await w.pass(1000)
  expect(rejections).toBe(1)
  await w.close(store)
}

describe.each([
  ['a client', withClient('ann')],
  ['a client with a second tab', withSecondTab],
  ['a client with some rows', withSomeRows(false)],
  ['a client with some rows and all writers', withSomeRows(true)],
] as const)('%s', (_, open) => {
  // Up to 256 voids are a flat map, and more are a tree.
  test.each([
    ['rejected', 25],
    ['rejected', 300],
    ['restamped', 25],
    ['restamped', 300],
  ])('reconnects in about as many steps with ten times the %s changes, from %i', async (kind, count) => {
    const few = await stepsOfReconnect({ writers: 4000, [kind]: count }, open)
    expect((await stepsOfReconnect({ writers: 4000, [kind]: 10 * count }, open)) / few).toBeLessThan(1.1)
  })

  test('does not walk the earlier rejections after a new one', async () => {
    const few = await stepsOfReconnect({ writers: 4000, rejected: 300 }, open, rejectOne)
    expect((await stepsOfReconnect({ writers: 4000, rejected: 3000 }, open, rejectOne)) / few).toBeLessThan(1.1)
  })
})

type Node = Parameters<Parameters<typeof withWrappedNodes>[0]>[0]

/** Returns a server's node, with the state and the event of its last step for a message of Ann. */
async function serverOfAnn() {
  let last: readonly [Node, ...Parameters<Node['step']>] | undefined
  await withWrappedNodes(
    node => ({
      ...node,
      step(state, event) {
        if (event.kind === 'message' && event.from === 'ann') last = [node, state, event]
        return node.step(state, event)
      },
    }),
    () => inOldRoom({ writers: 3000, everyMs: dayMs / 3 }, withClient('ann')),
  )
  return last!
}

test('short messages with costly hashes cause only a few walks over the writers', async () => {
  const [node, first, event] = await serverOfAnn()
  const { seen, chains } = first.eventual.sync.replica
  const early = stampLeaving(chains, 2900)
  const { hash } = sharedPastOf({ seen, chains, voids: emptyContext() }, early)
  const claim = { seen: emptyContext(), ledger: emptyLedger, lacks: noFields }
  const body = { kind: 'compare', claims: { eventual: claim, causal: claim }, isAsking: false }
  const stepsOfMessages = (count: number, stampOf: (at: number) => number): number =>
    stepsOf(() => {
      for (let state = first, at = 0; at < count; at++) {
        const message = { to: 'outbox', body, omits: [{ of: 'eventual', lists: 1, stamp: stampOf(at), hash }] }
        state = node.step(state, { ...event, message } as typeof event).state
      }
    })
  for (const stampOf of [() => early, (at: number) => early + 1 + at, (at: number) => at])
    expect(stepsOfMessages(300, stampOf) / stepsOfMessages(30, stampOf)).toBeLessThan(2)
})
