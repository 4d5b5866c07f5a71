// The work of a reconnect does not follow the number of past writers, whatever hashes a peer sends.
// @module-tag slow

import { expect, test } from 'vitest'
import type { Shortened } from '../../../../src/protocol/wire/node-message'
import { stepsOfAsync } from '../../../support/steps'
import { withWrappedNodes } from '../../../support/wrapped-nodes'
import { dayMs, inOldRoom, type OldRoom, type Room, schema } from './old-room'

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

/** Counts the steps of both peers. The first reconnect is left out, because it hashes each writer once. */
const stepsOfReconnect = (writers: number, everyMs: number, open: (w: OldRoom) => Promise<Pair>): Promise<number> =>
  inOldRoom({ writers, everyMs }, async w => {
    const [writer, reader, line] = await open(w)
    let steps = 0
    for (const value of [1, 2]) {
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
  const few = await stepsOfReconnect(1000, dayMs / 3, open)
  expect((await stepsOfReconnect(10_000, dayMs / 3, open)) / few).toBeLessThan(2)
})

test('a peer that sends ever new hashes causes only a few walks over the writers', async () => {
  let forged = 0
  /** Gives each of the next `forged` handshakes a hash that matches nothing, for which all writers are recent. */
  const forge = <Message extends object>(message: Message): Message & Shortened =>
    'body' in message && (message.body as { kind: string }).kind === 'follow' && forged > 0
      ? { ...message, omits: [{ of: 'eventual', lists: 1, stamp: forged--, hash: [1, 2, 3] }] }
      : message
  const stepsOfForged = (count: number): Promise<number> =>
    inOldRoom({ writers: 5000, everyMs: dayMs / 3 }, async w => {
      const server = await w.serve()
      const line = w.at.line()
      line.cut()
      const { store } = await w.client('ann', {}, line)
      forged = count
      const steps = await stepsOfAsync(async () => {
        line.heal()
        await w.until(() => forged === 0)
      })
      await w.pass(3000)
      expect([forged, store.cells.value.size]).toEqual([0, server.cells.value.size])
      return steps
    })
  await withWrappedNodes(
    node => ({
      ...node,
      step: (state, event) =>
        node.step(state, event.kind === 'message' ? { ...event, message: forge(event.message) } : event),
    }),
    async () => expect((await stepsOfForged(100)) / (await stepsOfForged(10))).toBeLessThan(2),
  )
})
