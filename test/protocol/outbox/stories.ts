// Shared setup for the outbox tests: a simulated world per test, a server with permissions, and helpers for waiting.

import {
  addWinsSet,
  boundedCounter,
  causal,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  pnCounter,
  resettableCounter,
  text,
} from 'meldkit'
import type { Receipt, Store } from 'meldkit/store'
import { expect } from 'vitest'
import type { Address } from '../../support/world/network'
import { inWorld, type OpenOptions, type World } from '../../support/world/world'

/** The mutators of any field or transaction. */
// biome-ignore lint/suspicious/noExplicitAny: one story runs on many types
export type AnyEdit = any

export interface Story extends World {
  /** The address of the server. */
  readonly at: Address
  /** Opens the only member at that address. By default it has a new disk, and its clients may write everything. */
  readonly serve: <const S>(schema: S, options?: OpenOptions) => Promise<Store<S>>
  /** Waits up to ten virtual seconds for a level, and resolves to the kind of the outcome. */
  readonly reached: (receipt: Receipt, level?: Parameters<Receipt['reached']>[0]) => Promise<string>
}

/** Both kinds of transport, for `describe.each`. */
export const transports = [
  ['with roles', true],
  ['without roles', false],
] as const

const schemaOf = (guarantee: typeof eventual) => ({
  tags: guarantee(addWinsSet<string>()),
  total: guarantee(pnCounter()),
  score: guarantee(resettableCounter()),
  seats: guarantee(boundedCounter()),
  title: guarantee(lwwRegister('')),
  cells: guarantee(lwwMap<number>()),
  note: guarantee(text()),
  steps: guarantee(list<string>()),
})

/**
 * Both guarantees with both kinds of transport, for `describe.each`. The causal schema has the type of the eventual
 * one.
 */
export const variants = transports.flatMap(([name, hasRoles]) => [
  [`eventual fields, ${name}`, 'eventual', schemaOf(eventual), hasRoles] as const,
  [`causal fields, ${name}`, 'causal' as 'eventual', schemaOf(causal as never), hasRoles] as const,
])

/** Wraps the body of a test. Afterwards it checks that `onError` received nothing. */
export const story =
  <Args extends unknown[]>(hasRoles: boolean, body: (story: Story, ...args: Args) => Promise<void>) =>
  (...args: Args): Promise<void> =>
    inWorld({ hasRoles }, async world => {
      const at = world.address()
      const server = { replica: 'server', members: ['server'], peers: [at], authorize: () => ({ write: true }) }
      await body(
        {
          ...world,
          at,
          serve: (schema, options) => world.open(schema, { ...server, disk: world.disk(), ...options }),
          reached: async (receipt, level = 'accepted') =>
            (await world.wait(receipt.reached(level, { deadline: '10s' }))).kind,
        },
        ...args,
      )
      expect(world.errors).toEqual([])
    })
