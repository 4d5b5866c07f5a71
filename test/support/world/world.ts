// Real stores and room servers on virtual time, disks and networks. The same seed repeats a run exactly.

import { EventEmitter } from 'node:events'
import type { Schema } from 'meldkit'
import { type Feed, type RoomServer, type RoomsOptions, rooms } from 'meldkit/rooms'
import { type RoomClient, roomClient } from 'meldkit/rooms/client'
import { open, type PageEvent, type Rejection, type Store, type StoreOptions } from 'meldkit/store'
import { preload } from '../lazy-code'
import { type Browser, browser } from './browser'
import { type Disk, disk } from './disk'
import { type Address, address, type Channel, channel, type Peer } from './network'
import { type Relay, type RelayLine, relay } from './relay'
import { type Process, type Time, virtualTime } from './time'
import { upgrade } from './upgrade'

export interface WorldOptions {
  readonly seed?: number
  readonly eventsMax?: number
  /** False for transports that do not declare `role`. */
  readonly hasRoles?: boolean
}

export interface OpenOptions extends Omit<StoreOptions, 'peers' | 'storage'> {
  /** The name of the process. Default: `replica`, or `client`. */
  readonly name?: string
  readonly peers?: readonly Peer[]
  readonly disk?: Disk
  readonly relay?: RelayLine | undefined
  /** The id of a browser tab, with which a reloaded store may keep its writer. */
  readonly tab?: string
  /** The time by which the wall clock is ahead. */
  readonly aheadMs?: number
  /** The code of the store. Default: this release. */
  readonly release?: { readonly open: typeof open }
}

/** The options that a room client does not have go to its stores. */
export interface ClientOptions extends Omit<OpenOptions, 'peers' | 'relay' | 'replica' | 'release'> {
  readonly user: string
  readonly browser: Browser
  /** Keeps the room `doc`. The lists of the client are beside it. */
  readonly disk: Disk
  readonly line: Peer
}

export type DocClient = RoomClient<{ docs: Schema }>

export interface ServeOptions<S> extends RoomsOptions<S>, Pick<StoreOptions, 'actions' | 'canApply'> {
  readonly at: Address
  /** Keeps the room `doc` with the option `storage`. */
  readonly disk?: Disk
  /** Keeps the rooms with the options `load` and `save`. */
  readonly bucket?: Disk
  /** A feed whose requests and responses take 5 ms each, and end with the process. */
  readonly feed?: Feed<S>
}

export interface World extends Time {
  readonly disk: (delayMs?: number) => Disk
  readonly address: () => Address
  readonly channel: (latencyMs?: number) => Channel
  readonly relay: () => Relay
  readonly browser: () => Browser
  readonly roomClient: (schema: object, options: ClientOptions) => DocClient
  readonly open: <const S>(schema: S, options?: OpenOptions) => Promise<Store<S>>
  readonly rooms: <const S>(schema: S, options: ServeOptions<S>) => Promise<RoomServer<S>>
  /** Closes a store or room server, and ends its process. */
  readonly close: (running: { readonly close: () => Promise<void> }) => Promise<void>
  /** Kills the process of a store or room server. */
  readonly crash: (running: object) => void
  /** Leaves the page of a store as a browser does: only synchronous work completes. */
  readonly leave: (store: object) => void
  /** Returns the process of a store or a room client. */
  readonly processOf: (running: object) => Process
  /** Fires an event in the page of a store or a room client. */
  readonly fire: (running: object, event: PageEvent) => void
  /** The errors that the default `onError` received. A test removes those that it expects. */
  readonly errors: unknown[]
  /** The calls of the default `onRejected`. */
  readonly rejections: Rejection[]
  /** The messages that stores logged with `console.warn`. */
  readonly warnings: string[]
}

const pageOf = (listeners: Set<(event: PageEvent) => void>): NonNullable<StoreOptions['page']> => ({
  subscribe(listener) {
    listeners.add(listener)
    return () => void listeners.delete(listener)
  },
})

const diskOf = (disk: Disk, name: string): Disk =>
  name.includes('/') ? disk.spare(name) : name.endsWith(':doc') ? disk : disk.beside(name)

function worldIn(time: Time, hasRoles: boolean, processes: Map<object, Process>): Omit<World, 'warnings'> {
  const pages = new Map<object, Set<(event: PageEvent) => void>>()
  const errors: unknown[] = []
  const rejections: Rejection[] = []
  /** A dead process reports nothing. */
  const whileAlive =
    <Args extends unknown[]>(process: Process, listener: (...args: Args) => unknown) =>
    (...args: Args): void =>
      void (process.isAlive() && listener(...args))
  const common = (process: Process, { onError = error => errors.push(error) }: Pick<StoreOptions, 'onError'>) => ({
    clock: process.clock,
    random: process.random,
    onError: whileAlive(process, onError),
  })
  function fire(running: object, event: PageEvent): void {
    for (const listener of [...pages.get(running)!]) listener(event)
  }
  const crash = (running: object): void => processes.get(running)?.crash()

  return {
    ...time,
    errors,
    rejections,
    crash,
    fire,
    processOf: running => processes.get(running)!,
    disk: delayMs => disk(time, delayMs),
    address: () => address(time, hasRoles),
    channel: latencyMs => channel(time, latencyMs),
    relay: () => relay(time),
    async open<S>(schema: S, { name, peers, disk, relay, tab, aheadMs, release, ...options }: OpenOptions = {}) {
      const process = time.process(name ?? options.replica ?? 'client', aheadMs)
      const listeners = new Set<(event: PageEvent) => void>()
      const opening = (release?.open ?? open)(schema as never, {
        onRefused() {},
        ...options,
        ...common(process, options),
        ...(peers && { peers: peers.map(peer => peer.transport(process)) }),
        ...(disk && { storage: disk.storage(process, tab) }),
        ...(relay && { engine: { relay: relay.engine(process) } }),
        onRejected: whileAlive(process, options.onRejected ?? (rejection => rejections.push(rejection))),
        page: pageOf(listeners),
      })
      const store = (await time.wait(opening)) as Store<S>
      processes.set(store, process)
      pages.set(store, listeners)
      return store
    },
    browser: () => browser(time),
    roomClient(schema, { name, user, browser, disk, line, tab, aheadMs, onError, onRejected, ...options }) {
      const process = time.process(name ?? user, aheadMs)
      const listeners = new Set<(event: PageEvent) => void>()
      const client: DocClient = roomClient({
        ...common(process, onError ? { onError } : {}),
        url: 'ws://localhost',
        user,
        paths: { docs: { ...options, schema } as never },
        storage: name => diskOf(disk, name).storage(process, tab),
        transport: () => line.transport(process),
        tabs: browser.tabs(process),
        page: pageOf(listeners),
        onRejected: whileAlive(process, onRejected ?? (rejection => rejections.push(rejection))),
      })
      processes.set(client, process)
      pages.set(client, listeners)
      return client
    },
    async rooms<S>(schema: S, { at, disk, bucket, feed, ...options }: ServeOptions<S>) {
      await options.actions?.code.load()
      const process = time.process('rooms')
      const http = new EventEmitter()
      const travel = () => new Promise<void>(resolve => process.clock.after(5, resolve, true))
      const apply: Feed<S>['apply'] = batch =>
        travel()
          .then(() => feed?.apply(batch))
          .finally(travel)
      const opening = rooms<unknown>(schema as never, {
        server: http,
        ...(options as RoomsOptions),
        ...common(process, options),
        ...(disk && { storage: room => (room === 'doc' ? disk : disk.beside(room)).storage(process) }),
        ...(feed && { feeds: { copy: { ...feed, apply } as Feed<unknown> } }),
        ...bucket?.bucket(process),
      })
      const server = (await time.wait(opening)) as RoomServer<S>
      at.listen(process, (end, room) => upgrade(http, end, room))
      processes.set(server, process)
      return server
    },
    async close(running) {
      await time.wait(running.close())
      crash(running)
    },
    leave(store) {
      fire(store, 'hide')
      crash(store)
    },
  }
}

/** Runs `body` in a new world, and ends all its processes afterwards. */
export async function inWorld<T>(options: WorldOptions, body: (world: World) => Promise<T>): Promise<T> {
  await preload()
  const time = virtualTime(options.seed ?? 1, options.eventsMax ?? 1_000_000)
  const processes = new Map<object, Process>()
  const { warn } = console
  const warnings: string[] = []
  console.warn = text => void warnings.push(text)
  try {
    return await body({ ...worldIn(time, options.hasRoles ?? true, processes), warnings })
  } finally {
    for (const process of processes.values()) process.crash()
    console.warn = warn
    time.stop()
  }
}
