// Stores on a connection with datagrams.
// @module-tag slow

import fc from 'fast-check'
import { eventual, pnCounter, presence, weak } from 'meldkit'
import { type ConnectionHandlers, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { frameHeaderBytes, frameOf } from '../../../src/runtime/connections/frame'
import { contextBehind } from '../../../src/runtime/context'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { withDatagrams } from './lossy-datagrams'

const schema = {
  players: weak(presence<number | string>(), { expire: '8s' }),
  marks: weak(presence<number>(), { repeat: false }),
  score: eventual(pnCounter()),
}

/** Ann is shown at 0. The server gets her datagrams only when the test delivers them. */
async function connected(time: VirtualTime) {
  const { hub, openStore, errors } = virtualGroup(time)
  const held: Uint8Array[] = []
  const frames: Uint8Array[] = []
  let atServer: ConnectionHandlers
  let checks = 0
  hub.setDelay(0)
  await preload()
  const listener = withDatagrams(hub.server('server'), {
    delays(datagram, handlers) {
      held.push(datagram)
      atServer = handlers
      return []
    },
    stallMs: frame => frames.push(frame) && 0,
  })
  const rules = rulesOf(schema, { players: ({ after }) => ++checks > 0 && after !== 'cheat' })
  const server = await openStore(schema, { replica: 'server', peers: [listener], authorize: () => true, rules })
  const join = (replica: string) =>
    openStore(schema, { replica, peers: [withDatagrams(hub.client(replica, 'server'), { delays: () => [0] })] })
  const ann = await join('ann')
  async function move(...values: (number | string)[]) {
    for (const value of values) {
      ann.players.change(me => me.set(value))
      await time.pass(10)
    }
  }
  await move(0)
  await time.pass(1000)
  const link = () => contextBehind(server)!.currentNode().peers.links.to('ann')!
  return {
    ...{ server, ann, join, move, held, frames, errors, link },
    checks: () => checks,
    setDatagrams: (areWorking: boolean) => atServer.setDatagrams!(areWorking),
    /** Returns a datagram with a valid checksum. */
    sealed: (body: Uint8Array) => frameOf('message', (link().life ^ link().setup.self.life) >>> 0, body),
    async deliver(...datagrams: (Uint8Array | undefined)[]) {
      for (const datagram of datagrams) atServer.datagram!(datagram!)
      await time.pass(5)
      return server.players.value.get('ann')
    },
  }
}

const story = (name: string, run: (world: Awaited<ReturnType<typeof connected>>, time: VirtualTime) => Promise<void>) =>
  test(
    name,
    inVirtualTime(async time => {
      const world = await connected(time)
      await run(world, time)
      expect(world.errors).toEqual([])
    }),
  )

describe('a datagram', () => {
  story('replaces only an older value', async ({ move, deliver, held }) => {
    await move(1, 2, 3, 4)
    expect(await deliver()).toBe(1)
    expect(await deliver(held[2], held[1], held[2], held[0])).toBe(3)
    expect(await deliver(held[3])).toBe(4)
  })

  story('never revives a writer that has left', async ({ ann, move, deliver, held }, time) => {
    await move(1, 2)
    ann.players.change(me => me.leave())
    for (const ms of [10, 60_000]) {
      await time.pass(ms)
      expect(await deliver(...held)).toBeUndefined()
    }
  })

  story('that is lost is repeated in order when its value rests', async ({ move, deliver }, time) => {
    await move(1, 2, 3)
    await time.pass(250)
    expect(await deliver()).toBe(3)
  })

  story('that is lost is repeated when its store closes', async ({ ann, server }, time) => {
    for (const mark of [1, 2, 3]) {
      ann.marks.change(me => me.set(mark))
      await time.pass(10)
    }
    await time.wait(ann.close())
    await time.pass(10)
    expect(server.marks.value.get('ann')).toBe(3)
  })

  story('is not needed to keep a moving writer shown', async ({ move, deliver, frames }, time) => {
    frames.length = 0
    for (let at = 1; at <= 100; at++) {
      await move(at)
      await time.pass(85)
      expect(await deliver()).toBeGreaterThan(at - 11)
    }
    expect(frames.length).toBeLessThan(14)
  })

  story('carries no large value', async ({ move, deliver, held }) => {
    const values = [900, 1000, 1100, 4000].map(length => 'x'.repeat(length))
    await move(...values)
    expect(held.map(({ length }) => length <= 1100)).toEqual([true, true])
    expect(await deliver()).toBe(values[3])
  })

  story('obeys rules and permissions', async ({ server, move, deliver, held }) => {
    await move(1, 'cheat', 3)
    expect(await deliver(held[1])).toBe(1)
    server.permit('ann', {})
    expect(await deliver(held[2])).not.toBe(3)
  })

  story('of another connection is dropped', async ({ server, join, move, deliver, held }, time) => {
    const bob = await join('bob')
    for (const at of [1, 2, 3]) {
      bob.players.change(me => me.set(at))
      await time.pass(50)
    }
    await move(1)
    await deliver(...held)
    expect(server.players.value.get('bob')).toBe(2)
  })

  story('is dropped while too many wait', async ({ move, deliver, held, checks }) => {
    await move(1, 'cheat', 3)
    const before = checks()
    await deliver(...Array(5000).fill(held[1]))
    expect(checks() - before).toBe(128)
    expect(await deliver(held[2])).toBe(3)
  })

  story('shows in the status', async ({ server, move, setDatagrams }, time) => {
    await move(1)
    const seen = [server.status().peers.ann!.usesDatagrams]
    server.subscribeStatus(status => seen.push(status.peers.ann!.usesDatagrams))
    setDatagrams(false)
    await time.pass(1)
    expect(seen).toEqual([true, undefined])
  })
})

describe('the decoder of datagrams', () => {
  story('drops each flipped bit and each truncation', async ({ move, deliver, held, link }) => {
    await move(1, 2)
    const before = link()
    const whole = held[1]!
    const flipped = (bit: number) => whole.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit % 8)) : byte))
    const damaged: Uint8Array[] = Array.from({ length: 8 * whole.length }, (_, bit) => flipped(bit))
    damaged.push(...Array.from(whole, (_, length) => whole.subarray(0, length)))
    while (damaged.length > 0) expect(await deliver(...damaged.splice(0, 60))).toBe(1)
    expect(await deliver(whole)).toBe(2)
    expect(link()).toBe(before)
  })

  story('survives any content behind a valid checksum, and takes no other data', async (world, time) => {
    const { ann, server, move, deliver, held, frames, sealed, link } = world
    ann.score.change(score => score.increment())
    await move(1, 2, 'text')
    const before = link()
    expect(await deliver(sealed(held[1]!.subarray(frameHeaderBytes)))).toBe(2)
    const edit = fc.tuple(fc.nat(70), fc.nat(2), fc.uint8Array({ maxLength: 2 }))
    const source = fc.oneof(fc.constantFrom(...held), fc.constantFrom(...frames), fc.uint8Array({ maxLength: 1200 }))
    const inputs = fc.sample(fc.tuple(source, fc.array(edit, { maxLength: 3 })), 12_000).map(([frame, edits]) => {
      const bytes = [...frame.subarray(frameHeaderBytes)]
      for (const [at, removed, added] of edits) bytes.splice(at, removed, ...added)
      return sealed(Uint8Array.from(bytes))
    })
    while (inputs.length > 0) await deliver(...inputs.splice(0, 60))
    ann.score.change(score => score.increment())
    await move(7)
    await time.pass(20_000)
    expect([server.score.value, server.players.value.get('ann')]).toEqual([2, 7])
    expect(link()).toBe(before)
  })
})
