/** The type of what `testRooms` returns. */

import type { IncomingHttpHeaders } from 'node:http'
import type { Duration } from '../../core/base/duration'
import type { Transport } from '../../store/adapter'
import type { StoreOptions } from '../../store/options'
import type { Clock } from '../../store/platform'
import type { ChangedValues, Store } from '../../store/store'
import type { ManagedRoomServer } from '../server'

/** Options of `app.client`: all options of `open`, and `headers`. The default `storage` is a new `memoryStorage`. */
export interface TestClientOptions<S = unknown> extends StoreOptions<ChangedValues<S>> {
  /** The HTTP headers that `authorize` receives, such as `cookie`. */
  readonly headers?: IncomingHttpHeaders
}

/**
 * A rooms server with its clients, network and clock. Each asynchronous method settles before it resolves.
 *
 * @see docs/testing.md
 */
export interface TestRooms<S> extends AsyncDisposable {
  /** The running server. `restart` replaces it. */
  readonly server: ManagedRoomServer<S>
  /** The clock of the server and its clients. `wallMs()` is `Date.now()`, plus the time that `advance` has skipped. */
  readonly clock: Clock
  /**
   * Opens a store that is connected to a room. It has the room's data, unless it is refused or offline.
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
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { testRooms } from 'meldkit/testing'
   *
   * const app = await testRooms({ likes: eventual(pnCounter()) })
   * await app.advance('2m')
   * await app.close()
   * ```
   */
  readonly advance: (time: Duration) => Promise<void>
  /**
   * Resolves when all messages are delivered and all hooks have finished. Rejects with errors from background work.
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
