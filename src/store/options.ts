/**
 * What a store is opened with besides its schema.
 */
import { invariant, show } from '../core/base/error'
import { isReplicaId } from '../core/clock/replica-id'
import type { RelayOptions } from '../guarantees/eventual/engine-timing'
import type { IncomingChange } from '../node/change-filter'
import type { NodeSyncOptions, StoreLimits } from '../node/node-state'
import { majorities } from '../quorum/counts'
import type { Connection, Storage, Transport } from './adapter'
import type { Hello } from './connections/hello'
import type { LinksLimits } from './connections/link-limits'
import type { Admission } from './connections/links'
import type { Engines } from './engine-adapter'
import type { StoreObserver } from './observer'
import type { PageEvents } from './page-events'
import { type Clock, logWarning } from './platform'
import type { Rejection, Rules } from './rule-check'

export type { StoreLimits }

/** How a store is opened. Everything may be left out. `Values` is what its fields show, by name. */
export interface StoreOptions<Values = IncomingChange['value']> {
  /**
   * The name of this store, which no other store of the same data has, now or later: 1 to 100 characters, without `@` and `#`. If left
   * out, a random one, which the storage keeps. Give one to stores that are named as members.
   */
  readonly replica?: string
  /** Which data this is: stores of different names do not talk to each other. `meldkit` if left out. */
  readonly store?: string
  /** The ways to others. */
  readonly peers?: readonly Transport[]
  /** Where changes are kept. Without one they are kept in memory, and end with the process. */
  readonly storage?: Storage
  /** Systems that exist, each for the data whose guarantee it keeps. */
  readonly engine?: Engines
  /** Times and sizes of the stream in an engine. */
  readonly stream?: RelayOptions
  /** Who agrees on strong data, and whose disks receipts count, when the data are new. Later, members are changed by `members`. */
  readonly members?: readonly string[]
  /** Sent to servers for their `authorize`. A function is called for each connection, so that a token can be renewed. */
  readonly credentials?: string | CredentialsSource
  /**
   * Decides about each peer that connects: `true` allows everything, an object such as `{ write: ['notes'] }` only that, `false` or a text
   * that says why not refuses the peer. Without it everybody may do everything.
   */
  readonly authorize?: (connection: Connection, hello: Hello) => Admission | Promise<Admission>
  /**
   * Returns `true` to allow a change of another store, of whatever guarantee, or of the members. Called after the peer's permissions have
   * allowed it.
   */
  readonly canApply?: (change: IncomingChange<Values>) => boolean
  /** Rules about content, from `rulesOf`. A store with `authorize` enforces them on its clients; any other previews them on its own changes. */
  readonly rules?: Rules
  /** Is called with what listeners throw, and with errors that no caller can get. The console if left out. */
  readonly onError?: (error: unknown) => void
  /** Is told whose connection was refused or ended, and why. If left out, each reason is logged to the console once. */
  readonly onRefused?: (peer: string, reason: string) => void
  /** Is called when a server has rejected a change that was made here, which is undone. If left out, each reason is logged to the console once. */
  readonly onRejected?: (rejection: Rejection) => void
  /** Is told what this store does, for metrics and traces: `telemetry()` of `meldkit/telemetry`, or your own. */
  readonly observer?: StoreObserver
  /** Times and sizes of synchronization. */
  readonly sync?: NodeSyncOptions
  /** Bounds of connections. */
  readonly connections?: Partial<LinksLimits>
  /** What the store takes in: in one message, and in all. */
  readonly limits?: StoreLimits
  /** For tests: the clocks and timers; those of the machine if left out. */
  readonly clock?: Clock
  /** For tests: whole numbers from 0 to 2^32 - 1; those of the machine, which nobody can foretell, if left out. */
  readonly random?: () => number
  /** For tests: what happens to the page that the store is open in; the browser's events if left out. */
  readonly page?: PageEvents
}

/** Returns the credentials for a connection. `refusal` is set if the server refused the last attempt: fetch a new token then. */
export type CredentialsSource = (last: { readonly refusal: string | undefined }) => string | Promise<string>

/** All options, to find misspelt ones. */
const known: { readonly [Name in keyof Required<StoreOptions>]: true } = {
  replica: true,
  store: true,
  peers: true,
  storage: true,
  engine: true,
  stream: true,
  members: true,
  credentials: true,
  authorize: true,
  canApply: true,
  rules: true,
  onError: true,
  onRefused: true,
  onRejected: true,
  observer: true,
  sync: true,
  connections: true,
  limits: true,
  clock: true,
  random: true,
  page: true,
}

/** Leaves room for what a life adds to it. */
const nameLengthMax = 100

/** What keeps what: which engines can, for the message of who has taken another. */
const engineNames = {
  strong: 'etcd, postgres, nats or redis',
  relay: 'postgres, nats or redis',
  cache: 'redis or memcached',
}

/** Refuses names that a node cannot have, what is no adapter, and engines for what they cannot do. */
export function checkOptions(options: StoreOptions): void {
  invariant(typeof options === 'object' && options !== null, 'argument', () => {
    return `Store: expected options such as { replica: "till-1" }, got ${show(options)}.`
  })
  // A warning, since programs may pass on options of their own.
  for (const name of Object.keys(options))
    if (!Object.hasOwn(known, name))
      logWarning(
        `Store: open has no option ${show(name)} and ignores it. The options are ${Object.keys(known).join(', ')}.`,
      )
  const { replica, members = [], peers = [], storage, engine = {}, rules } = options
  if (replica !== undefined) checkNames([replica])
  checkNames(members)
  // Throws when they are too many to agree.
  if (members.length > 0) majorities(members)
  for (const name of ['authorize', 'canApply', 'onRejected'] as const) {
    const given: unknown = options[name] ?? undefined
    invariant(given === undefined || typeof given === 'function', 'argument', () => {
      return `Store: ${name} is a function, got ${show(given)}.`
    })
  }
  invariant(rules === undefined || typeof rules?.preview === 'function', 'argument', () => {
    return `Store: rules is what rulesOf(schema, { … }) returns, got ${show(rules)}.`
  })
  invariant(Array.isArray(peers) && peers.every(peer => typeof peer?.start === 'function'), 'argument', () => {
    return `Store: peers is a list of transports, such as [webSocket(url)], got ${show(peers)}.`
  })
  invariant(storage === undefined || typeof storage.open === 'function', 'argument', () => {
    return `Store: storage is what indexedDbStorage(name) or another function of meldkit/storage/… gives, got ${showUncalled(storage)}.`
  })
  for (const capability of ['strong', 'relay', 'cache'] as const) {
    const given = engine[capability]
    invariant(given === undefined || given.capability === capability, 'argument', () => {
      return `Engine: ${capability} data need an engine made for them, got one for ${show(given?.capability)}. Take ${engineNames[capability]}.`
    })
  }
}

/** Refuses what no store can be called, and names that stand twice: as a member it would be waited for in vain. */
export function checkNames(names: readonly string[]): void {
  invariant(Array.isArray(names), 'argument', () => `Store: members is a list of names, got ${show(names)}.`)
  names.forEach((name, at) => {
    invariant(isName(name), 'replica-id', () => {
      return `Store: replica and members are names of 1 to ${nameLengthMax} characters, without "@" and "#", got ${show(name)}.`
    })
    invariant(names.indexOf(name) === at, 'argument', () => `Store: ${show(name)} stands twice among the members.`)
  })
}

/** Whether a life can be added to it. */
const isName = (name: unknown): boolean =>
  typeof name === 'string' && name.length <= nameLengthMax && isReplicaId(`${name}#1`)

/** The text of a value for a message, which ends with it; of a function its name, not its code. */
export function showUncalled(value: unknown): string {
  return typeof value === 'function' ? `the function ${value.name}. Call it: ${value.name}(…)` : show(value)
}
