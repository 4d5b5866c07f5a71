/**
 * The laws of relay engines (adapters for message brokers): a stream has one order and no gaps, and a snapshot replaces
 * a prefix of it.
 */

import type { EnginePosition, RelayEngine, RelayListener } from '../../runtime/engine-adapter'
import { compare, times, unique } from '../check/collections'
import {
  answerOf,
  bytesOf,
  demand,
  demandFailed,
  type EngineLaw,
  type EngineWorld,
  engineLaw,
  faultLaw,
  fromBytes,
  manyBytes,
  oddNames,
  outages,
  sameContent,
  sleep,
  until,
  withDeadline,
} from './engine-world'

type World = EngineWorld<RelayEngine>

/** Everything that one subscriber has received. */
interface Received {
  readonly messages: unknown[]
  readonly positions: EnginePosition[]
  gaps: number
  isConnected?: boolean
}

async function follow(
  engine: RelayEngine,
  stream: string,
  after?: EnginePosition,
  listener?: Partial<RelayListener>,
): Promise<Received> {
  const received: Received = { messages: [], positions: [], gaps: 0 }
  await engine.follow(stream, after, {
    message(bytes, position) {
      received.messages.push(fromBytes(bytes))
      received.positions.push(position)
    },
    gap: () => void received.gaps++,
    connected(isConnected) {
      received.isConnected = isConnected
    },
    ...listener,
  })
  return received
}

const tryPublish = (world: World, engine: RelayEngine, stream: string, message: number | string) =>
  engine.publish(stream, bytesOf(message), world.inTime)
const publish = async (...call: Parameters<typeof tryPublish>) => answerOf(await tryPublish(...call), 'a publish')
const isPublished = async (...call: Parameters<typeof tryPublish>) => (await tryPublish(...call)).kind === 'ok'

/** Waits until a subscriber has at least `count` messages, and returns them. */
const messagesAt = (world: World, { messages }: Received, count: number, what: string) =>
  until(world, what, () => messages.length >= count && messages)

const sameLists = (a: readonly unknown[], b: readonly unknown[]) =>
  a.length === b.length && a.every((item, at) => item === b[at])

export const relayLaws: readonly EngineLaw<RelayEngine>[] = [
  engineLaw(
    'relay: one order',
    'Every follower of a stream receives each message once, in one order that preserves the order of each writer.',
    async world => {
      const writers = times(3, world.client)
      const stream = world.name('s')
      const { messages, positions } = await follow(world.client(), stream)
      const published = await Promise.all(
        writers.map(async (writer, at) => {
          const own: [number, EnginePosition][] = []
          for (let n = 0; n < 15; n++) own.push([100 * at + n, await publish(world, writer, stream, 100 * at + n)])
          return own
        }),
      )
      const late = await follow(writers[0]!, stream)
      const count = 15 * writers.length
      await until(
        world,
        `${count} messages at each follower`,
        () => messages.length >= count && late.messages.length >= count,
      )
      demand(
        sameLists(messages, late.messages) && sameLists(positions, late.positions),
        `two followers received ${messages.join(' ')} and ${late.messages.join(' ')}`,
      )
      for (const own of published) {
        const indexes = own.map(([message, position]) => {
          const at = messages.indexOf(message)
          demand(positions[at] === position, 'the position of a message differs from the one that publish returned')
          return at
        })
        demand(
          sameLists(indexes, [...indexes].sort(compare)),
          `messages of one writer are at the positions ${indexes.join(', ')}`,
        )
      }
      const fromMiddle = await follow(world.client(), stream, positions[20])
      const rest = await messagesAt(world, fromMiddle, count - 21, 'the rest of a stream')
      demand(sameLists(rest, messages.slice(21)), 'a follower that started at a position received the wrong messages')
    },
  ),

  engineLaw(
    'relay: one at a time',
    'The next message is delivered only after the listener has finished the previous one.',
    async world => {
      const engine = world.client()
      const stream = world.name('s')
      let atOnce = 0
      let most = 0
      let count = 0
      await follow(world.client(), stream, undefined, {
        async message() {
          most = Math.max(most, ++atOnce)
          await sleep(5)
          atOnce--
          count++
        },
      })
      await Promise.all(times(5, n => publish(world, engine, stream, n + 1)))
      await until(world, 'five messages at a slow listener', () => count >= 5)
      demand(most === 1, `${most} messages were delivered at the same time`)
    },
  ),

  engineLaw(
    'relay: any message, any stream',
    'Messages up to messageBytesMax arrive unchanged, larger ones fail, and different names are different streams.',
    async world => {
      const engine = world.client()
      const stream = world.name('large')
      const large = manyBytes(Math.min(engine.messageBytesMax, 4 * 1024 * 1024))
      let got: Uint8Array | undefined
      await follow(world.client(), stream, undefined, {
        message(bytes) {
          got = bytes
        },
      })
      demand(engine.messageBytesMax >= 65_536, `messageBytesMax is ${engine.messageBytesMax}, expected 64 KiB at least`)
      answerOf(await engine.publish(stream, large, world.inTime), 'a message of messageBytesMax')
      demand(sameContent(await until(world, 'a large message', () => got), large), 'a large message was changed')
      const larger = new Uint8Array(engine.messageBytesMax + 1)
      demandFailed(await engine.publish(stream, larger, world.inTime), 'a message beyond messageBytesMax')
      const names = oddNames.slice(0, 20).map(world.name)
      for (const name of names) await publish(world, engine, name, name)
      for (const name of names) {
        const what = `the stream ${JSON.stringify(name)}`
        const messages = await messagesAt(world, await follow(engine, name), 1, `the message of ${what}`)
        demand(sameLists(messages, [name]), `${what} collides with another stream`)
      }
    },
  ),

  engineLaw(
    'relay: snapshots',
    'Loading returns the newest snapshot, at any size. ' +
      'A follower from its position receives the rest; an earlier follower receives everything or a gap.',
    async world => {
      const engine = world.client()
      const stream = world.name('s')
      const sent = times(12, n => n)
      const positions: EnginePosition[] = []
      const load = async () => answerOf(await world.client().loadSnapshot(stream, world.inTime), 'loading a snapshot')
      const save = async (bytes: Uint8Array, last: number) =>
        answerOf(
          await engine.saveSnapshot(stream, { bytes, upTo: positions[last]! }, world.inTime),
          'saving a snapshot',
        )
      demand((await load()) === undefined, 'a new stream had a snapshot')
      for (const n of sent) positions.push(await publish(world, engine, stream, n))
      const large = manyBytes(Math.min(2 * engine.messageBytesMax + 7, 3 * 1024 * 1024))
      await save(bytesOf('first'), 3)
      demand(sameContent((await load())?.bytes, bytesOf('first')), 'the first snapshot was missing')
      await save(large, 7)
      await save(bytesOf('old'), 5)
      const { bytes, upTo } = (await load()) ?? {}
      demand(sameContent(bytes, large), 'a snapshot was changed, or replaced by an older one')
      demand(upTo === positions[7], `a snapshot of ${positions[7]} was loaded with the position ${upTo}`)
      const rest = await messagesAt(
        world,
        await follow(world.client(), stream, upTo),
        4,
        'the messages after a snapshot',
      )
      demand(sameLists(rest, sent.slice(8)), `the messages after the snapshot were ${rest.join(' ')}`)
      const all = await follow(world.client(), stream)
      await until(world, 'the beginning of a stream, or a gap', () => all.gaps > 0 || all.messages.length >= 12)
      demand(
        sameLists(all.messages, all.gaps === 0 ? sent : []),
        `a follower from the start received ${all.messages.join(' ')} and ${all.gaps} gaps`,
      )
    },
  ),

  faultLaw(
    'relay: goes on after a cut',
    'A follower reports a lost connection. After reconnecting, it receives the missed messages without a gap.',
    async world => {
      const engine = world.client()
      const stream = world.name('s')
      const received = await follow(world.client(), stream)
      const sent: number[] = []
      const sendThree = async (first: number) => {
        for (const n of [first, first + 1, first + 2]) {
          await until(world, 'a successful publish', () => isPublished(world, engine, stream, n))
          sent.push(n)
        }
      }
      await sendThree(1)
      const messages = await messagesAt(world, received, 3, 'the first messages')
      for (const first of [4, 7]) {
        await world.faults.cut()
        await until(world, 'a notification of the lost connection', () => received.isConnected === false)
        await world.faults.heal()
        await sendThree(first)
      }
      await until(world, 'the last message', () => messages.includes(9))
      demand(received.isConnected === true, 'a listener receives messages, but connected(true) was not called')
      // Retrying after an unknown outcome may duplicate a message.
      demand(sameLists(unique(messages), sent), `sent ${sent.join(' ')} and got ${messages.join(' ')}`)
    },
  ),

  faultLaw(
    'relay: deadlines hold',
    'Without a response, a publish is unknown or failed by the deadline. A failed message is never delivered.',
    async world => {
      const engine = world.client()
      const stream = world.name('s')
      await publish(world, engine, stream, 'first')
      const failed: string[] = []
      for (const fault of outages) {
        await world.faults[fault]()
        const publishing = `a publish under a ${fault}`
        const loading = `loading under a ${fault}`
        const { kind } = await withDeadline(world, publishing, by => engine.publish(stream, bytesOf(fault), by))
        demand(kind !== 'ok', `${publishing} was answered`)
        if (kind === 'failed') failed.push(fault)
        demandFailed(await withDeadline(world, loading, by => engine.loadSnapshot(stream, by)), loading)
        await world.faults.heal()
        await until(world, 'a response after the network healed', () => isPublished(world, engine, stream, 'between'))
      }
      await publish(world, engine, stream, 'last')
      const { messages } = await follow(world.client(), stream)
      await until(world, 'the last message', () => messages.includes('last'))
      demand(!failed.some(fault => messages.includes(fault)), 'a message was delivered although its publish had failed')
    },
  ),

  engineLaw(
    'relay: closed is closed',
    'After close, which may be called twice, every call fails and no listener is called. The stream is kept.',
    async world => {
      const a = world.client()
      const b = world.client()
      const stream = world.name('s')
      const received = await follow(a, stream)
      await publish(world, a, stream, 1)
      await messagesAt(world, received, 1, 'a message')
      await a.close()
      await a.close()
      const { kind } = await tryPublish(world, a, stream, 2)
      demand(kind === 'failed', `after close a publish was ${kind}`)
      await publish(world, b, stream, 3)
      const kept = await messagesAt(world, await follow(b, stream), 2, 'the stream after a writer was closed')
      demand(sameLists(kept, [1, 3]), `the stream has ${kept.join(' ')}, expected 1 3`)
      demand(received.messages.length === 1, 'a listener was called after close')
    },
  ),
]
