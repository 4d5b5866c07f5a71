// All use cases, with their engines and a concurrent test of their invariant.

import * as call from './call'
import * as files from './files'
import * as game from './game'
import * as mailboxes from './mailboxes'
import type { EngineName, Place } from './places'
import * as records from './records'
import * as seats from './seats'
import * as transfer from './transfer'

export interface Use {
  readonly promise: string
  readonly guarantee: 'weak' | 'eventual' | 'strong'
  readonly engines: readonly EngineName[]
  /** Runs it on several stores concurrently, and returns the problems found. */
  readonly run: (place: Place, stores: number, rounds: number) => Promise<readonly string[]>
}

/** Runs a concurrent test on the stores, then closes them. */
async function through<S extends { readonly close: () => Promise<void> }>(
  opening: Promise<readonly S[]>,
  crowd: (stores: readonly S[]) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const stores = await opening
  try {
    return await crowd(stores)
  } finally {
    await Promise.all(stores.map(store => store.close()))
  }
}

export const uses = {
  game: {
    promise: 'positions are never reordered or invented',
    guarantee: 'weak',
    engines: ['memcached', 'redis'],
    run: (place, stores, rounds) => through(place(game.schema, stores), all => game.crowd(all, rounds)),
  },
  call: {
    promise: 'everyone sees joins, raised hands and leaves',
    guarantee: 'weak',
    engines: ['memcached', 'redis'],
    run: (place, stores) => through(place(call.schema, stores), call.crowd),
  },
  records: {
    promise: 'servers converge on the last writes',
    guarantee: 'eventual',
    engines: ['nats', 'redis', 'postgres'],
    run: (place, stores, rounds) => through(place(records.schema, stores), all => records.crowd(all, rounds)),
  },
  mailboxes: {
    promise: 'no message or move is lost',
    guarantee: 'eventual',
    engines: ['nats', 'redis', 'postgres'],
    run: (place, stores, rounds) => through(place(mailboxes.schema, stores), all => mailboxes.crowd(all, rounds)),
  },
  transfer: {
    promise: 'the total is constant, and no balance is negative',
    guarantee: 'strong',
    engines: ['postgres', 'etcd', 'nats'],
    run: (place, stores, rounds) => through(place(transfer.schema, stores), all => transfer.crowd(all, rounds)),
  },
  seats: {
    promise: 'each seat has exactly one confirmed buyer',
    guarantee: 'strong',
    engines: ['postgres', 'etcd', 'nats'],
    run: (place, stores, rounds) => through(place(seats.schema, stores), all => seats.crowd(all, rounds)),
  },
  files: {
    promise: 'each file always has exactly one path',
    guarantee: 'strong',
    engines: ['postgres', 'etcd', 'nats'],
    run: (place, stores, rounds) => through(place(files.schema, stores), all => files.crowd(all, rounds)),
  },
} as const satisfies { readonly [name: string]: Use }
