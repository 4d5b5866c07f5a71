/** Connects to a NATS cluster, decides what to retry, classifies errors, and creates streams on demand. */

import {
  JetStreamApiError,
  type JetStreamClient,
  type JetStreamManager,
  jetstream,
  jetstreamManager,
  type MsgRequest,
  type StoredMsg,
  type StreamConfig,
  type StreamInfo,
} from '@nats-io/jetstream'
import { type ConnectionOptions, connect, headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node'
import { invariant, messageOf } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import { isError } from '../../core/base/realms'
import type { EngineDeadline, EngineOutcome } from '../../runtime/engine-adapter'
import {
  asRead,
  brokenReason,
  callAll,
  closedReason,
  countdown,
  interruptedReason,
  lateReason,
  pendingRequests,
  uncertain,
} from './requests'

/** Options of `natsRelay` and `natsStrong`. */
export interface NatsOptions {
  /** The servers, such as `127.0.0.1:4222` or `tls://nats.example:4222`. List them all. */
  readonly servers: readonly string[]
  /** The prefix of the engine's stream names: letters, digits, `-` and `_`. Default: `meldkit`. */
  readonly name?: string
  /**
   * The number of servers that keep each message and value. Default: 3, which survives the loss of one.
   *
   * A single server needs 1. The option applies only when a stream is created.
   */
  readonly replicas?: number
  /**
   * The size of the largest message to send, in bytes. Default: 1 MiB.
   *
   * The engine respects a smaller `max_payload` of the server or `max_msg_size` of a stream. Keep both at 64 KiB or
   * more.
   */
  readonly payloadBytesMax?: number
  /**
   * Further options of the NATS client, such as a user, a token, TLS or an authenticator.
   *
   * The engine sets `reconnect`, `maxReconnectAttempts` and `noEcho` itself.
   */
  readonly connection?: ConnectionOptions
}

/** The clients that the engine sends its requests through. */
export interface NatsClient {
  readonly connection: NatsConnection
  readonly jetstream: JetStreamClient
  readonly manager: JetStreamManager
}

export type StoredMessage = StoredMsg
export type StreamFound = StreamInfo

type NatsRequest<T> = (client: NatsClient, ms: number) => Promise<T>

/** A connection to the cluster. */
export interface NatsLink {
  readonly name: string
  /** The replica count for new streams. */
  readonly replicas: number
  /** Returns the largest payload without its headers. It may shrink once the server is known. */
  readonly bytesMax: () => number
  /** Sends an idempotent request, and retries if there is no response after `patienceMs`. */
  readonly read: <T>(send: NatsRequest<T>, deadline: EngineDeadline, patienceMs?: number) => Promise<Ok<T> | Failed>
  /**
   * Sends a request with side effects. Retries only if no server received it. `isSingle` means that the stream has one
   * replica.
   */
  readonly write: <T>(send: NatsRequest<T>, deadline: EngineDeadline, isSingle: boolean) => Promise<EngineOutcome<T>>
  /** Calls the listener on each notification, disconnect and reconnect. Notifications can be lost. */
  readonly listen: (subject: string, listener: () => void) => () => void
  readonly notify: (subject: string) => void
  readonly isConnected: () => boolean
  /** Counts the disconnects. After each, the server may have restarted and lost data. */
  readonly breaks: () => number
  readonly isClosed: () => boolean
  readonly close: () => Promise<void>
}

/** The delay before a retry. A leader election takes longer. */
const pauseMs = 50
/** The timeout of the first attempt. It doubles with each retry, since a stream without a leader does not respond. */
const firstMs = 250
/** A connection is closed after `pingsMax` unanswered pings in a row. */
const pingMs = 2000
const pingsMax = 2

/** Leaves room for headers, which count too. The minimum keeps room for content in the parts of a long message. */
const payloadOf = (limit: number): number => Math.max(limit - 1024, 768)

/** Connects on the first request, and reconnects without limit. */
export function natsLink(options: NatsOptions): NatsLink {
  // The message shows no argument, because it may hold a password.
  invariant(Array.isArray(options?.servers), 'argument', () => {
    return 'NATS: expected options such as { servers: ["127.0.0.1:4222"] }. The engine opens its own connection.'
  })
  const { servers, name = 'meldkit', replicas = 3, payloadBytesMax = 1024 * 1024, connection } = options
  invariant(/^[^\s.*>/\\]+$/.test(name), 'argument', () => `NATS: name "${name}" must be letters, digits, - and _.`)
  const { within, interrupt, pause, isClosed, close } = pendingRequests(() => {
    // Wakes the watchers, so that they notice the close and stop.
    callAll(listeners)
    // `open` closes a connection that is still being established.
    return current?.close()
  })
  const listeners = new Set<() => void>()
  let resolveOpened: (made: NatsConnection) => void
  const opened = new Promise<NatsConnection>(resolve => {
    resolveOpened = resolve
  })
  let client: Promise<NatsClient> | undefined
  let current: NatsConnection | undefined
  let isConnected = false
  let breaks = 0

  async function open(): Promise<NatsClient> {
    const made = await connect({
      reconnectTimeWait: 100,
      reconnectJitter: 100,
      pingInterval: pingMs,
      maxPingOut: pingsMax,
      timeout: 2000,
      // Otherwise the client stops reconnecting after two authentication errors, as while a user is being changed.
      ignoreAuthErrorAbort: true,
      ...connection,
      servers: [...servers],
      reconnect: true,
      maxReconnectAttempts: -1,
      noEcho: false,
    })
    if (isClosed()) {
      await made.close()
      throw new Error(interruptedReason)
    }
    current = made
    isConnected = true
    resolveOpened(made)
    void follow(made)
    // `within` gives each request its own deadline.
    const options = { timeout: 60_000, checkAPI: false }
    return { connection: made, jetstream: jetstream(made, options), manager: await jetstreamManager(made, options) }
  }

  async function follow(made: NatsConnection): Promise<void> {
    for await (const { type } of made.status()) {
      if (type !== 'disconnect' && type !== 'reconnect') continue
      isConnected = type === 'reconnect'
      if (!isConnected) {
        breaks++
        interrupt(brokenReason)
      }
      callAll(listeners)
    }
  }

  /** Resolves to the client, or rejects while it is disconnected. */
  async function connected(ms: number): Promise<NatsClient> {
    client ??= open().catch(error => {
      client = undefined
      throw error
    })
    const found = await within(ms, () => client as Promise<NatsClient>)
    if (!isConnected) throw new Error('There is no connection.')
    return found
  }

  async function call<T>(
    send: NatsRequest<T>,
    { deadlineMs }: EngineDeadline,
    startMs: number,
    mayBeApplied: (error: unknown) => boolean,
  ): Promise<EngineOutcome<T>> {
    const leftMs = countdown(deadlineMs)
    let reason = lateReason
    let isServersReason = false
    // A late answer still counts: on a slow connection each retry waits behind it.
    let answered: (answer: T) => void
    const answer = new Promise<T>(resolve => {
      answered = resolve
    })
    for (let patienceMs = startMs; !isClosed() && leftMs() > 0; patienceMs *= 2) {
      let isSent = false
      try {
        const found = await connected(leftMs())
        isSent = true
        const attempt = () => send(found, leftMs()).then(answered)
        return ok(
          await within(Math.min(leftMs(), patienceMs), () => Promise.race([answer, attempt().then(() => answer)])),
        )
      } catch (error) {
        const text = `NATS: ${messageOf(error)}`
        if (isSent && mayBeApplied(error)) return uncertain(text)
        // A starting cluster lacks space until more servers have joined, so reads retry for half of their time.
        if (isRefusal(error) || (isFull(error) && (startMs === Infinity || leftMs() < deadlineMs / 2)))
          return failed(text)
        // A timeout does not replace the reason that a server gave.
        if (error instanceof JetStreamApiError || !isServersReason) reason = text
        isServersReason ||= error instanceof JetStreamApiError
      }
      await pause(Math.min(pauseMs, leftMs()))
    }
    return failed(isClosed() ? closedReason : reason)
  }

  return {
    name,
    replicas,
    bytesMax: () => payloadOf(Math.min(payloadBytesMax, current?.info?.max_payload ?? payloadBytesMax)),
    read: (send, deadline, patienceMs = firstMs) => call(send, deadline, patienceMs, () => false).then(asRead),
    // Each replica checks its own space, so another one may have stored what the leader refused.
    write: (send, deadline, isSingle) =>
      call(send, deadline, Infinity, error =>
        isFull(error) ? !isSingle : !isRefusal(error) && !hasNoResponder(error),
      ),
    listen(subject, listener) {
      if (isClosed()) return () => {}
      listeners.add(listener)
      const subscribed = opened.then(made => made.subscribe(subject, { callback: listener }))
      return () => {
        listeners.delete(listener)
        void subscribed.then(subscription => subscription.unsubscribe()).catch(() => {})
      }
    },
    notify(subject) {
      if (isConnected) void opened.then(made => made.publish(subject)).catch(() => {})
    },
    isConnected: () => isConnected && !isClosed(),
    breaks: () => breaks,
    isClosed,
    close,
  }
}

/** Returns true if a retry would fail too: the client did not send the request, or the server refused it. */
function isRefusal(error: unknown): boolean {
  if (error instanceof JetStreamApiError)
    return error.status < 500 || /^maximum (bytes|messages).* exceeded|message too? large/.test(error.message)
  return (
    isError(error) &&
    (error.name === 'InvalidArgumentError' || /^Permissions Violation for Publish/.test(error.message))
  )
}

/** Returns true if the server (10023) or the account (10002) has no space left. */
const isFull = (error: unknown): boolean => error instanceof JetStreamApiError && [10023, 10002].includes(error.code)

/** Returns true if the request had no responder, as during a leader election. */
const hasNoResponder = (error: unknown): boolean => isError(error) && error.name === 'JetStreamNotEnabled'

/** A stream that is created on demand. */
export interface LazyStream {
  /** Finds or creates the stream. The result is cached until the connection breaks. */
  readonly ensure: (deadline: EngineDeadline) => Promise<Ok<StreamFound> | Failed>
  /** Makes the next `ensure` look the stream up again. */
  readonly forget: () => void
  /** Returns the largest payload that both the server and the stream take. */
  readonly bytesMax: () => number
  /** Appends a message to the stream, after `ensure`. */
  readonly write: <T>(send: NatsRequest<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
}

export function streamOf(
  { read, write, bytesMax, replicas, breaks }: NatsLink,
  config: Partial<StreamConfig> & { readonly name: string },
): LazyStream {
  let done: Ok<StreamFound> | undefined
  /** The number of disconnects when the stream was found; undefined if it must be looked up again. */
  let doneAt: number | undefined
  const add = async (client: NatsClient): Promise<StreamFound> => {
    const find = () => unlessMissing(streamInfo(client, config.name))
    // If two clients create a stream at once, one may get the error that its subjects are taken.
    const create = () =>
      client.manager.streams
        .add({ ...config, num_replicas: replicas })
        .catch(async error => (await find()) ?? Promise.reject(error))
    return (await find()) ?? create()
  }
  return {
    async ensure(deadline) {
      if (done !== undefined && doneAt === breaks()) return done
      const before = breaks()
      const outcome = await read(add, deadline)
      if (outcome.kind === 'ok') [done, doneAt] = [outcome, before]
      return outcome
    },
    forget() {
      doneAt = undefined
    },
    bytesMax() {
      const limit = done?.value.config.max_msg_size ?? 0
      return limit > 0 ? Math.min(bytesMax(), payloadOf(limit)) : bytesMax()
    },
    async write(send, deadline) {
      const outcome = await write(send, deadline, done?.value.config.num_replicas === 1)
      // The stream's `max_msg_size` was lowered.
      if (outcome.kind === 'failed' && /exceeds maximum|too? large/.test(outcome.reason)) doneAt = undefined
      return outcome
    },
  }
}

export const streamInfo = (client: NatsClient, stream: string): Promise<StreamFound> =>
  client.manager.streams.info(stream)

/** Resolves to undefined if the stream of a request does not exist. */
export const unlessMissing = <T>(request: Promise<T>): Promise<T | undefined> =>
  request.catch(error => {
    if (error.status === 404) return undefined
    throw error
  })

/** Fetches a message from the stream's leader. The leader supports `next_by_subj`, but the client's types omit it. */
export const fetchMessage = (
  client: NatsClient,
  stream: string,
  query: MsgRequest | { seq: number; next_by_subj: string },
): Promise<StoredMsg | null> => client.manager.streams.getMessage(stream, query)

/** Removes the messages before `seq`, optionally only those of some subjects. */
export const purge = (client: NatsClient, stream: string, range: { seq: number; filter?: string }): Promise<unknown> =>
  client.manager.streams.purge(stream, range)

/** Resolves to false if the servers report within `ms` that nobody subscribes to a subject. */
export const hasSubscriber = ({ connection }: NatsClient, subject: string, ms: number): Promise<boolean> =>
  connection.request(subject, undefined, { timeout: ms }).then(
    () => true,
    error => {
      if (error.isNoResponders?.()) return false
      if (error.name === 'TimeoutError') return true
      throw error
    },
  )

/** Encodes any name as one token of a subject. */
export const subjectToken = (name: string): string => Buffer.from(name).toString('base64url')

export function writeHeaders(values: Readonly<Record<string, string>>): MsgHdrs {
  const written = headers()
  for (const [name, value] of Object.entries(values)) written.set(name, value)
  return written
}
