/** The options of `open`, and their validation. */

import { isReplicaId } from '../clocks/replica-id'
import { type Duration, isDuration } from '../core/base/duration'
import { explained, invariant, show } from '../core/base/error'
import { checkSameBuild } from '../core/base/package-copy'
import type { IncomingChange } from '../protocol/base/change-filter'
import type { NodeSyncOptions, StoreLimits } from '../protocol/state/node-state'
import { quorumMembersMax } from '../quorum/systems/quorums'
import type { Rejection, Rules } from './access/rule-check'
import type { Actions } from './action-types'
import type { Connection, Storage, Transport } from './adapter'
import type { Hello } from './connections/handshake'
import type { Admission, LinksLimits } from './connections/link-options'
import type { Engines, RelayOptions } from './engine-adapter'
import type { StoreObserver } from './observer'
import { type Clock, logWarning, type PageEvents } from './platform'

export type { StoreLimits }

/**
 * Options of `open`. All are optional. `Values` maps field names to their values, for `canApply`.
 *
 * @see docs/store.md
 */
export interface StoreOptions<Values = IncomingChange['value']> {
  /**
   * The unique name of this replica: 1 to 100 characters, without `@` or `#`. Set it for stores listed in `members`.
   *
   * No other replica of the same data may ever use it. Default: a random name, saved in the storage.
   *
   * @see docs/store.md#names
   */
  readonly replica?: string
  /** The name of the shared data. Stores with different names refuse to connect. Default: `'meldkit'`. */
  readonly store?: string
  /**
   * The transports that connect to other stores, such as `[webSocket(url)]`. Default: none.
   *
   * @see docs/transports.md
   */
  readonly peers?: readonly Transport[]
  /**
   * The storage that saves changes, such as `indexedDbStorage(name)`. Default: none, so local data ends with the
   * process.
   *
   * @see docs/storage.md
   */
  readonly storage?: Storage
  /**
   * External databases that store or sync fields, such as PostgreSQL or Redis. Default: none.
   *
   * @see docs/engines.md
   */
  readonly engine?: Engines
  /** Timing and size settings for the stream of `engine.relay`. */
  readonly stream?: RelayOptions
  /**
   * The names of the replicas that vote on strong and quorum data. Receipt levels such as `'majority'` count their
   * disks.
   *
   * It applies only to new data. Change the members later with `store.members`.
   *
   * @see docs/store.md#members
   */
  readonly members?: readonly string[]
  /**
   * A string, such as a token, for the server's `authorize`. Pass a function to renew it for each connection.
   *
   * @see docs/security.md#authenticate-users-with-tokens
   */
  readonly credentials?: string | CredentialsSource
  /**
   * The id of the signed-in user, as `authorize` returns it in `user.id`. The store then syncs only as that user.
   *
   * @see docs/users.md
   */
  readonly user?: string | undefined
  /**
   * Returns the permissions of each connecting peer, such as `{ write: ['notes'] }`.
   *
   * Return `true` for full access, and `false` or a reason to refuse the peer. Default: every peer has full access.
   *
   * @see docs/security.md#permissions
   */
  readonly authorize?: (connection: Connection, hello: Hello) => Admission | Promise<Admission>
  /**
   * Filters changes from other stores, including changes of members. Only `true` allows a change.
   *
   * It runs after the peer's permissions have allowed the change, and must be synchronous.
   *
   * @see docs/security.md#filter-changes
   */
  readonly canApply?: (change: IncomingChange<Values>) => boolean
  /**
   * Content rules from `rulesOf`. A store with `authorize` enforces them on its clients. Other stores check their own
   * changes.
   *
   * @see docs/security.md#content-rules
   */
  readonly rules?: Rules
  /**
   * The maps of which this client holds only the rows that it subscribes to with `rows`. Default: none.
   *
   * @see docs/rows.md#load-some-rows
   */
  readonly onDemand?: readonly string[]
  /**
   * How long the rows of `onDemand` maps stay after their last subscriber, such as `'7d'`. Default: 30 s.
   *
   * @see docs/rows.md#load-some-rows
   */
  readonly keepRows?: Duration
  /**
   * Actions from `actionsOf`, which this store runs for its clients. It must be the only member.
   *
   * @see docs/actions.md
   */
  readonly actions?: Actions
  /** Receives errors from listeners and background work. Default: logs to the console. */
  readonly onError?: (error: unknown) => void
  /**
   * Called when a connection is refused or ended, with the reason. Default: logs each reason to the console once.
   *
   * @see docs/store.md#when-a-connection-is-refused
   */
  readonly onRefused?: (peer: string, reason: string) => void
  /**
   * Called when a server rejects a local change, which is then undone. Default: logs each reason to the console once.
   * It also receives the queued calls that fail.
   *
   * @see docs/pending-changes.md#handle-a-rejected-change
   */
  readonly onRejected?: (rejection: Rejection) => void
  /**
   * Hooks for metrics and traces, such as `telemetry()` from `meldkit/telemetry`.
   *
   * @see docs/telemetry.md
   */
  readonly observer?: StoreObserver
  /** Timing and size settings for syncing. */
  readonly sync?: NodeSyncOptions
  /** Limits and timeouts for connections. */
  readonly connections?: Partial<LinksLimits>
  /** Limits on incoming data, per message and in total. */
  readonly limits?: StoreLimits
  /** Clocks and timers, for tests. Default: the system's. */
  readonly clock?: Clock
  /** A source of random integers from 0 to 2^32 - 1, for tests. Default: the system's unpredictable generator. */
  readonly random?: () => number
  /** A source of page lifecycle events, for tests. Default: the browser's events. */
  readonly page?: PageEvents
}

/**
 * Returns the credentials for a connection. If `refusal` is set, the server refused the last attempt, so fetch a new
 * token.
 *
 * If it fails, the client retries. `onError` receives the error; without `onError`, it is logged as a warning.
 */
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
  user: true,
  authorize: true,
  canApply: true,
  rules: true,
  onDemand: true,
  keepRows: true,
  actions: true,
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

/** Leaves room for the instance suffix in a replica id. */
const nameLengthMax = 100

/** The engines with each capability, for error messages. */
const engineNames = {
  strong: 'etcd, postgres, nats or redis',
  relay: 'postgres, nats or redis',
  cache: 'redis or memcached',
}

/** Throws for invalid names, callbacks and adapters. */
export function checkOptions(options: StoreOptions): void {
  invariant(typeof options === 'object' && options !== null, 'argument', () => {
    return `Store: expected options such as { replica: "till-1" }, got ${show(options)}.`
  })
  // A warning, since programs may pass on options of their own.
  for (const name of Object.keys(options))
    if (!Object.hasOwn(known, name))
      logWarning(
        explained(
          'unknown-option',
          `Store: open has no option ${show(name)} and ignores it. The options are ${Object.keys(known).join(', ')}.`,
          show(name),
        ),
      )
  const { replica, members = [], peers = [], storage, rules, actions, keepRows = 0 } = options
  invariant(isDuration(keepRows), 'duration', () => {
    return `Store: keepRows must be a duration such as "30s", "12h" or "7d", got ${show(keepRows)}.`
  })
  if (replica !== undefined) checkNames([replica])
  if (options.user !== undefined) checkUser(options.user)
  checkNames(members)
  invariant(members.length <= quorumMembersMax, 'argument', () => {
    return `Store: expected at most ${quorumMembersMax} members, got ${members.length}.`
  })
  for (const name of ['authorize', 'canApply', 'onRejected'] as const) {
    const given: unknown = options[name] ?? undefined
    invariant(given === undefined || typeof given === 'function', 'argument', () => {
      return `Store: ${name} must be a function, got ${show(given)}.`
    })
  }
  checkSameBuild('Store: the option rules', rules, typeof rules?.preview === 'function')
  checkSameBuild('Store: the option actions', actions, typeof actions?.serve === 'function')
  invariant(rules === undefined || typeof rules?.preview === 'function', 'argument', () => {
    return `Store: rules must come from rulesOf(schema, { … }), got ${show(rules)}.`
  })
  invariant(actions === undefined || typeof actions?.serve === 'function', 'argument', () => {
    return `Store: actions must come from actionsOf(schema)({ … }), got ${show(actions)}.`
  })
  invariant(Array.isArray(peers) && peers.every(peer => typeof peer?.start === 'function'), 'argument', () => {
    return `Store: peers must be an array of transports, such as [webSocket(url)], got ${show(peers)}.`
  })
  invariant(
    storage === undefined || typeof storage.open === 'function',
    'argument',
    () =>
      'Store: storage must come from meldkit/storage/…, such as indexedDbStorage(name), ' +
      `got ${showUncalled(storage)}.`,
  )
}

export function checkUser(user: unknown): void {
  invariant(typeof user === 'string' && user !== '' && user.length <= 4096, 'argument', () => {
    return `Store: user must be the id of a user, as a string of 1 to 4096 characters, got ${show(user)}.`
  })
}

/** Refuses engines that lack the capability that they are given for. It is loaded with the engines. */
export function checkEngines({ engine = {} }: StoreOptions): void {
  for (const capability of ['strong', 'relay', 'cache'] as const) {
    const given = engine[capability]
    invariant(
      given === undefined || given.capability === capability,
      'argument',
      () =>
        `Engine: engine.${capability} needs a ${capability} engine, got one for ${show(given?.capability)}. ` +
        `Use ${engineNames[capability]}.`,
    )
  }
}

/** Throws for invalid and duplicate names. Quorums would wait forever for such a member. */
export function checkNames(names: readonly string[]): void {
  invariant(Array.isArray(names), 'argument', () => `Store: members must be an array of names, got ${show(names)}.`)
  names.forEach((name, at) => {
    invariant(
      isName(name),
      'replica-id',
      () =>
        `Store: replica and members must be names of 1 to ${nameLengthMax} characters, without "@" and "#", ` +
        `got ${show(name)}.`,
    )
    invariant(
      names.indexOf(name) === at,
      'argument',
      () => `Store: ${show(name)} is listed twice in members. Remove one.`,
    )
  })
}

/** A name must form a valid replica id together with an instance suffix. */
const isName = (name: unknown): boolean =>
  typeof name === 'string' && name.length <= nameLengthMax && isReplicaId(`${name}#1`)

/** Formats a value for the end of an error message. For a function, it suggests calling it. */
export function showUncalled(value: unknown): string {
  return typeof value === 'function' ? `the function ${value.name}. Call it: ${value.name}(…)` : show(value)
}
