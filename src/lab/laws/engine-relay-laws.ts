/**
 * The laws of relay engines (adapters for message brokers): a stream has one order and no gaps, and a snapshot replaces
 * a prefix of it.
 */

import type {
  EngineDeadline,
  EnginePosition,
  RelayEngine,
  RelayListener,
  RelayMark,
} from '../../runtime/engine-adapter'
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

/** Publishes a message, and returns its mark. */
async function markOf(...call: Parameters<typeof tryPublish>): Promise<RelayMark> {
  return { position: await publish(...call), start: bytesOf(call[3]) }
}

/** Publishes as the owner of a room does. */
const publishAfter = (engine: RelayEngine, stream: string, message: Uint8Array, after: RelayMark, by: EngineDeadline) =>
  engine.publish(stream, message, { ...by, isQuiet: true, after })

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

  engineLaw(
    'relay: next is next',
    'A publish has isNext only if its message directly follows the one in `after`. It is always appended once.',
    async world => {
      const a = world.client()
      const b = world.client()
      /** Several streams run at once, since an engine may send their messages together. */
      async function tryStream(stream: string): Promise<void> {
        const positions = new Map<string, EnginePosition>()
        async function isNext(engine: RelayEngine, message: string, after: RelayMark): Promise<boolean> {
          const outcome = await publishAfter(engine, stream, bytesOf(message), after, world.inTime)
          positions.set(message, answerOf(outcome, 'a publish after a message'))
          return outcome.isNext === true
        }
        const mark = (message: string, start = message) => ({
          position: positions.get(message)!,
          start: bytesOf(start),
        })
        positions.set('first', await publish(world, a, stream, 'first'))
        await isNext(a, stream, mark('first'))
        demand(!(await isNext(a, 'late', mark('first'))), 'a message was next although another came between')
        demand(!(await isNext(a, 'last', mark('late', 'lost'))), 'a message was next after one with another start')
        const tooLarge = publishAfter(a, stream, oversized, mark('last'), world.inTime)
        const rivals = await Promise.all([a, a, b].map((engine, at) => isNext(engine, `rival ${at}`, mark('last'))))
        demandFailed(await tooLarge, 'a message beyond messageBytesMax')
        const received = await follow(b, stream)
        const messages = await messagesAt(world, received, positions.size, 'the messages of a stream')
        const stated = messages.map(message => positions.get(message as string))
        demand(
          sameLists(stated, received.positions),
          `the positions of ${messages.join(', ')} differ from those returned`,
        )
        demand(
          rivals.every((isFirst, at) => !isFirst || messages[messages.indexOf('last') + 1] === `rival ${at}`),
          'a message was next although a concurrent one came first',
        )
      }
      // The limit may change when the engine connects.
      await publish(world, a, world.name('s'), 'first')
      const oversized = new Uint8Array(a.messageBytesMax + 1)
      await Promise.all(times(4, n => tryStream(world.name(`s${n}`))))
    },
  ),

  engineLaw(
    'relay: ends are watched',
    'watchEnd reports true exactly while the last message of a stream has the given position and start. ' +
      'It reports nothing after it was unsubscribed.',
    async world => {
      const engine = world.client()
      const { inspector } = world.client()
      if (inspector?.watchEnd === undefined) return
      const stream = world.name('s')
      const other = world.name('t')
      const absent = world.name('u')
      const older = await markOf(world, engine, stream, 'older')
      const last = await markOf(world, engine, stream, 'last')
      const cases = [
        ['an older message', { ...older, stream }, false],
        ['the last message', { ...last, stream }, true],
        ['a message with another start', { ...last, stream, start: bytesOf('lost') }, false],
        ['a stream without messages', { ...last, stream: absent }, false],
        [
          'the last message of a second stream',
          { ...(await markOf(world, engine, other, 'only')), stream: other },
          true,
        ],
      ] as const
      const reports: boolean[][] = cases.map(() => [])
      const watches = cases.map(([, end], at) => inspector.watchEnd!(end, isSame => void reports[at]!.push(isSame)))
      const [stopOlder] = await Promise.all(watches)
      await until(world, 'a report for each end', () => reports.every(({ length }) => length > 0))
      for (const [at, [what, , expected]] of cases.entries())
        for (const found of reports[at]!) demand(found === expected, `the result for ${what} was ${found}`)
      const [ofOlder = [], ofLast = []] = reports
      stopOlder!()
      const count = ofOlder.length
      await publish(world, engine, stream, 'later')
      await until(world, 'the report of a changed end', () => ofLast.includes(false))
      demand(ofOlder.length === count, 'a watch continued after it was unsubscribed')
    },
  ),

  faultLaw(
    'relay: each publish has its own deadline',
    'Without a response, each publish with `after` is unknown or failed by its own deadline. ' +
      'A failed message is never delivered, and no message twice.',
    async world => {
      const engine = world.client()
      for (const fault of outages) {
        const streams = times(3, n => world.name(`${fault}${n}`))
        const marks = await Promise.all(streams.map(stream => markOf(world, engine, stream, 'first')))
        const send = (at: number, by: EngineDeadline) =>
          publishAfter(engine, streams[at]!, bytesOf(fault), marks[at]!, by)
        const publishing = `a publish under a ${fault}`
        await world.faults[fault]()
        // One of them has a later deadline, which must not hold up the rest.
        const first = withDeadline(world, publishing, by => send(0, by))
        const patient = send(1, { deadlineMs: 400 + world.inTime.deadlineMs / 4 })
        const third = withDeadline(world, publishing, by => send(2, by))
        const hasty = await Promise.all([first, third])
        demand(!hasty.some(({ kind }) => kind === 'ok'), `${publishing} was answered`)
        await world.faults.heal()
        for (const [at, { kind }] of [hasty[0], await patient, hasty[1]].entries()) {
          await until(world, 'a response after the network healed', () =>
            isPublished(world, engine, streams[at]!, 'last'),
          )
          const { messages } = await follow(world.client(), streams[at]!)
          await until(world, 'the last message', () => messages.includes('last'))
          const count = messages.filter(message => message === fault).length
          demand(
            count <= (kind === 'failed' ? 0 : 1),
            `a message was delivered ${count} times after its publish was ${kind}`,
          )
        }
      }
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
