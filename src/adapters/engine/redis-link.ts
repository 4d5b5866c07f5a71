/**
 * A connection to one Redis server, through the package ioredis, that never sends a command twice.
 *
 * The client would keep commands while there is no connection and repeat those that broke with one; both are switched off, so
 * that a server which is gone fails at once, and a write is done once at most. Left out: Redis Cluster.
 */
import { Redis, type RedisOptions } from 'ioredis'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import { answers } from './answers'

/** Where a server is: `redis://127.0.0.1:6379`, or options of ioredis, as for TLS, a password, or sentinels. */
export type RedisAddress = string | RedisOptions

/** What commands take, and what they answer: ioredis gives texts as bytes. */
export type RedisArgument = string | number | Buffer
export type RedisReply = Buffer | number | null | readonly RedisReply[]

/** A connection that makes itself again. */
export interface RedisLink {
  /** As `127.0.0.1:6379`, for messages. */
  readonly label: string
  /** Sends a command that has no effect. */
  readonly read: (command: readonly RedisArgument[], deadline: EngineDeadline) => Promise<Ok<RedisReply> | Failed>
  /** Sends a command once: `failed` when it was not sent or Redis refused it, `unknown` when nobody can say. */
  readonly write: (command: readonly RedisArgument[], deadline: EngineDeadline) => Promise<EngineOutcome<RedisReply>>
  /** Tells each change, and at once if there is a connection; why there is none, too. Gives back what ends it. */
  readonly watch: (changed: (isConnected: boolean, reason?: string) => void) => () => void
  /** Calls `heard` with what is published in any channel that this connection subscribes to. */
  readonly hear: (heard: (channel: Buffer, message: Buffer) => void) => void
  readonly pause: (ms: number) => Promise<void>
  /** Breaks a connection that does not answer; another one is made. */
  readonly renew: () => void
  readonly isClosed: () => boolean
  readonly close: () => void
}

/** How long it is waited before another attempt to connect: at first, and at most. */
const [firstMs, mostMs] = [20, 500]
/** After how long without any answer a connection is taken for dead; else the system would wait for a quarter of an hour. */
const silentMs = 2000

/** Begins to connect. */
export function redisLink(address: RedisAddress): RedisLink {
  const options = {
    protocol: 2 as const,
    replyMapping: 'legacy' as const,
    maintNotifications: 'disabled' as const,
    maxRetriesPerRequest: 0,
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
    autoResubscribe: false,
    connectTimeout: 3000,
    retryStrategy: (attempt: number) => Math.min(firstMs * 2 ** Math.min(attempt - 1, 10), mostMs),
  }
  const client = typeof address === 'string' ? new Redis(address, options) : new Redis({ ...address, ...options })
  const { within, pause, isClosed, close } = answers()
  let problem = 'There is no connection yet.'
  // Without a listener the client writes to the console.
  client.on('error', (error: Error) => {
    problem = error.message
  })

  /** When something was asked, if nothing has come since. The first who asks is the client itself. */
  let silentSince: number | undefined
  client.on('connect', () => {
    silentSince = performance.now()
  })
  for (const event of ['ready', 'close'])
    client.on(event, () => {
      silentSince = undefined
    })

  let attempt: Promise<void> | undefined

  /** Resolves with the connection; rejects when the attempt that is under way fails, or the last one has failed just now. */
  function connected(): Promise<void> {
    if (client.status === 'ready') return Promise.resolve()
    if (client.status === 'reconnecting') return Promise.reject(new Error(problem))
    attempt ??= new Promise<void>((resolve, reject) => {
      const settle = (end: () => void) => () => {
        client.off('ready', stands)
        client.off('close', breaks)
        attempt = undefined
        end()
      }
      const stands = settle(resolve)
      const breaks = settle(() => reject(new Error(problem)))
      client.on('ready', stands)
      client.on('close', breaks)
    })
    return attempt
  }

  async function write([name = '', ...rest]: readonly RedisArgument[], { deadlineMs }: EngineDeadline) {
    const endMs = performance.now() + deadlineMs
    if (isClosed()) return failed('The engine is closed.')
    if (deadlineMs <= 0) return failed('The time was over before anything was sent.')
    try {
      await within(deadlineMs, connected)
    } catch (error) {
      renewSilent()
      return failed(`Redis ${label}: ${messageOf(error)}`)
    }
    silentSince ??= performance.now()
    try {
      const answer = await within(endMs - performance.now(), () => call(`${name}`, rest))
      silentSince = undefined
      return ok(answer)
    } catch (error) {
      const reason = `Redis ${label}: ${messageOf(error)}`
      const isAnswer = (error as Error).name === 'ReplyError'
      const isRefused = isAnswer || messageOf(error).startsWith('Stream isn')
      if (isAnswer) silentSince = undefined
      else renewSilent()
      return isRefused ? failed(reason) : ({ kind: 'unknown', reason } as const)
    }
  }

  const renew = () => {
    if (['connect', 'ready'].includes(client.status) && !isClosed()) client.disconnect(true)
  }
  const renewSilent = () => {
    if (silentSince !== undefined && performance.now() - silentSince > silentMs) renew()
  }
  const call = (name: string, rest: readonly RedisArgument[]) =>
    client.callBuffer(name, ...(rest as [RedisArgument])) as Promise<RedisReply>
  const label = `${client.options.host}:${client.options.port}`

  return {
    label,
    write,
    async read(command, deadline) {
      const outcome = await write(command, deadline)
      return outcome.kind === 'unknown' ? failed(outcome.reason) : outcome
    },
    watch(changed) {
      const [stands, breaks] = [() => changed(true), () => changed(false, `Redis ${label}: ${problem}`)]
      client.on('ready', stands)
      client.on('close', breaks)
      if (client.status === 'ready') stands()
      return () => {
        client.off('ready', stands)
        client.off('close', breaks)
      }
    },
    hear: heard => void client.on('messageBuffer', heard),
    pause,
    renew,
    isClosed,
    close() {
      close()
      client.disconnect()
    },
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))
