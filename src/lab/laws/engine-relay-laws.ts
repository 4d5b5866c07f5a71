/** The laws of relay engines: a stream has one order and no gaps, and a snapshot replaces a prefix of it. */
import type { EnginePosition, RelayEngine, RelayListener } from '../../store/engine-adapter'
import { inTime } from './engine-strong-laws'
import {
  answerOf,
  bytesOf,
  demand,
  type EngineLaw,
  type EngineWorld,
  manyBytes,
  meaningOf,
  oddNames,
  sameBytes,
} from './engine-world'

type World = EngineWorld<RelayEngine>

/** Everything that one follower has received. */
interface Told {
  readonly messages: unknown[]
  readonly positions: EnginePosition[]
  gaps: number
  connected: boolean[]
}

async function follow(
  engine: RelayEngine,
  stream: string,
  after?: EnginePosition,
  listener: Partial<RelayListener> = {},
): Promise<Told> {
  const told: Told = { messages: [], positions: [], gaps: 0, connected: [] }
  await engine.follow(stream, after, {
    message(bytes, position) {
      told.messages.push(meaningOf(bytes))
      told.positions.push(position)
    },
    gap: () => void told.gaps++,
    connected: isConnected => void told.connected.push(isConnected),
    ...listener,
  })
  return told
}

async function publish(engine: RelayEngine, stream: string, what: number | string, { inTime }: World) {
  return answerOf(await engine.publish(stream, bytesOf(what), inTime), 'a publish')
}

const oneOrder: EngineLaw<RelayEngine> = {
  name: 'relay: one order',
  says: 'Every follower of a stream receives each message once, in one order that preserves the order of each writer.',
  async run(world) {
    const stream = world.name('s')
    const writers = [world.client(), world.client(), world.client()]
    const early = await follow(world.client(), stream)
    const answers = await Promise.all(
      writers.map(async (writer, at) => {
        const own: [number, EnginePosition][] = []
        for (let n = 0; n < 15; n++) own.push([100 * at + n, await publish(writer, stream, 100 * at + n, world)])
        return own
      }),
    )
    const late = await follow(writers[0] as RelayEngine, stream)
    const count = 15 * writers.length
    await world.until(`${count} messages at each follower`, () => {
      return (early.messages.length >= count && late.messages.length >= count) || undefined
    })
    demand(sameLists(early.messages, late.messages) && sameLists(early.positions, late.positions), () => {
      return `two followers received ${early.messages.join(' ')} and ${late.messages.join(' ')}`
    })
    for (const own of answers) {
      const places = own.map(([message, position]) => {
        const at = early.messages.indexOf(message)
        demand(
          early.positions[at] === position,
          () => 'the position of a message differs from the one that publish returned',
        )
        return at
      })
      demand(
        places.every((place, at) => at === 0 || place > (places[at - 1] as number)),
        () => {
          return `messages of one writer are at the positions ${places.join(', ')}`
        },
      )
    }
    const middle = early.positions[20]
    const rest = await follow(world.client(), stream, middle)
    await world.until('the rest of a stream', () => rest.messages.length >= count - 21 || undefined)
    demand(
      sameLists(rest.messages, early.messages.slice(21)),
      () => 'a follower that started at a position received the wrong messages',
    )
  },
}

const sameLists = (a: readonly unknown[], b: readonly unknown[]) =>
  a.length === b.length && a.every((item, at) => item === b[at])

const oneAtATime: EngineLaw<RelayEngine> = {
  name: 'relay: one at a time',
  says: 'The next message is delivered only after the listener has finished the previous one.',
  async run(world) {
    const [engine, stream] = [world.client(), world.name('s')]
    let [atOnce, most, count] = [0, 0, 0]
    await follow(world.client(), stream, undefined, {
      async message() {
        most = Math.max(most, ++atOnce)
        await world.sleep(5)
        atOnce--
        count++
      },
    })
    await Promise.all([1, 2, 3, 4, 5].map(n => publish(engine, stream, n, world)))
    await world.until('five messages at a slow listener', () => count >= 5 || undefined)
    demand(most === 1, () => `${most} messages were delivered at the same time`)
  },
}

const anyMessage: EngineLaw<RelayEngine> = {
  name: 'relay: any message, any stream',
  says: 'Messages up to messageBytesMax arrive unchanged, larger ones fail, and different names are different streams.',
  async run(world) {
    const engine = world.client()
    const stream = world.name('large')
    const large = manyBytes(Math.min(engine.messageBytesMax, 4 * 1024 * 1024))
    let got: Uint8Array | undefined
    await follow(world.client(), stream, undefined, {
      message(bytes) {
        got = bytes
      },
    })
    demand(
      engine.messageBytesMax >= 65_536,
      () => `messageBytesMax is ${engine.messageBytesMax}, expected 64 KiB at least`,
    )
    answerOf(await engine.publish(stream, large, world.inTime), 'a message of messageBytesMax')
    demand(sameBytes(await world.until('a large message', () => got), large), () => 'a large message was changed')
    const larger = new Uint8Array(engine.messageBytesMax + 1)
    const outcome = await engine.publish(stream, larger, world.inTime)
    demand(outcome.kind === 'failed', () => `a message beyond messageBytesMax was ${outcome.kind}, expected failed`)
    const names = oddNames.slice(0, 20).map(odd => `${world.name('')}${odd}`)
    for (const name of names) await publish(engine, name, name, world)
    for (const name of names) {
      const told = await follow(engine, name)
      await world.until(
        `the message of the stream ${JSON.stringify(name)}`,
        () => told.messages.length > 0 || undefined,
      )
      demand(sameLists(told.messages, [name]), () => `the stream ${JSON.stringify(name)} collides with another stream`)
    }
  },
}

const snapshots: EngineLaw<RelayEngine> = {
  name: 'relay: snapshots',
  says: 'Loading returns the newest snapshot, at any size. A follower from its position receives the rest; an earlier follower receives everything or a gap.',
  async run(world) {
    const [engine, stream] = [world.client(), world.name('s')]
    const load = async () => answerOf(await world.client().loadSnapshot(stream, world.inTime), 'loading a snapshot')
    const save = async (bytes: Uint8Array, upTo: EnginePosition) =>
      answerOf(await engine.saveSnapshot(stream, { bytes, upTo }, world.inTime), 'saving a snapshot')
    demand((await load()) === undefined, () => 'a new stream had a snapshot')
    const positions: EnginePosition[] = []
    for (let n = 0; n < 12; n++) positions.push(await publish(engine, stream, n, world))
    const large = manyBytes(Math.min(2 * engine.messageBytesMax + 7, 3 * 1024 * 1024))
    await save(bytesOf('first'), positions[3] as string)
    demand(sameBytes((await load())?.bytes, bytesOf('first')), () => 'the first snapshot was missing')
    await save(large, positions[7] as string)
    await save(bytesOf('old'), positions[5] as string)
    const snapshot = await load()
    demand(sameBytes(snapshot?.bytes, large), () => 'a snapshot was changed, or replaced by an older one')
    demand(
      snapshot?.upTo === positions[7],
      () => `a snapshot of ${positions[7]} was loaded with the position ${snapshot?.upTo}`,
    )
    const rest = await follow(world.client(), stream, snapshot?.upTo)
    await world.until('the messages after a snapshot', () => rest.messages.length >= 4 || undefined)
    demand(
      sameLists(rest.messages, [8, 9, 10, 11]),
      () => `the messages after the snapshot were ${rest.messages.join(' ')}`,
    )
    const all = await follow(world.client(), stream)
    await world.until(
      'the beginning of a stream, or a gap',
      () => all.gaps > 0 || all.messages.length >= 12 || undefined,
    )
    const isWhole = sameLists(all.messages, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
    demand(all.gaps === 0 ? isWhole : all.messages.length === 0, () => {
      return `a follower from the start received ${all.messages.join(' ')} and ${all.gaps} gaps`
    })
  },
}

const goesOn: EngineLaw<RelayEngine> = {
  name: 'relay: goes on after a cut',
  says: 'A follower reports a lost connection. After reconnecting, it receives the missed messages without a gap.',
  needsFaults: true,
  async run(world) {
    const [engine, stream] = [world.client(), world.name('s')]
    const told = await follow(world.client(), stream)
    const sent: number[] = []
    const send = async (n: number) => {
      // Retrying after an unknown outcome may duplicate the message.
      await world.until('a successful publish', async () => {
        return (await engine.publish(stream, bytesOf(n), world.inTime)).kind === 'ok' || undefined
      })
      sent.push(n)
    }
    for (const n of [1, 2, 3]) await send(n)
    await world.until('the first messages', () => told.messages.length >= 3 || undefined)
    for (const n of [4, 7]) {
      await world.faults.cut()
      await world.until('a notification of the lost connection', () => told.connected.at(-1) === false || undefined)
      await world.faults.heal()
      for (const m of [n, n + 1, n + 2]) await send(m)
    }
    await world.until('the last message', () => told.messages.includes(9) || undefined)
    demand(told.connected.at(-1) === true, () => 'a listener receives messages, but connected(true) was not called')
    const once = told.messages.filter((message, at) => told.messages.indexOf(message) === at)
    demand(sameLists(once, sent), () => `sent ${sent.join(' ')} and got ${told.messages.join(' ')}`)
  },
}

const deadlines: EngineLaw<RelayEngine> = {
  name: 'relay: deadlines hold',
  says: 'Without a response, a publish is unknown or failed by the deadline. A failed message is never delivered.',
  needsFaults: true,
  async run(world) {
    const [engine, stream] = [world.client(), world.name('s')]
    await publish(engine, stream, 'first', world)
    const never: string[] = []
    for (const fault of ['stall', 'cut'] as const) {
      await world.faults[fault]()
      const sent = await inTime(world, `a publish under a ${fault}`, at => engine.publish(stream, bytesOf(fault), at))
      demand(sent.kind !== 'ok', () => `a publish under a ${fault} was answered`)
      if (sent.kind === 'failed') never.push(fault)
      const loaded = await inTime(world, `loading under a ${fault}`, at => engine.loadSnapshot(stream, at))
      demand(loaded.kind === 'failed', () => `loading under a ${fault} was ${loaded.kind}, expected failed`)
      await world.faults.heal()
      await world.until('a response after the network healed', async () => {
        return (await engine.publish(stream, bytesOf('between'), world.inTime)).kind === 'ok' || undefined
      })
    }
    await publish(engine, stream, 'last', world)
    const told = await follow(world.client(), stream)
    await world.until('the last message', () => told.messages.includes('last') || undefined)
    demand(
      !never.some(fault => told.messages.includes(fault)),
      () => 'a message was delivered although its publish had failed',
    )
  },
}

const closes: EngineLaw<RelayEngine> = {
  name: 'relay: closed is closed',
  says: 'After close, which may be called twice, every call fails and no listener is called. The stream is kept.',
  async run(world) {
    const [a, b, stream] = [world.client(), world.client(), world.name('s')]
    const told = await follow(a, stream)
    await publish(a, stream, 1, world)
    await world.until('a message', () => told.messages.length > 0 || undefined)
    await a.close()
    await a.close()
    const outcome = await a.publish(stream, bytesOf(2), world.inTime)
    demand(outcome.kind === 'failed', () => `after close a publish was ${outcome.kind}`)
    await publish(b, stream, 3, world)
    const after = await follow(b, stream)
    await world.until('the stream after a writer was closed', () => after.messages.length >= 2 || undefined)
    demand(sameLists(after.messages, [1, 3]), () => `the stream has ${after.messages.join(' ')}, expected 1 3`)
    demand(told.messages.length === 1, () => 'a listener was called after close')
  },
}

export const relayLaws: readonly EngineLaw<RelayEngine>[] = [
  ...[oneOrder, oneAtATime, anyMessage, snapshots, goesOn, deadlines, closes],
]
