/** Connects to a NATS cluster, decides what to retry, and classifies errors. */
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
import { invariant } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import { answers } from './answers'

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

type Ask<T> = (client: NatsClient, ms: number) => Promise<T>

/** The cluster as an engine sees it. */
export interface NatsLink {
  readonly name: string
  /** On how many servers what is made here is kept. */
  readonly replicas: number
  /** Returns the largest payload without its headers. It may shrink once the server is known. */
  readonly bytesMax: () => number
  /**
   * Asks something without an effect, or whose effect does no harm twice, again if there is no answer after
   * `patienceMs`.
   */
  readonly read: <T>(ask: Ask<T>, deadline: EngineDeadline, patienceMs?: number) => Promise<Ok<T> | Failed>
  /**
   * Asks something that has an effect: again only what nobody has heard. `isSingle` says that the stream has one
   * replica.
   */
  readonly write: <T>(ask: Ask<T>, deadline: EngineDeadline, isSingle: boolean) => Promise<EngineOutcome<T>>
  /** Calls `heard` when somebody has told something, which may be lost, and when the connection broke or is back. */
  readonly listen: (subject: string, heard: () => void) => () => void
  readonly tell: (subject: string) => void
  readonly isConnected: () => boolean
  /** How often a connection broke: a server that was away may have come back with less. */
  readonly breaks: () => number
  readonly isClosed: () => boolean
  readonly close: () => Promise<void>
}

/** How long is waited before something is asked again; an election takes longer. */
const pauseMs = 50
/**
 * How long the first answer is awaited, then twice as long each time: while a stream has no leader, nobody answers at
 * all.
 */
const firstMs = 250
/** A connection is given up when so many pings in a row were not answered. */
const [pingMs, pingsMax] = [2000, 2]

/** Leaves room for headers, which count too. The minimum keeps room for content in the parts of a long message. */
const payloadOf = (limit: number): number => Math.max(limit - 1024, 768)

/** Connects when it is first asked, and again for ever. */
export function natsLink(options: NatsOptions): NatsLink {
  // The message shows no argument, because it may hold a password.
  invariant(Array.isArray(options?.servers), 'argument', () => {
    return 'NATS: expected options such as { servers: ["127.0.0.1:4222"] }. The engine opens its own connection.'
  })
  const { servers, name = 'meldkit', replicas = 3, payloadBytesMax = 1024 * 1024, connection } = options
  invariant(/^[^\s.*>/\\]+$/.test(name), 'argument', () => `NATS: name "${name}" must be letters, digits, - and _.`)
  const { within, interrupt, pause, isClosed, close } = answers()
  const listeners = new Set<() => void>()
  let isOpen: (made: NatsConnection) => void
  const opened = new Promise<NatsConnection>(resolve => {
    isOpen = resolve
  })
  let client: Promise<NatsClient> | undefined
  let current: NatsConnection | undefined
  let isConnected = false
  let breaks = 0

  async function open(): Promise<NatsClient> {
    const made = await connect({
      ...{ reconnectTimeWait: 100, reconnectJitter: 100, pingInterval: pingMs, maxPingOut: pingsMax, timeout: 2000 },
      // Else it gives up for ever when it is refused twice, as while a user is changed.
      ignoreAuthErrorAbort: true,
      ...connection,
      ...{ servers: [...servers], reconnect: true, maxReconnectAttempts: -1, noEcho: false },
    })
    if (isClosed()) {
      await made.close()
      throw new Error('The engine was closed.')
    }
    current = made
    isConnected = true
    isOpen(made)
    void follow(made)
    // Each question has its own deadline, see `within`.
    const options = { timeout: 60_000, checkAPI: false }
    return { connection: made, jetstream: jetstream(made, options), manager: await jetstreamManager(made, options) }
  }

  async function follow(made: NatsConnection): Promise<void> {
    for await (const { type } of made.status()) {
      if (type !== 'disconnect' && type !== 'reconnect') continue
      isConnected = type === 'reconnect'
      if (!isConnected) breaks++
      if (!isConnected) interrupt('The connection broke.')
      for (const heard of [...listeners]) heard()
    }
  }

  /** Where there is a connection. */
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
    ask: Ask<T>,
    { deadlineMs }: EngineDeadline,
    startMs: number,
    isOpenAfter: (error: unknown) => boolean,
  ): Promise<EngineOutcome<T>> {
    const endMs = performance.now() + deadlineMs
    const leftMs = () => endMs - performance.now()
    let reason = 'The deadline passed before the request was sent.'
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
        const attempt = () => ask(found, leftMs()).then(answered)
        return ok(
          await within(Math.min(leftMs(), patienceMs), () => Promise.race([answer, attempt().then(() => answer)])),
        )
      } catch (error) {
        const text = `NATS: ${error instanceof Error ? error.message : String(error)}`
        if (isSent && isOpenAfter(error)) return { kind: 'unknown', reason: text }
        // A starting cluster lacks space until more servers have joined, so reads retry for half of their time.
        if (isRefusal(error) || (isFull(error) && (startMs === Infinity || leftMs() < deadlineMs / 2)))
          return failed(text)
        // A timeout does not replace the reason that a server gave.
        if (error instanceof JetStreamApiError || !isServersReason) reason = text
        isServersReason ||= error instanceof JetStreamApiError
      }
      await pause(Math.min(pauseMs, leftMs()))
    }
    return failed(isClosed() ? 'The engine is closed.' : reason)
  }

  return {
    name,
    replicas,
    bytesMax: () => payloadOf(Math.min(payloadBytesMax, current?.info?.max_payload ?? payloadBytesMax)),
    async read(ask, deadline, patienceMs = firstMs) {
      const outcome = await call(ask, deadline, patienceMs, () => false)
      return outcome.kind === 'unknown' ? failed(outcome.reason) : outcome
    },
    // Each replica checks its own space, so another one may have stored what the leader refused.
    write: (ask, deadline, isSingle) =>
      call(ask, deadline, Infinity, error => (isFull(error) ? !isSingle : !isRefusal(error) && !isUnheard(error))),
    listen(subject, heard) {
      if (isClosed()) return () => {}
      listeners.add(heard)
      const subscribed = opened.then(made => made.subscribe(subject, { callback: heard }))
      return () => {
        listeners.delete(heard)
        void subscribed.then(subscription => subscription.unsubscribe()).catch(() => {})
      }
    },
    tell(subject) {
      if (isConnected) void opened.then(made => made.publish(subject)).catch(() => {})
    },
    isConnected: () => isConnected && !isClosed(),
    breaks: () => breaks,
    isClosed,
    async close() {
      if (isClosed()) return
      close()
      // Who still waits for something ends.
      for (const heard of [...listeners]) heard()
      // One that is only being made is closed when it is there.
      await current?.close()
    },
  }
}

/** Returns true if a retry would end the same way: the client did not send it, or the server refused it. */
function isRefusal(error: unknown): boolean {
  if (error instanceof JetStreamApiError)
    return error.status < 500 || /^maximum (bytes|messages).* exceeded|message too? large/.test(error.message)
  return (
    error instanceof Error &&
    (error.name === 'InvalidArgumentError' || /^Permissions Violation for Publish/.test(error.message))
  )
}

/** Returns true if the server (10023) or the account (10002) has no space left. */
const isFull = (error: unknown): boolean => error instanceof JetStreamApiError && [10023, 10002].includes(error.code)

/** Nobody was there to hear it, as while a leader is elected. */
const isUnheard = (error: unknown): boolean => error instanceof Error && error.name === 'JetStreamNotEnabled'

/** Makes one stream, if there is none of its name. */
export interface StreamMaker {
  /** Asks until it is there, and then not again before the connection breaks. */
  readonly ensure: (deadline: EngineDeadline) => Promise<Ok<StreamFound> | Failed>
  /** It is not there any more. */
  readonly forget: () => void
  /** Returns the largest payload that both the server and the stream take. */
  readonly bytesMax: () => number
  /** Appends a message to the stream, after `ensure`. */
  readonly write: <T>(ask: Ask<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
}

export function streamOf(
  { read, write, bytesMax, replicas, breaks }: NatsLink,
  config: Partial<StreamConfig> & { readonly name: string },
): StreamMaker {
  let done: Ok<StreamFound> | undefined
  /** The count of breaks when it was found; undefined if it must be looked up again. */
  let doneAt: number | undefined
  const add = async ({ manager }: NatsClient): Promise<StreamFound> => {
    const find = () =>
      manager.streams.info(config.name).catch(error => {
        if (error instanceof JetStreamApiError && error.status === 404) return undefined
        throw error
      })
    // Of two clients that create a stream at once, one may be told that its subjects are taken.
    const create = () =>
      manager.streams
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
    async write(ask, deadline) {
      const outcome = await write(ask, deadline, done?.value.config.num_replicas === 1)
      // Its `max_msg_size` was lowered.
      if (outcome.kind === 'failed' && /exceeds maximum|too? large/.test(outcome.reason)) doneAt = undefined
      return outcome
    },
  }
}

/** What is left of a time that has begun. */
export function timeLeft({ deadlineMs }: EngineDeadline): () => EngineDeadline {
  const endMs = performance.now() + deadlineMs
  return () => ({ deadlineMs: endMs - performance.now() })
}

/** The last message of a subject, as the server that leads the stream has it. */
export const lastOf = ({ manager }: NatsClient, stream: string, subject: string): Promise<StoredMsg | null> =>
  manager.streams.getMessage(stream, { last_by_subj: subject })

/** The first message from a place on; the type of the client does not know that the leader can be asked for it, too. */
export const nextOf = (
  { manager }: NatsClient,
  stream: string,
  subject: string,
  seq: number,
): Promise<StoredMsg | null> => manager.streams.getMessage(stream, { seq, next_by_subj: subject } as MsgRequest)

/** Headers of a message. */
export function writeHeaders(values: Readonly<Record<string, string>>): MsgHdrs {
  const written = headers()
  for (const [name, value] of Object.entries(values)) written.set(name, value)
  return written
}
