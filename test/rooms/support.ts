// Servers of rooms and their clients, on loopback. Everything is closed after its test.

import { type RoomServer, type RoomServerOptions, rooms } from 'meldkit/rooms'
import { type Clock, open, type Store, type StoreOptions } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { systemClock } from '../../src/runtime/platform'
import { schema } from './schema'

export { pause, until } from '../store/support'

export { schema }
export type Schema = typeof schema
export type Client = Store<Schema>
export type Options = RoomServerOptions<Schema, { id: string; role?: string }>

export const deadline = { deadline: '30s' } as const

/** Starts a server. Errors that a test leaves in `errors` fail it. */
export async function serve(options: Options = {}, own: Schema = schema) {
  const errors: unknown[] = []
  const where = options.server ? {} : { port: 0, host: '127.0.0.1' }
  const server = await rooms(own, { ...where, onError: error => void errors.push(error), ...options })
  onTestFinished(async () => {
    await server.close()
    expect(errors).toEqual([])
  })
  const url = urlOf(server)
  return { server, errors, url, join: (room: string, more?: StoreOptions) => join(`${url}/${room}`, more) }
}

export const urlOf = (server: Pick<RoomServer<unknown>, 'address'>): string =>
  `ws://127.0.0.1:${server.address()?.port}`

/** A transport that retries quickly, and counts its attempts. */
export function socketTo(url: string | (() => string)) {
  let attempts = 0
  const next = (): string => {
    attempts++
    return typeof url === 'string' ? url : url()
  }
  const transport = webSocket('ws://127.0.0.1', { WebSocket: WebSocket as never, url: next, firstMs: 5, mostMs: 50 })
  return { ...transport, attempts: () => attempts }
}

/** Opens a client without waiting for its server. */
export async function connect(url: string | (() => string), options: StoreOptions = {}): Promise<Client> {
  const store = await open(schema, { peers: [socketTo(url)], onRefused() {}, onRejected() {}, ...options })
  onTestFinished(() => store.close())
  return store
}

/** Opens a client and waits for the content of its room. */
export async function join(url: string | (() => string), options: StoreOptions = {}): Promise<Client> {
  const store = await connect(url, options)
  expect(await store.synced(deadline)).toMatchObject({ kind: 'ok' })
  return store
}

export const items = ({ cart }: Client): string[] => [...cart.value].sort()
export const refusalOf = (store: Client): string | undefined => Object.values(store.status().refused)[0]

export function sellOne(left: number): number {
  if (left === 0) throw new Error('sold out')
  return left - 1
}

/** Hooks that keep rooms in a map. */
export function table() {
  const rows = new Map<string, Uint8Array>()
  const hooks = {
    load: (room: string) => rows.get(room),
    save: (room: string, bytes: Uint8Array) => void rows.set(room, bytes),
  }
  return { rows, hooks }
}

/** Hooks that keep rooms as a database does, with compare-and-set. */
export function revisionTable() {
  const rows = new Map<string, { bytes: Uint8Array; revision: number }>()
  const hooks = {
    load: (room: string) => rows.get(room)?.bytes,
    save(room: string, bytes: Uint8Array, revision: number) {
      if ((rows.get(room)?.revision ?? 0) >= revision) throw new Error('stale')
      rows.set(room, { bytes, revision })
    },
    remove: (room: string) => rows.delete(room),
    list: () => rows.keys(),
  }
  return { rows, hooks }
}

/**
 * A clock whose timers of these lengths are 25 times as fast. Other timers are unchanged, so a slow machine causes no
 * timeouts.
 */
export const hurried = (...lengths: number[]): Clock => ({
  ...systemClock,
  after: (ms, ...rest) => systemClock.after(lengths.includes(ms) ? ms / 25 : ms, ...rest),
})

/** A promise that a test resolves. */
export function gate() {
  let open = (): void => {}
  const opened = new Promise<void>(resolve => {
    open = resolve
  })
  return { opened, open }
}
