// Both uses of WebRTC in Chromium, with real packets and real loss.

import { memoryEngine } from 'meldkit/engine/memory'
import { datagramServer } from 'meldkit/transport/webrtc'
import nodeDataChannel from 'node-datachannel'
import { afterAll, afterEach, describe, expect, onTestFinished, test } from 'vitest'
import { serve as serveGame } from '../../../examples/game/server'
import { countedPackets, filterPackets, host, launch, roomServer } from './support/network'

const browser = await launch()
afterAll(browser.close)
afterEach(async () => {
  filterPackets()
  const problems = browser.problems.splice(0)
  await browser.closePages()
  expect(problems).toEqual([])
})

const blockUdp = 'meta l4proto udp counter drop'
const blockTcp = 'meta l4proto tcp drop'

async function serve(options?: Parameters<typeof roomServer>[0]) {
  const server = await roomServer(options)
  onTestFinished(server.close)
  return server
}

/** Opens the stores of Ann and Bob, and waits until he sees her. */
async function players(annUrl: string, bobUrl = annUrl) {
  const { run } = await browser.newPage()
  await run((page, url) => page.join('ann', url), annUrl)
  await run((page, url) => page.join('bob', url), bobUrl)
  let at = 0
  const move = (padding = '') => run((page, next) => page.move('ann', next.at, next.padding), { at: ++at, padding })
  const seen = () => run(page => page.position('bob', 'ann'))
  const arrives = () => expect.poll(seen).toBe(at)
  await move()
  await arrives()
  return {
    run,
    move,
    arrives,
    uses: (hasDatagrams: boolean) =>
      expect
        .poll(() => run(page => ['ann', 'bob'].map(name => page.usesDatagrams(name, 'server'))))
        .toEqual([hasDatagrams, hasDatagrams]),
    async movesWithoutTcp() {
      const before = at
      filterPackets(blockTcp)
      await expect.poll(() => move().then(seen)).toBeGreaterThan(before)
      filterPackets()
    },
  }
}

describe('a client of a room server', () => {
  test('sends weak values as datagrams, and large ones and other data in order', async () => {
    const server = await serve({ datagrams: datagramServer(nodeDataChannel, { host, port: 7001 }) })
    const game = await players(server.url())
    await game.uses(true)
    await game.movesWithoutTcp()
    await game.move('x'.repeat(3000))
    await game.arrives()
    await game.run(page => void page.stores.ann!.notes.change(notes => notes.insert(0, 'Hello')))
    await expect.poll(() => game.run(page => `${page.stores.bob!.notes.value}`)).toBe('Hello')
    await game.run(page => page.stores.ann!.close())
    await expect.poll(() => game.run(page => page.position('bob', 'ann'))).toBeUndefined()
  })

  test('falls back when UDP stops in the middle, and uses it again later', async () => {
    const game = await players((await serve()).url())
    await game.uses(true)
    await game.movesWithoutTcp()
    filterPackets(blockUdp)
    for (let step = 0; step < 5; step++) await game.move()
    await game.arrives()
    await game.uses(false)
    await game.move()
    await game.arrives()
    filterPackets()
    await game.uses(true)
    await game.movesWithoutTcp()
  })

  test('stays on the WebSocket if UDP is blocked from the start', async () => {
    filterPackets(blockUdp)
    const game = await players((await serve()).url())
    await expect.poll(() => countedPackets()[0]).toBeGreaterThan(5)
    await game.move()
    await game.arrives()
    await game.uses(false)
  })

  test('negotiates again after a reconnect', async () => {
    let authorized = 0
    const server = await serve({ authorize: () => ++authorized > 0 })
    const game = await players(server.url())
    await game.uses(true)
    await server.reauthorize()
    await expect.poll(() => authorized).toBe(4)
    await game.uses(true)
    await game.move()
    await game.arrives()
    await game.movesWithoutTcp()
  })

  test('has datagrams if another process owns its room', async () => {
    const engines = memoryEngine()
    const owner = await serve({ engine: engines.relay() })
    const other = await serve({ engine: engines.relay() })
    await owner.open('arena')
    const game = await players(other.url())
    await game.uses(true)
    expect(other.openRooms()).toEqual([])
    filterPackets(`tcp dport ${other.port} drop`, `tcp sport ${other.port} drop`)
    await expect.poll(() => game.move().then(() => game.run(page => page.position('bob', 'ann')))).toBeGreaterThan(1)
  })
})

describe('two browsers in a video call', () => {
  async function call(opens: 'before' | 'during') {
    const ann = await browser.newPage()
    const bob = await browser.newPage()
    for (const { run } of [ann, bob]) await run(page => page.startCall())
    await ann.run(page => page.openInCall('ann'))
    await ann.run(page => void page.stores.ann!.notes.change(notes => notes.insert(0, 'Agenda')))
    if (opens === 'before') await bob.run(page => page.openInCall('bob'))
    const offer = await ann.run(page => page.negotiate())
    const answer = await bob.run((page, theirs) => page.negotiate(theirs), offer)
    await ann.run((page, theirs) => page.negotiate(theirs), answer)
    await expect.poll(() => bob.run(page => page.connection.sctp?.state)).toBe('connected')
    if (opens === 'during') await bob.run(page => page.openInCall('bob'))
    await expect.poll(() => bob.run(page => `${page.stores.bob!.notes.value}`)).toBe('Agenda')
    return { ann, bob }
  }

  test.each(['before', 'during'] as const)('sync without a server if a store opens %s the call', async opens => {
    const { ann, bob } = await call(opens)
    await bob.run(page => {
      const photo = new Uint8Array(3_000_000).map(() => Math.random() * 256)
      page.stores.bob!.files.change(files => files.set('photo', photo))
    })
    await expect.poll(() => ann.run(page => page.stores.ann!.files.value.get('photo')?.length)).toBe(3_000_000)
    await expect.poll(() => ann.run(page => page.usesDatagrams('ann', 'bob'))).toBe(true)
    filterPackets('numgen random mod 100 < 10 drop')
    for (let at = 1; at <= 30; at++) await ann.run((page, next) => page.move('ann', next), at)
    await expect.poll(() => bob.run(page => page.position('bob', 'ann'))).toBe(30)
  })

  test('keep the call when a store closes, and notice when the call ends', async () => {
    const { ann, bob } = await call('before')
    await bob.run(page => page.stores.bob!.close())
    await bob.run(page => page.openInCall('cy'))
    await expect.poll(() => bob.run(page => `${page.stores.cy!.notes.value}`)).toBe('Agenda')
    await expect(bob.run(page => page.openInCall('di'))).rejects.toThrow('the data channels 200 and 201 are in use')
    await bob.run(page => page.connection.close())
    await expect.poll(() => ann.run(page => page.stores.ann!.status().peers.cy?.isConnected)).not.toBe(true)
    await expect.poll(() => bob.run(page => page.stores.cy!.status().peers.ann?.isConnected)).not.toBe(true)
  })
})

test('the game shows both connections, counts coins and awards its prize', async () => {
  const game = await serveGame(0, host)
  onTestFinished(game.close)
  const { tab } = await browser.newPage(game.url)
  const textOf = (selector: string) => expect.poll(() => tab.textContent(selector))
  await textOf('#datagrams .status').toBe('Positions arrive as datagrams.')
  await textOf('#websocket .status').toBe('Positions arrive over the WebSocket.')
  for (const side of ['#datagrams', '#websocket']) await textOf(`${side} .age`).toMatch(/^\d+ ms$/)
  await textOf('#score').toMatch(/^[1-9]/)
  await textOf('#winner').toMatch(/^bot-/)
  await tab.fill('#loss', '20')
  await textOf('output').toBe('20 %')
})
