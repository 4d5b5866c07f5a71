// Shared setup for the tests of rows: a schema with private orders and a board of cards, and clients whose frames are
// recorded.

import { addWinsSet, causal, eventual, lwwMap, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import type { Disk } from '../../support/world/disk'
import type { Line } from '../../support/world/network'
import type { OpenOptions } from '../../support/world/world'
import { type Story, story } from '../outbox/stories'

export interface User {
  readonly id: string
  readonly isAdmin?: boolean
}

const card = struct({ owner: lwwRegister(''), column: lwwRegister('todo'), votes: pnCounter(), body: text() })

export const schema = {
  orders: eventual(lwwMap<{ owner: string; item: string }>()),
  tags: eventual(addWinsSet<string>()),
  cards: causal(orMap(card, { onConflict: 'delete' })),
  note: causal(text()),
}

export type Shop = Store<typeof schema>

export const rules = rulesOf<typeof schema, User>(schema, {
  orders: {
    read: ({ user, row }) => row.owner === user.id || user.isAdmin === true,
    write: ({ after }) => after?.item !== 'forbidden' || 'Not for sale',
  },
  cards: {
    read: ({ user, row }) => row.owner === '' || row.owner === user.id,
    write: ({ before, after }) => (after?.votes ?? 0) - (before?.votes ?? 0) < 100 || 'Too many votes',
  },
})

export interface Client {
  readonly store: Shop
  readonly line: Line
  readonly disk: Disk
  /** All frames that it has received. */
  readonly frames: Uint8Array[]
  /** Closes it, and opens it again on its disk. */
  readonly reload: () => Promise<Client>
}

export interface RowStory extends Story {
  readonly server: Shop
  /** Opens a client of a user, and waits until it has synced. */
  readonly client: (user: string, options?: OpenOptions) => Promise<Client>
}

export const authorize: NonNullable<OpenOptions['authorize']> = (_, { name }) => {
  const id = name.replace(/\W.*/, '')
  return { write: true, user: id === 'admin' ? { id, isAdmin: true } : { id } }
}

/** Wraps the body of a test with a server that has `rules`. */
export const rowStory = (body: (story: RowStory) => Promise<void>, serving: OpenOptions = {}) =>
  story(true, async w => {
    const server = await w.serve(schema, { rules, authorize, ...serving })
    async function start(replica: string, options: OpenOptions, line = w.at.line(), frames: Uint8Array[] = []) {
      const { disk = w.disk(), peers = [] } = options
      line.onFrame = frame => frames.push(frame.slice())
      const store = await w.open(schema, { replica, ...options, disk, peers: [line, ...peers] })
      await w.pass(1000)
      const reload = async (): Promise<Client> => {
        await w.close(store)
        return start(replica, { ...options, disk }, line, frames)
      }
      return { store, line, disk, frames, reload }
    }
    await body({ ...w, server, client: (user, options = {}) => start(user, options) })
  })

export const keysOf = (rows: ReadonlyMap<string, unknown>): string[] => [...rows.keys()].sort()

export const contains = (all: Iterable<Uint8Array>, secret: string): boolean =>
  [...all].some(bytes => Buffer.from(bytes).includes(secret))

export const bytesOf = (all: readonly Uint8Array[]): number => all.reduce((sum, { length }) => sum + length, 0)
