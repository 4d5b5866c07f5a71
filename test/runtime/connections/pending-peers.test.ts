// Until authorize has answered, a server reveals nothing to a peer and spends little memory on it.

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import { FrameWriter } from '../../../src/runtime/connections/frame'
import { encodeHello, type Hello } from '../../../src/runtime/connections/handshake'
import { PendingPeers } from '../../../src/runtime/connections/pending-peers'
import { slow } from '../../support/depth'
import { hello, type TestNode, testEnd, testNode } from './wires'

const server = (options: Parameters<typeof testNode>[1] = {}) =>
  testNode(hello('server', { credentials: 'what our servers know' }), options)

/** A client that connects, and what it can send. */
function client(node: TestNode, self: Partial<Hello> = {}) {
  const end = testEnd(node, 'client', true)
  const writer = new FrameWriter(64_000)
  const send = (...frames: Uint8Array[]) => {
    for (const frame of frames) if (end.closed === undefined) end.handlers.frame(frame)
  }
  return {
    end,
    send,
    frames: writer.frames.bind(writer),
    greet: () => send(...writer.frames('hello', encodeHello(hello('client', self)))),
    isTold: () => end.sent.some(frame => Buffer.from(frame).includes('what our servers know')),
  }
}
const never = () => new Promise<boolean>(() => {})
const turn = () => new Promise(resolve => setTimeout(resolve))

describe('the credentials of a server', () => {
  test('are sent only after authorize has accepted the client', async () => {
    let answer: (isAllowed: boolean) => void = () => {}
    const node = server({ authorize: () => new Promise(resolve => (answer = resolve)) })
    const it = client(node)
    expect(it.end.sent).toEqual([])
    it.greet()
    expect(it.end.sent).toEqual([])
    answer(true)
    await turn()
    expect(it.isTold()).toBe(true)
  })

  test('are never sent to refused clients', async () => {
    const node = server({ authorize: () => Promise.resolve(false) })
    const refused = client(node)
    refused.greet()
    await turn()
    const loud = client(node)
    loud.send(...loud.frames('welcome'), ...loud.frames('message', new Uint8Array(9)))
    const silent = client(node)
    node.timers.pass(20_000)
    for (const { end } of [refused, loud, silent]) {
      expect(end.closed).toBeDefined()
      expect(end.sent).toEqual([])
    }
  })

  test('are sent at once where neither is a server', () => {
    const end = testEnd(server({ authorize: never }))
    expect(end.sent).toHaveLength(1)
  })
})

describe('a peer that is not authorized yet', () => {
  test('can send little after its hello, and none of it is processed', () => {
    const node = server({ authorize: never })
    const it = client(node)
    it.greet()
    let sent = 0
    for (; it.end.closed === undefined && sent < 10_000; sent++) it.send(...it.frames('ping'))
    expect(sent).toBeLessThan(20)
    expect(it.end.sent).toEqual([])
  })

  test('never displaces a connected peer, and is evicted for newer ones while it is silent', () => {
    const node = server({ limits: { connectionsMax: 2, handshakesMax: 3 } })
    const silent = Array.from({ length: 5 }, () => client(node))
    expect(silent.map(({ end }) => end.closed !== undefined)).toEqual([true, true, false, false, false])
    const friends = ['ann', 'bob', 'eve'].map(name => {
      const friend = client(node, { name })
      friend.greet()
      friend.send(...friend.frames('welcome'))
      return friend.end.closed
    })
    expect(friends).toEqual([undefined, undefined, 'more than 2 connections'])
    expect(node.links.peers().map(({ name }) => name)).toEqual(['ann', 'bob'])
  })

  test('is not evicted once it has sent its hello', () => {
    const node = server({ authorize: never, limits: { handshakesMax: 2 } })
    const waiting = [client(node), client(node)]
    for (const it of waiting) it.greet()
    expect(client(node).end.closed).toBe('too many connections are waiting for authorization')
    expect(waiting.map(({ end }) => end.closed)).toEqual([undefined, undefined])
  })

  test.each([
    ['a short hello', 0],
    ['a long one', 1700],
  ])('makes a server hold less than 4 KB by %s and as many frames as it can', slow, async (_, length) => {
    setFlagsFromString('--expose_gc')
    const collect = runInNewContext('gc') as () => void
    const used = async () => {
      for (let i = 0; i < 3; i++) {
        collect()
        await turn()
      }
      const { heapUsed, external } = process.memoryUsage()
      return heapUsed + external
    }
    const count = 1000
    const node = server({ authorize: never })
    const all = Array.from({ length: count }, () => client(node))
    const before = await used()
    all.forEach((it, i) => {
      const credentials = `${i}${'x'.repeat(length)}`
      it.send(...it.frames('hello', encodeHello(hello(`client ${i}`, { credentials }))))
      for (let j = 0; j < 4; j++) it.send(...it.frames('ping'))
    })
    expect((await used()) - before).toBeLessThan(4096 * count)
    expect(all.every(({ end }) => end.closed === undefined)).toBe(true)
  })
})

test('releases the shared budget that its long hello used', () => {
  const all = new PendingPeers(1000)
  const enter = () => {
    const it = all.enter(() => {}, true)!
    return [it, it.sent(16_000)] as const
  }
  const first = Array.from({ length: 200 }, enter)
  const let1 = first.filter(([, problem]) => problem === undefined)
  expect(let1.length).toBeGreaterThan(60)
  expect(let1.length).toBeLessThan(100)
  for (const [it] of first) {
    it.gone()
    it.gone()
  }
  expect(all.count).toBe(0)
  expect(Array.from({ length: 200 }, enter).filter(([, problem]) => problem === undefined)).toHaveLength(let1.length)
})

test('a peer of an earlier release is sent no frames that it does not know', async () => {
  const node = server({ authorize: () => ({ write: true }) })
  const it = client(node)
  it.greet()
  it.send(...it.frames('welcome'))
  await turn()
  expect(node.links.peers()).toMatchObject([{ name: 'client', role: 'client' }])
  const before = it.end.sent.length
  node.links.permit('client', { read: true, write: [], strong: [], members: false, forward: false })
  expect(it.end.sent).toHaveLength(before)
  node.links.permit('client', { read: ['cart'], write: [], strong: [], members: false, forward: false })
  expect(it.end.closed).toMatch(/update it$/)
  // Only newer releases support reading a subset of the fields.
  const limited = server({ authorize: () => ({ read: ['cart'] }) })
  const old = client(limited)
  old.greet()
  old.send(...old.frames('welcome'))
  await turn()
  expect(old.end.closed).toMatch(/update it$/)
})
