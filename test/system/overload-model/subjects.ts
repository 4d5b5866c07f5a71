// The fields that the model overloads. Each is a set of cells that hold numbers.

import { lwwMap, type Outcome, orMap, pnCounter, quorum, register, strong } from 'meldkit'
import type { AskOptions, Store } from 'meldkit/store'

export const schemaWith = (otherwise: 'fail' | 'queue') => ({
  stock: strong(register(0), { otherwise }),
  seats: strong(lwwMap<number>(), { otherwise }),
  left: strong(register(0), { otherwise, group: 'pair' }),
  right: strong(register(0), { otherwise, group: 'pair' }),
  banner: quorum(register(0), { otherwise, repair: 'awaited' }),
  votes: quorum(pnCounter(), { otherwise }),
  polls: quorum(orMap(pnCounter()), { otherwise }),
})

export type Shop = Store<ReturnType<typeof schemaWith>>
export type Answer = Promise<Outcome<readonly number[]>>

export interface Subject {
  /** A write to a `chain` depends on the value that it replaces. */
  readonly kind: 'chain' | 'register' | 'counter'
  readonly cells: readonly string[]
  /** The number of cells that one write can change. */
  readonly width: number
  /** True if each cell is a field, whose value `canApply` receives. */
  readonly isPlain?: boolean
  readonly isOnEngine?: boolean
  readonly read: (shop: Shop, cell: string, options: AskOptions) => Answer
  /** Resolves to the new values of the cells. `next` may throw. */
  readonly write: (shop: Shop, cells: readonly string[], next: (value: number) => number, options: AskOptions) => Answer
}

async function mapped<T>(call: Promise<Outcome<T>>, valuesIn: (value: T) => readonly number[]): Answer {
  const outcome = await call
  return outcome.kind === 'ok' ? { ...outcome, value: valuesIn(outcome.value) } : outcome
}

const single = (call: Promise<Outcome<number>>) => mapped(call, value => [value])
const rows = (length: number) => Array.from({ length }, (_, at) => `row ${at}`)

function registers(names: readonly ('stock' | 'left' | 'right')[]): Subject {
  type Name = (typeof names)[number]
  return {
    kind: 'chain',
    isPlain: true,
    cells: names,
    width: names.length,
    read: (shop, cell, options) => single(shop[cell as Name].read(options)),
    write(shop, cells, next, options) {
      const own = cells as Name[]
      if (own.length === 1) return single(shop[own[0]!].update(next, options))
      const call = shop.update(own, now => Object.fromEntries(own.map(name => [name, next(now[name])])), options)
      return mapped(call, values => own.map(name => values[name]))
    },
  }
}

const strongMap: Subject = {
  kind: 'chain',
  cells: rows(5),
  width: 2,
  read: (shop, cell, options) => mapped(shop.seats.read(options), seats => [seats.get(cell) ?? 0]),
  write: (shop, cells, next, options) =>
    shop.seats.change(
      (edit, seats) =>
        cells.map(cell => {
          const value = next(seats.get(cell) ?? 0)
          edit.set(cell, value)
          return value
        }),
      options,
    ),
}

export const subjects = {
  'strong register': registers(['stock']),
  'strong map': strongMap,
  'strong group': registers(['left', 'right']),
  'strong engine': { ...registers(['stock', 'left']), isOnEngine: true },
  'quorum register': {
    kind: 'register',
    isPlain: true,
    cells: ['banner'],
    width: 1,
    read: (shop, _, options) => single(shop.banner.read(options)),
    write: async (shop, _, next, options) => single(shop.banner.write(next(0), options)),
  },
  'quorum counter': {
    kind: 'counter',
    cells: ['votes'],
    width: 1,
    read: (shop, _, options) => single(shop.votes.read(options)),
    write: (shop, _, next, options) =>
      single(
        shop.votes.change((votes, count) => {
          votes.increment()
          next(count)
        }, options),
      ),
  },
  // In a single counter, an unknown increment could hide a lost or doubled one.
  'quorum map of counters': {
    kind: 'counter',
    cells: rows(40),
    width: 1,
    read: (shop, cell, options) => mapped(shop.polls.read(options), polls => [polls.get(cell) ?? 0]),
    write(shop, [cell = ''], next, options) {
      const call = shop.polls.change((polls, counts) => {
        polls.at(cell).increment()
        next(counts.get(cell) ?? 0)
      }, options)
      return mapped(call, polls => [polls.get(cell) ?? 0])
    },
  },
} as const satisfies Record<string, Subject>
