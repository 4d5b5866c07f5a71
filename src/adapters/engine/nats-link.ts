/**
 * The connection to a NATS cluster: when it is made, what is asked again, and what an error means.
 */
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
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import { answers } from './answers'

/** How to reach a cluster, and what to make there. */
export interface NatsOptions {
  /** Its servers, as `127.0.0.1:4222` or `tls://nats.example:4222`. */
  readonly servers: readonly string[]
  /** What the names of its streams begin with: letters, digits, `-` and `_`. Default `meldkit`. */
  readonly name?: string
  /**
   * On how many servers each message and value is kept: 3 survive the loss of one. Counts when a stream is made, which is left as it is
   * afterwards. Default 3; a server that is alone takes 1 only.
   */
  readonly replicas?: number
  /** `max_payload` of the servers, if it is another than the 1 MiB that NATS has by default. */
  readonly payloadBytesMax?: number
  /** What else the client takes: user, token, TLS, authenticator. */
  readonly connection?: ConnectionOptions
}

/** What is asked. */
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
  /** The largest payload without its headers. */
  readonly bytesMax: number
  /** Asks something without an effect, or whose effect does no harm twice, again if need be. */
  readonly read: <T>(ask: Ask<T>, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Asks something that has an effect: again only what nobody has heard. */
  readonly write: <T>(ask: Ask<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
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
/** How long the first answer is awaited, then twice as long each time: while a stream has no leader, nobody answers at all. */
const firstMs = 250
/** A connection is given up when so many pings in a row were not answered. */
const [pingMs, pingsMax] = [2000, 2]

/** Connects when it is first asked, and again for ever. */
export function natsLink(options: NatsOptions): NatsLink {
  const { servers, name = 'meldkit', replicas = 3, payloadBytesMax = 1024 * 1024, connection } = options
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
      ...{ servers: [...servers], maxReconnectAttempts: -1 },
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

  async function call<T>(ask: Ask<T>, { deadlineMs }: EngineDeadline, isRead: boolean): Promise<EngineOutcome<T>> {
    const endMs = performance.now() + deadlineMs
    const leftMs = () => endMs - performance.now()
    let reason = 'The time was over before anything was sent.'
    for (let patienceMs = firstMs; !isClosed() && leftMs() > 0; patienceMs *= 2) {
      let isSent = false
      try {
        const found = await connected(leftMs())
        isSent = true
        const ms = isRead ? Math.min(leftMs(), patienceMs) : leftMs()
        return ok(await within(ms, () => ask(found, ms)))
      } catch (error) {
        reason = `NATS: ${error instanceof Error ? error.message : String(error)}`
        if (isRefusal(error)) return failed(reason)
        if (isSent && !isRead && !isUnheard(error)) return { kind: 'unknown', reason }
      }
      await pause(Math.min(pauseMs, leftMs()))
    }
    return failed(isClosed() ? 'The engine is closed.' : reason)
  }

  return {
    name,
    replicas,
    // Headers count, too.
    bytesMax: payloadBytesMax - 1024,
    async read(ask, deadline) {
      const outcome = await call(ask, deadline, true)
      return outcome.kind === 'unknown' ? failed(outcome.reason) : outcome
    },
    write: (ask, deadline) => call(ask, deadline, false),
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

/** The server has refused it for good: 400 to 499, as in HTTP. */
function isRefusal(error: unknown): boolean {
  return error instanceof JetStreamApiError && error.status < 500
}

/** Nobody was there to hear it, as while a leader is elected. */
const isUnheard = (error: unknown): boolean => error instanceof Error && error.name === 'JetStreamNotEnabled'

/** Makes one stream, if there is none of its name. */
export interface StreamMaker {
  /** Asks until it is there, and then not again before the connection breaks. */
  readonly ensure: (deadline: EngineDeadline) => Promise<Ok<StreamFound> | Failed>
  /** It is not there any more. */
  readonly forget: () => void
}

export function streamOf(
  { read, replicas, breaks }: NatsLink,
  config: Partial<StreamConfig> & { readonly name: string },
): StreamMaker {
  let done: Ok<StreamFound> | undefined
  let doneAt = 0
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
      done = undefined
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
