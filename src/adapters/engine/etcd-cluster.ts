/**
 * Chooses a server of an etcd cluster, decides what to retry, classifies errors, and watches keys.
 *
 * The client's own retries are off. They repeat writes that may have been applied, and a repeated compare-and-set
 * mistakes its first attempt for a conflict.
 */

import * as client from 'etcd3'
import { invariant, messageOf } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineEntry, EngineOutcome } from '../../runtime/engine-adapter'
import { absent, asRead, closedReason, countdown, lateReason, pendingRequests, uncertain } from './requests'

/** Connection options of `etcd`. */
export interface EtcdOptions {
  /**
   * The servers, such as `127.0.0.1:2379` or `https://etcd.example:2379`. List them all, so that the engine can fail
   * over.
   */
  readonly hosts: readonly string[]
  /**
   * The login, if authentication is on. With simple and JWT tokens, the engine logs in again when its token is stale.
   */
  readonly auth?: { readonly username: string; readonly password: string }
  /** The bytes of PEM files for https: a private certificate authority, and the client's key and certificate. */
  readonly credentials?: {
    readonly rootCertificate: Buffer
    readonly privateKey?: Buffer
    readonly certChain?: Buffer
  }
}

/** The client of one server. */
export interface EtcdClient {
  readonly kv: client.KVClient
  readonly watchClient: client.WatchClient
}
export type EtcdResponse = client.ITxnResponse

/** Sends a request to one server, which must answer by `options.deadline`. */
type EtcdRequest<T> = (server: EtcdClient, options: { readonly deadline: number }) => Promise<T>

/** A client for the whole cluster. */
export interface EtcdCluster {
  /** Sends a request without side effects, and retries it on other servers if needed. */
  readonly read: <T>(send: EtcdRequest<T>, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Sends a request with side effects. Retries only if it was certainly not applied. */
  readonly write: <T>(send: EtcdRequest<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  /** Returns the server in use. */
  readonly server: () => EtcdClient
  /** Switches to the next server. */
  readonly rotate: () => void
  readonly pause: (ms: number) => Promise<void>
  readonly isClosed: () => boolean
  readonly close: () => Promise<void>
}

/** How often all servers are tried when none can be reached, and the first pause between two rounds. */
const roundsMax = 4
const pauseMs = 20
/** A retry with less time than this could only time out. */
const retryMsMin = 10
/**
 * The shortest and the longest timeout of a login. Several calls may wait for one login, so the deadline of a single
 * call must not decide it alone.
 */
const loginMsMin = 1000
const loginMsMax = 5000

/** The client requires a retry policy. This one never retries. */
type Policy = NonNullable<NonNullable<client.IOptions['faultHandling']>['global']>
const noRetry = { execute: async (run: (context: object) => unknown) => run({}) } as unknown as Policy

/**
 * Returns the client of one server. It logs in by itself: the login of etcd3 has no deadline, keeps a dead connection,
 * and misses some kinds of stale token.
 */
function etcdServer(host: string, { auth, credentials }: EtcdOptions) {
  const driver = new client.Etcd3({
    hosts: [host],
    faultHandling: { global: noRetry, host: () => noRetry },
    // Without a local pool, gRPC would reuse a hung connection when the client reconnects.
    grpcOptions: { 'grpc.max_receive_message_length': -1, 'grpc.use_local_subchannel_pool': 1 },
    ...(credentials && { credentials }),
  })
  const { pool } = driver as unknown as { readonly pool: client.ICallable<unknown> }
  let login: Promise<void> | undefined
  let token: string | undefined
  let isLoggedIn = false
  const calls: client.ICallable<unknown> = {
    callOptionsFactory: undefined,
    markFailed: (resource, error) => pool.markFailed(resource, error),
    withConnection: (service, use) =>
      pool.withConnection(service, connection => {
        if (token !== undefined) connection.metadata.set('token', token)
        return use(connection)
      }),
    // Not the pool's own `exec`, which would repeat a call with the same invalid token.
    exec: (service, method, request, options) =>
      calls.withConnection(service, ({ client: stub, metadata }) => {
        const used = token
        return new Promise((resolve, reject) =>
          Reflect.get(stub, method).call(stub, request, metadata, options, (error: Error | null, answer: never) => {
            if (!error) return resolve(answer)
            if (staleToken.test(error.message) && token === used && isLoggedIn) [login, isLoggedIn] = [undefined, false]
            reject(client.castGrpcError(error))
          }),
        )
      }),
  }
  return {
    kv: new client.KVClient(calls),
    watchClient: new client.WatchClient(calls),
    async logIn(ms: number): Promise<void> {
      if (auth === undefined) return
      const deadline = Date.now() + Math.min(Math.max(ms, loginMsMin), loginMsMax)
      login ??= driver.auth
        .authenticate({ name: auth.username, password: auth.password }, { deadline })
        .catch(error => {
          if (reasonOf(error).includes('authentication is not enabled')) return undefined
          login = undefined
          throw error
        })
        .then(answer => {
          token = answer?.token
          isLoggedIn = true
        })
      await login
    },
    close: () => driver.close(),
  }
}

/** Connects on the first request. */
export function etcdCluster(options: EtcdOptions): EtcdCluster {
  const { hosts, auth } = options
  invariant(hosts.length > 0, 'argument', () => 'etcd: hosts is empty. List at least one server.')
  // The client would treat the password as part of the host name, and show it in its errors.
  invariant(!hosts.some(host => host.includes('@')), 'argument', () => {
    return 'etcd: hosts cannot contain a user and a password. Pass them as auth: { username, password }.'
  })
  const servers = hosts.map(host => etcdServer(host, options))
  const { within, pause, isClosed, close } = pendingRequests(() => {
    for (const each of servers) each.close()
  })
  let current = 0
  const server = () => servers[current % servers.length] as (typeof servers)[number]

  async function call<T>(
    send: EtcdRequest<T>,
    { deadlineMs }: EngineDeadline,
    isRead: boolean,
  ): Promise<EngineOutcome<T>> {
    const leftMs = countdown(deadlineMs)
    // Logins and reads get half of the remaining time, so that a hung server leaves time to try another.
    const shareMs = () => (servers.length > 1 ? Math.max(leftMs() / 2, Math.min(leftMs(), 50)) : leftMs())
    let reason = lateReason
    for (let tried = 1; ; tried++) {
      if (isClosed()) return failed(closedReason)
      if (leftMs() <= (tried > 1 ? retryMsMin : 0) || tried > roundsMax * servers.length) return failed(reason)
      const now = current
      const chosen = server()
      let isSent = false
      try {
        if (auth) await within(shareMs(), () => chosen.logIn(shareMs()))
        const ms = isRead ? shareMs() : leftMs()
        isSent = true
        return ok(await within(ms, () => send(chosen, { deadline: Date.now() + ms })))
      } catch (error) {
        const text = reasonOf(error)
        // A timeout does not replace the reason that a server gave.
        if (text.includes('etcdserver:') || !reason.includes('etcdserver:')) reason = text
        if (auth && staleToken.test(text)) continue
        if (isRefusal(error) || (isRead && isFull(text))) return failed(text)
        if (current === now) current++
        if (isSent && !isRead && !isUnsent(error)) return uncertain(text)
      }
      const round = Math.floor(tried / servers.length)
      if (tried % servers.length === 0) await pause(Math.min(pauseMs * 2 ** round, leftMs()))
    }
  }

  return {
    read: (send, deadline) => call(send, deadline, true).then(asRead),
    write: (send, deadline) => call(send, deadline, false),
    server,
    rotate: () => void current++,
    pause,
    isClosed,
    close,
  }
}

/** etcd checks the token before it applies anything. A JWT becomes stale with each change to users or roles. */
const staleToken = /invalid auth token|revision (of auth store|in header) is old|user name is empty/

/** Returns true if the quota is used up. A write with this error may still have been applied. */
export const isFull = (reason: string): boolean => reason.includes('database space exceeded')

/** Returns true if etcd or the client rejected the request, and a retry would fail too. */
function isRefusal(error: unknown): boolean {
  return [
    client.GRPCInvalidArgumentError,
    client.GRPCUnauthenticatedError,
    client.GRPCNotImplementedError,
    client.EtcdPermissionDeniedError,
    client.EtcdAuthenticationFailedError,
    client.EtcdInvalidAuthTokenError,
  ].some(kind => error instanceof kind)
}

/** Returns true if the request was never sent, or was rejected unread. Only the error's text shows this. */
function isUnsent(error: unknown): boolean {
  const texts = [
    'No connection established',
    'call started',
    'Name resolution failed',
    'received message larger than max',
    'etcdserver: too many requests',
    'not supported for learner',
  ]
  return error instanceof client.ClientClosedError || texts.some(text => reasonOf(error).includes(text))
}

const reasonOf = (error: unknown): string => `etcd: ${messageOf(error)}`

// Watches keys in etcd without missing their latest change.
//
// Every few seconds, and whenever the event stream breaks, a linearizable read fetches the keys. The stream continues
// from the revision of that read. A stream alone is not enough: its server may be partitioned, its events may be
// compacted, and a silent connection may be dead.

/** The keys at one revision of the cluster. */
export interface EtcdState {
  readonly revision: number
  readonly entries: readonly EngineEntry[]
}

/** Reads the keys. Resolves to undefined if that fails. */
export type ReadState = () => Promise<EtcdState | undefined>

/** The interval between reads while the stream is open, and the delay after a failure. */
const refreshMs = 5000
const failureMs = 50

/** Calls `changed` with each new entry. Resolves after the first attempt to subscribe, even if that failed. */
export async function watchEtcd(
  cluster: EtcdCluster,
  keys: readonly string[],
  read: ReadState,
  changed: (entry: EngineEntry) => void,
): Promise<() => void> {
  /** For each key: the cluster revision up to which it is known, and its last reported revision. */
  const known = new Map<string, { readonly upTo: number; readonly revision: string }>()
  /** The revision of the last read. */
  let seen = 0
  let isOver = false
  let wake = () => {}
  /** Cancels the last event stream. */
  let cancel = () => {}
  /** Identifies the open event stream; undefined while there is none. */
  let open: object | undefined
  const isActive = () => !isOver && !cluster.isClosed()

  /** Reports an entry and returns true, unless it is already known. */
  function report(entry: EngineEntry, upTo: number): boolean {
    const before = known.get(entry.key)
    if (!isActive() || (before && upTo <= before.upTo)) return false
    known.set(entry.key, { upTo, revision: entry.revision })
    if (before?.revision === entry.revision) return false
    changed(entry)
    return true
  }

  /** Subscribes to the events of the keys, starting at the revision `from`. */
  async function subscribe(from: number): Promise<void> {
    const stream = await cluster.server().watchClient.watch()
    const end = () => {
      if (open !== stream) return
      open = undefined
      wake()
    }
    cancel = () => {
      open = undefined
      stream.cancel()
    }
    stream.on('error', end)
    stream.on('end', end)
    stream.on('data', ({ canceled, events }) => {
      // The server has compacted that revision, or is shutting down.
      if (canceled) end()
      if (open !== stream) return
      for (const { type, kv } of events)
        report(entryOf(kv.key.toString(), type === 'Put' ? kv : undefined), Number(kv.mod_revision))
    })
    for (const key of keys) stream.write({ create_request: { key: Buffer.from(key), start_revision: from } })
    open = stream
  }

  async function refresh(): Promise<void> {
    const state = await read()
    if (!isActive()) return
    if (state === undefined) return cancel()
    // After a restore from a backup, revisions go backwards.
    if (state.revision < seen) for (const [key, { revision }] of known) known.set(key, { upTo: 0, revision })
    seen = state.revision
    const isBehind = state.entries.map(entry => report(entry, state.revision)).includes(true)
    if (open && !isBehind) return
    // An open stream that lags is replaced too, since another server may be faster.
    if (open) cluster.rotate()
    cancel()
    // After a failure no stream is open, so the loop retries.
    await subscribe(state.revision + 1).catch(() => {})
  }

  async function keepWatching(): Promise<void> {
    while (isActive()) {
      await new Promise<void>(resolve => {
        wake = resolve
        void cluster.pause(open ? refreshMs : failureMs).then(resolve)
      })
      // Avoids a busy loop when streams break immediately.
      if (!open) await cluster.pause(failureMs)
      await refresh()
    }
    cancel()
  }

  const before = await read()
  for (const { key, revision } of before?.entries ?? []) known.set(key, { upTo: before?.revision ?? 0, revision })
  await refresh()
  void keepWatching()
  return () => {
    isOver = true
    cancel()
    wake()
  }
}

/** Converts etcd's record of a key, which is undefined if the key does not exist. */
export function entryOf(key: string, found: { value: Buffer; mod_revision: string } | undefined): EngineEntry {
  return { key, value: found && new Uint8Array(found.value), revision: found?.mod_revision ?? absent }
}
