/**
 * An ioredis connection to one Redis server that never sends a command twice.
 *
 * The client's offline queue and resending are off. So a call to an unreachable server fails immediately, and a write
 * is applied at most once. A connection is used only after the server has reported its mode and role. Clusters and
 * replicas are rejected.
 */

import type { Redis, RedisOptions } from 'ioredis'
import * as ioredis from 'ioredis'
import { InvariantError, messageOf } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import { checkPeer } from '../../core/base/peer-version'
import type { EngineDeadline, EngineOutcome } from '../../runtime/engine-adapter'
import { asRead, closedReason, countdown, lateReason, pendingRequests, uncertain } from './requests'

/**
 * The address of a server: a URL such as `redis://127.0.0.1:6379`, options of ioredis, or an ioredis client.
 * The engine copies a client's options and opens its own connections.
 *
 * @remarks
 * - A cache opens two connections. A relay opens up to four, however many streams it follows.
 * - Keys start with your `keyPrefix`, then `meldkit:`. Prefixes and database numbers separate data. Outside database 0,
 *   cache channels start with `meldkit:cache@<number>:`.
 * - The engine overrides `lazyConnect`, `monitor`, `role` and the options for timeouts, retries, queues, pipelining and
 *   reply formats.
 * - After `READONLY`, the engine reconnects until it reaches a primary.
 * - A `Cluster` object throws. A server in cluster mode fails every call, and a cache warns once.
 */
export type RedisAddress = string | RedisOptions | Redis

/** The arguments and replies of commands. Strings in replies arrive as Buffers. */
export type RedisArgument = string | number | Buffer
export type RedisReply = Buffer | number | null | readonly RedisReply[]

/** A connection that reconnects automatically. */
export interface RedisLink {
  /** The address for messages, such as `127.0.0.1:6379`. */
  readonly label: string
  /** The database number and the `keyPrefix`. Both apply to keys, but not to channels. */
  readonly db: number
  readonly prefix: string
  /** Sends a command that has no effect. */
  readonly read: (command: readonly RedisArgument[], deadline: EngineDeadline) => Promise<Ok<RedisReply> | Failed>
  /** Sends a command once. It is `failed` if it was not sent or was refused, and `unknown` without a reply. */
  readonly write: (command: readonly RedisArgument[], deadline: EngineDeadline) => Promise<EngineOutcome<RedisReply>>
  /** Reports each connect and disconnect, starting now if connected. Returns an unsubscribe function. */
  readonly watch: (changed: (isConnected: boolean, reason?: string) => void) => () => void
  /** Adds a listener for the messages of all subscribed channels. */
  readonly listen: (listener: (channel: Buffer, message: Buffer) => void) => void
  readonly pause: (ms: number) => Promise<void>
  /** Drops the connection and reconnects. */
  readonly renew: () => void
  readonly isClosed: () => boolean
  readonly close: () => void
}

/** The first and the longest delay before a reconnect. */
const firstMs = 20
const mostMs = 500
/** A connection counts as dead after this long without a reply. TCP alone would wait for 15 minutes. */
const silentMs = 2000

/**
 * These options override the application's. Other values would delay, repeat or interrupt commands, change replies, or
 * stop reconnecting.
 */
const fixed = {
  protocol: 2,
  replyMapping: 'legacy',
  stringNumbers: false,
  maintNotifications: 'disabled',
  lazyConnect: true,
  monitor: false,
  role: 'master',
  maxRetriesPerRequest: 0,
  enableOfflineQueue: false,
  enableAutoPipelining: false,
  autoResendUnfulfilledCommands: false,
  autoResubscribe: false,
  reconnectOnError: null,
  connectTimeout: 3000,
  commandTimeout: undefined,
  socketTimeout: undefined,
  blockingTimeout: undefined,
  sentinelRetryStrategy: () => mostMs,
} as const

/** A full server closes before the client has read its error. */
const closedEarly = 'The server closed a new connection. It may have reached its max number of clients.'

/** The reason given for a Cluster object, and for a server in cluster mode. */
export const noCluster = 'Redis Cluster is not supported. Use a server without cluster mode, or Sentinel.'

/**
 * Returns the ioredis options for an address, without connecting.
 *
 * @throws InvariantError `argument` for a Cluster, a value that is not an address, or an unsupported version of
 * ioredis.
 */
export function redisOptions(address: RedisAddress): RedisOptions & typeof fixed {
  checkPeer('ioredis', '5.2.5', ioredis.Redis !== undefined)
  const { isCluster, options, condition, sendCommand } = (address ?? {}) as Partial<Redis>
  if (isCluster || Array.isArray(address)) throw new InvariantError('argument', noCluster, undefined)
  try {
    if (sendCommand && isCluster === undefined) throw new TypeError()
    const given = sendCommand ? { ...options, db: condition?.select ?? options?.db } : address
    // The first argument wins, also over the query of a URL.
    const parsed = new ioredis.Redis(fixed as never, given as never).options
    return { sentinelCommandTimeout: 3000, ...parsed, ...fixed }
  } catch {
    // The error of the URL parser would show the password.
    const message = 'Redis: expected a URL such as redis://127.0.0.1:6379, ioredis options, or an ioredis client.'
    throw new InvariantError('argument', message, undefined)
  }
}

/**
 * Checks whether an error means that the server has become a replica. Redis 6 puts a script's error inside a longer
 * text.
 */
export const isDemoted = (reason: string): boolean => /\b(READONLY|MASTERDOWN) /.test(reason)

/** Starts connecting. A cache passes `acceptsReplica`, because it can still read there. */
export function redisLink(address: RedisAddress, { acceptsReplica = false } = {}): RedisLink {
  let failures = 0
  const retryStrategy = () => Math.min(firstMs * 2 ** failures++, mostMs)
  const client = new ioredis.Redis({ ...redisOptions(address), retryStrategy })
  const { host = '', port, path, sentinels, name, db, keyPrefix = '' } = client.options
  const label = sentinels ? `${name} (Sentinel)` : path || `${host.includes(':') ? `[${host}]` : host}:${port}`
  const { within, pause, isClosed, close } = pendingRequests(() => client.disconnect())
  let problem = 'There is no connection yet.'
  let isUsable = false
  /** Set when the server cannot be used over the current connection. */
  let refusal: string | undefined
  // Any number of followers may watch one connection.
  client.setMaxListeners(0)
  // Without a listener the client writes to the console.
  client.on('error', (error: Error & { command?: { name: string } }) => {
    problem = !isUsable && /EPIPE|ECONNRESET/.test(error.message) ? closedEarly : error.message
    // After a failed SELECT the client would continue in database 0.
    if (error.command?.name === 'select') refusal = `Cannot select database ${db}: ${problem}`
    // The client emits no `close` while it looks for a sentinel.
    if (sentinels && client.status === 'connecting') client.emit('unusable')
  })

  /** The start of the current wait for a reply. The client's own handshake counts too. */
  let silentSince: number | undefined
  client.on('connect', () => {
    problem = closedEarly
    silentSince = performance.now()
    // A long reply that is still arriving is not silence.
    client.stream.on('data', () => {
      silentSince &&= performance.now()
    })
  })
  client.on('close', () => {
    isUsable = false
    silentSince = refusal = undefined
    client.emit('unusable')
  })
  client.on('ready', async () => {
    const { stream, options } = client
    // These two options are for proxies that disconnect at a command they do not know.
    const isProxy = !options.enableReadyCheck && options.disableClientInfo
    // Unlike INFO, HELLO needs no permission.
    const hello = isProxy ? '' : String(await call('HELLO', []).catch(() => ''))
    if (stream !== client.stream || !stream.writable) return
    if (hello.includes('mode,cluster')) refusal = noCluster
    else if (hello.includes('mode,sentinel')) refusal = 'This is a sentinel. Use the options `sentinels` and `name`.'
    else if (hello.includes('role,replica') && !acceptsReplica) refusal = 'This is a replica. Use the primary.'
    if (refusal !== undefined) return giveUp(refusal)
    isUsable = true
    problem = 'The connection was lost.'
    failures = 0
    silentSince = undefined
    client.emit('usable')
  })
  client.connect().catch(() => {})

  let attempt: Promise<void> | undefined

  /** Resolves once connected. Rejects if the current attempt fails, or during the delay after a failed one. */
  async function connected(): Promise<void> {
    if (isUsable) return
    if (client.status === 'reconnecting') throw new Error(problem)
    attempt ??= new Promise<void>((resolve, reject) => {
      const unwatch = watch(isConnected => {
        unwatch()
        attempt = undefined
        if (isConnected) resolve()
        else reject(new Error(problem))
      })
    })
    return attempt
  }

  function watch(changed: (isConnected: boolean, reason?: string) => void): () => void {
    const onUsable = () => changed(true)
    const onUnusable = () => changed(false, `Redis ${label}: ${problem}`)
    client.on('usable', onUsable).on('unusable', onUnusable)
    if (isUsable) onUsable()
    return () => void client.off('usable', onUsable).off('unusable', onUnusable)
  }

  async function write([name = '', ...rest]: readonly RedisArgument[], { deadlineMs }: EngineDeadline) {
    const leftMs = countdown(deadlineMs)
    if (isClosed()) return failed(closedReason)
    if (deadlineMs <= 0) return failed(lateReason)
    let isSent = false
    try {
      await within(deadlineMs, connected)
      isSent = true
      silentSince ??= performance.now()
      const answer = await within(leftMs(), () => call(`${name}`, rest))
      silentSince = undefined
      return ok(answer)
    } catch (error) {
      const reason = `Redis ${label}: ${messageOf(error)}`
      const isAnswer = (error as Error).name === 'ReplyError'
      const isRefused = !isSent || isAnswer || messageOf(error).startsWith('Stream isn')
      if (isAnswer) silentSince = undefined
      else renewSilent()
      // A demoted primary keeps its clients. A new connection to the same address may reach the new primary.
      if (isAnswer && isDemoted(reason)) giveUp(messageOf(error))
      return isRefused ? failed(reason) : uncertain(reason)
    }
  }

  const renew = () => {
    if (['connect', 'ready'].includes(client.status) && !isClosed()) client.disconnect(true)
  }
  function giveUp(reason: string): void {
    problem = reason
    isUsable = false
    renew()
  }
  const renewSilent = () => {
    if (silentSince === undefined || performance.now() - silentSince <= silentMs) return
    problem = 'The server does not answer.'
    renew()
  }
  const call = (name: string, rest: readonly RedisArgument[]) =>
    client.callBuffer(name, ...(rest as [RedisArgument])) as Promise<RedisReply>

  return {
    label,
    db: db || 0,
    prefix: `${keyPrefix}`,
    write,
    read: (command, deadline) => write(command, deadline).then(asRead),
    watch,
    listen: listener => void client.on('messageBuffer', listener),
    pause,
    renew,
    isClosed,
    close,
  }
}
