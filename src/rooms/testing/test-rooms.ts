/** Assembles a rooms server, its clients, a network and a clock for one test. */

import type { IncomingHttpHeaders } from 'node:http'
import { inspect } from 'node:util'
import { type MemoryStorage, memoryStorage } from '../../adapters/storage/memory'
import { type Duration, duration } from '../../core/base/duration'
import { invariant, kindOf } from '../../core/base/error'
import { runtimes } from '../../guarantees/runtimes'
import { serverTime } from '../../runtime/access/token'
import type { Transport } from '../../runtime/adapter'
import type { StoreOptions } from '../../runtime/options'
import { type Clock, logWarning } from '../../runtime/platform'
import type { Schema } from '../../schema/schema'
import { features } from '../../store/features'
import { open } from '../../store/open'
import type { ChangedValues, CheckedSchema, Store } from '../../store/store'
import { everyType } from '../../store/versions'
import { checkRoomsOptions } from '../check-options'
import type { RoomServerOptions } from '../options'
import { serve } from '../rooms'
import type { OperatedRoomServer } from '../server'
import { isStopReport } from '../stopped-rooms'
import { hookCalls } from './hook-calls'
import { testNetwork } from './network'
import type { Bandwidth } from './throttle'
import { testTime } from './time'

/** Jest's jsdom may lack the symbol. Babel, SWC and esbuild then compile `await using` to the registered one. */
const asyncDispose: typeof Symbol.asyncDispose = /* @__PURE__ */ (() =>
  Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose'))() as never

/** Options of `app.client`: those of `open`, `headers` and `throttle`. Default `storage`: a new `memoryStorage`. */
export interface TestClientOptions<S = unknown> extends StoreOptions<ChangedValues<S>> {
  /** The HTTP headers that `authorize` receives, such as `cookie`. */
  readonly headers?: IncomingHttpHeaders
  /** The speed of its connection from the start, as for `app.throttle`. Default: no limit. */
  readonly throttle?: Bandwidth
}

/**
 * A rooms server with its clients, network and clock. Each asynchronous method settles before it resolves, but
 * only `settle` waits for throttled connections.
 *
 * @see docs/testing.md
 */
export interface TestRooms<S> extends AsyncDisposable {
  /** The running server. `restart` replaces it. */
  readonly server: OperatedRoomServer<S>
  /** The clock of the server and its clients. `wallMs()` is `Date.now()`, plus the time that `advance` has skipped. */
  readonly clock: Clock
  /**
   * Opens a store that is connected to a room. It has the room's data, unless it is refused, offline or throttled.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * const ann = await app.client('jazz', { credentials: 'ann' })
   * ann.likes.value // => 0
   * await app.close()
   * ```
   */
  readonly client: (room: string, options?: TestClientOptions<S>) => Promise<Store<S>>
  /**
   * Returns a transport to a room, for a store that your own code opens. Pass `app.clock` to that store too.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { open } from 'meldkit/store'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * const options = { peers: [app.transport('jazz')], clock: app.clock }
   * const page = await open({ likes: eventual(pnCounter()) }, options)
   * await page.close()
   * await app.close()
   * ```
   */
  readonly transport: (room: string, headers?: IncomingHttpHeaders) => Transport
  /**
   * Cuts the network of a client or a transport. Default: all of them, including later ones.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * const ann = await app.client('jazz')
   * await app.offline(ann)
   * await app.close()
   * ```
   */
  readonly offline: (client?: Store<S> | Transport) => Promise<void>
  /**
   * Restores the network of a client or a transport. Default: all of them.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * await app.offline()
   * await app.online()
   * await app.close()
   * ```
   */
  readonly online: (client?: Store<S> | Transport) => Promise<void>
  /**
   * Limits a client or a transport to so many bytes per second, also after a reconnect. `{}` removes the limits.
   *
   * Each call replaces both limits, also for the bytes in flight. The limits last over `reload` and `restart`. A
   * connection that closes loses its bytes in flight. Each store on a transport gets the full speed.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * const ann = await app.client('jazz')
   * await app.throttle(ann, { up: 4000, down: 50_000 })
   * await app.close()
   * ```
   */
  readonly throttle: (client: Store<S> | Transport, bandwidth: Bandwidth) => Promise<void>
  /**
   * Closes a client, and resolves to a new store with the same storage and options. It stays offline if it was.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * const ann = await app.client('jazz')
   * ann.likes.change(likes => likes.increment())
   * const reloaded = await app.reload(ann)
   * reloaded.likes.value // => 1
   * await app.close()
   * ```
   */
  readonly reload: (client: Store<S>) => Promise<Store<S>>
  /**
   * Closes the server if it is running, and starts a new one on the same storage.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * await app.restart()
   * await app.close()
   * ```
   */
  readonly restart: () => Promise<void>
  /**
   * Moves the clock forward, and runs the timers that become due, in order. Fake timers move too.
   *
   * A day takes well under a second, or a few seconds while a client keeps renewing its presence.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * await app.advance('2m')
   * await app.close()
   * ```
   *
   * @remarks
   * `vi.advanceTimersByTimeAsync` runs the app's timers too, but does not wait for hooks that take real time. After
   * `vi.advanceTimersByTime`, the app catches up at the next `settle()`.
   *
   * A timer of the app also runs after its length in real time, so nothing waits longer than in production. The fake
   * date stands still meanwhile, so follow-ups and `until` stay exact.
   */
  readonly advance: (time: Duration) => Promise<void>
  /**
   * Resolves when all messages are delivered and all hooks have finished. Rejects with errors from background work.
   * It moves the clock by the time that throttled connections need.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * const [ann, bob] = [await app.client('jazz'), await app.client('jazz')]
   * ann.likes.change(likes => likes.increment())
   * await app.settle()
   * bob.likes.value // => 1
   * await app.close()
   * ```
   */
  readonly settle: () => Promise<void>
  /**
   * Closes the clients and the server. Rejects with errors from background work. `await using` calls it.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * await app.client('jazz')
   * await app.close()
   * ```
   */
  readonly close: () => Promise<void>
}

/**
 * Starts a rooms server for a test, with clients, a network to cut and a clock to advance. It needs no port.
 *
 * @param options The options of `rooms`, except `engine` and `clock`. It ignores `port` and other socket options.
 * @throws InvariantError `argument` if an option or the schema is invalid.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { testRooms } from 'meldkit/testing'
 *
 * const app = await testRooms({ likes: eventual(pnCounter()) })
 * const [ann, bob] = [await app.client('jazz'), await app.client('jazz')]
 * await app.offline(ann)
 * ann.likes.change(likes => likes.increment())
 * await app.online(ann)
 * bob.likes.value // => 1
 * await app.close()
 * ```
 *
 * @see docs/testing.md
 */
export async function testRooms<const S, User = unknown>(
  schema: CheckedSchema<S>,
  options: Omit<RoomServerOptions<NoInfer<S>, User>, 'engine' | 'clock'> = {},
): Promise<TestRooms<S>> {
  const given = options as RoomServerOptions
  checkRoomsOptions(given)
  check(!given.engine, 'an engine needs real sockets. Omit it: the rooms are kept in memory, also across restart().')
  check(!given.clock, 'the server runs on app.clock. Omit the option clock, and call app.advance().')
  // An import takes real time, which no test could wait for.
  const code = [everyType, ...Object.values(features), ...Object.values(runtimes).map(({ code }) => code)]
  await Promise.all(code.map(each => each.load()))
  return start(schema, given)
}

const isObject = (given: unknown): boolean => typeof given === 'object' && given !== null
const check = (fact: boolean, message: string): void => invariant(fact, 'argument', () => `testRooms: ${message}`)

/** Returns a copy, so that a later change of the object has no effect. */
function checkedBandwidth(given: Bandwidth): Bandwidth {
  const expected = 'throttle expects bytes per second, such as { up: 4000, down: 50_000 }, or {} for no limit'
  check(isObject(given) && !Array.isArray(given), `${expected}. Got ${kindOf(given)}.`)
  for (const name of Object.keys(given)) check(name === 'up' || name === 'down', `${expected}. Got the option ${name}.`)
  const bandwidth = { up: given.up, down: given.down }
  for (const [name, speed = Infinity] of Object.entries(bandwidth))
    check(
      typeof speed === 'number' && speed >= 1,
      `throttle expects a number of at least 1 byte per second as ${name}, got ${inspect(speed)}. ` +
        'Omit it for no limit, or call app.offline() to stop all traffic.',
    )
  return bandwidth
}

/**
 * No connection here dies unnoticed, and pings would take most of the time of `advance`. Large input is read without
 * a pause, which `settle` would take for its end.
 */
const connections = { keepAliveMs: 86_400_000, turnBytesMax: Number.MAX_SAFE_INTEGER }
/** `settle` gives up after so many timers. */
const roundsMax = 10_000
/** The same while bytes are in flight, where each frame takes a timer. */
const throttledRoundsMax = 100_000

/** The arguments for reopening a client. */
interface Client<S> {
  readonly transport: Transport
  readonly options: TestClientOptions<S>
}

async function start<S>(schema: CheckedSchema<S>, given: RoomServerOptions): Promise<TestRooms<S>> {
  const errors: unknown[] = []
  const clients = new Map<Store<S>, Client<S>>()
  const time = testTime(onError)
  const hooks = hookCalls()
  const { clock } = time
  const network = testNetwork(time)
  const serverOptions = hooks.follow(withDefaults(given, clock, onError))
  let closing: Promise<void> | undefined
  let isClosed = false

  /** It also logs the error, since a test that waits for a result never reaches the next `settle`. */
  function onError(error: unknown): void {
    if (isClosed) return void Promise.reject(error)
    logWarning(`testRooms: ${inspect(error)}`)
    errors.push(error)
  }

  function throwErrors(): void {
    const all = errors.splice(0)
    if (all.length > 0) throw new Set(all.map(String)).size > 1 ? new AggregateError(all, all.join('\n')) : all[0]
  }

  /** @param movesClock is true to skip the time that throttled connections need. */
  async function settle(movesClock = false): Promise<void> {
    let rounds = 0
    let throttledRounds = 0
    time.touch()
    for (;;) {
      await hooks.idle()
      throwErrors()
      if (movesClock && network.isBusy()) {
        time.skip(Infinity)
        check(
          throttledRounds++ < throttledRoundsMax,
          'a throttled connection never becomes idle. Raise its speed, or call app.advance() instead of app.settle().',
        )
        continue
      }
      if (!time.hurry()) return
      check(
        rounds++ < roundsMax,
        'the stores never become idle. Does a listener or a hook answer each change with one?',
      )
    }
  }

  /** Returns a method that refuses to run after `close`, and settles at its end. */
  const method =
    <Args extends unknown[], Result>(run: (...args: Args) => Result, movesClock = false) =>
    async (...args: Args): Promise<Awaited<Result>> => {
      check(closing === undefined, 'this app is closed. Call testRooms() for a new one.')
      const result = await run(...args)
      await settle(movesClock)
      return result
    }

  const listen = (): Promise<OperatedRoomServer<S>> =>
    serve(schema as Schema, serverOptions, { openEntrance: async (_, lobby) => network.listen(lobby) })

  async function openClient(client: Client<S>): Promise<Store<S>> {
    const store = await open<S>(schema, client.options)
    clients.set(store, client)
    return store
  }

  function clientOf(store: unknown): Client<S> {
    const client = clients.get(store as Store<S>)
    check(client !== undefined, `expected the latest store from app.client() or app.reload(), got ${kindOf(store)}.`)
    return client as Client<S>
  }

  const transportOf = (client: unknown): Transport => (network.has(client) ? client : clientOf(client).transport)

  const setOnline = (isOnline: boolean) =>
    method((client?: Store<S> | Transport) =>
      network.setOnline(isOnline, client === undefined ? client : transportOf(client)),
    )

  async function close(): Promise<void> {
    try {
      network.setBandwidth({})
      await Promise.all(Array.from(clients.keys(), store => store.close()))
      await server.close()
      await hooks.idle()
    } finally {
      time.stop()
      isClosed = true
    }
    throwErrors()
  }

  let server = await listen().catch(error => {
    time.stop()
    throw error
  })
  const closeOnce = (): Promise<void> => {
    if (closing) return closing.catch(() => {})
    closing = close()
    return closing
  }
  return {
    get server() {
      return server
    },
    clock,
    transport: network.transport,
    client: method((room, given = {}) => {
      check(isObject(given), `expected options such as { credentials: "ann" }, got ${kindOf(given)}.`)
      const { headers, throttle = {}, peers = [], storage = memoryStorage(), ...options } = given
      const transport = network.transport(room, headers)
      network.setBandwidth(checkedBandwidth(throttle), transport)
      const own = { storage, peers: [transport, ...peers], connections: { ...connections, ...options.connections } }
      const all = { ...options, ...own, clock: options.clock ?? clock, onError: options.onError ?? onError }
      return openClient({ transport, options: hooks.follow(all) })
    }),
    offline: setOnline(false),
    online: setOnline(true),
    throttle: method((client, bandwidth) => {
      const transport = transportOf(client)
      network.setBandwidth(checkedBandwidth(bandwidth), transport)
    }),
    reload: method(async store => {
      const client = clientOf(store)
      clients.delete(store)
      await store.close()
      return openClient(client)
    }),
    restart: method(async () => {
      await server.close()
      server = await listen()
      network.dialAll()
    }),
    advance: method(async length => {
      let leftMs = duration(length)
      await settle()
      time.touch()
      for (let ms = time.skip(leftMs); ms !== undefined; ms = time.skip(leftMs)) {
        leftMs -= ms
        await hooks.idle()
        throwErrors()
      }
    }),
    settle: method(() => {}, true),
    close: closeOnce,
    [asyncDispose]: closeOnce,
  }
}

/** Adds the clock, and a storage that outlasts the server. `checkToken` gets the time of that clock. */
function withDefaults(given: RoomServerOptions, clock: Clock, onError: (error: unknown) => void): RoomServerOptions {
  const { authorize } = given
  const disks = new Map<string, MemoryStorage>()
  const inMemory: RoomServerOptions = {
    storage: room => disks.set(room, disks.get(room) ?? memoryStorage(room)).get(room) as MemoryStorage,
    list: () => [...disks].flatMap(([room, disk]) => (disk.records().size > 0 ? room : [])),
  }
  const timed = <Request extends object>(request: Request) => ({ ...request, [serverTime]: clock.wallMs() })
  return {
    ...given,
    ...(!given.storage && !given.save && inMemory),
    ...(authorize && { authorize: request => authorize(timed(request)) }),
    clock,
    // A test may stop a room on purpose.
    onError: given.onError ?? (error => (isStopReport(error) ? undefined : onError(error))),
    connections: { ...connections, ...given.connections },
  }
}
