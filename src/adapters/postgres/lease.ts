/**
 * Borrows connections from an application's pool, for the engines and for `postgresBackend`.
 *
 * A connection returns to the pool only if it is idle and leads to a primary. Any other is closed by `retire.ts`.
 */

import { getOrAdd } from '../../core/base/objects'
import { sharedListener } from '../../core/base/shared-listener'
import {
  type Client,
  confirmed,
  hasWire,
  ignore,
  isOpenEnded,
  nowMs,
  type Pool,
  type PoolClient,
  type Request,
  type Row,
  readOnlyState,
  refuseStandby,
  reportsOf,
  stateOf,
} from './driver'
import { type Origin, originOf, retire, sessionRequest } from './retire'

/** A connection that one caller has checked out. */
export interface Lease {
  readonly client: PoolClient
  /** Runs one statement. It rejects when the lease ends, and nothing is sent after that. */
  readonly query: (request: Request) => Promise<readonly Row[]>
  /** Returns the connection. If it is broken or still busy, it is closed. Later calls do nothing. */
  readonly end: (isBroken: boolean) => void
}

export interface LeaseOptions {
  /** Resolves if the caller stops waiting. The lease may then never arrive. */
  readonly abandoned?: Promise<unknown> | undefined
  /** True if the pool is meant to lead to a standby. */
  readonly isCopy?: boolean | undefined
  /** See `Retirement`. */
  readonly waitsForStandbys?: boolean
}

/** A call of `pool.connect`. A pool cannot withdraw one, so a later caller may take it over. */
interface Waiter {
  resolve: (client: PoolClient) => void
  reject: (error: unknown) => void
}

/** The state that all users of one pool share. */
interface Shared {
  /** The waiters whose callers have left, the newest last. */
  readonly abandoned: Waiter[]
  /** Since when the pool has had no open engine or backend. */
  unusedSinceMs: number
}

/** The most abandoned calls that wait in a pool's queue. Below it, callers avoid them: one may be a hung attempt. */
const abandonedMax = 100
/** How long connections are still retired with care after the last engine has closed. */
const afterCloseMs = 2000
/** A connection to a read-only server is replaced at this age, in case the address has moved on to a new primary. */
const readOnlyAgeMs = 5000

const pools = new WeakMap<Pool, Shared>()
const origins = new WeakMap<Client, Origin>()

const sharedOf = (pool: Pool): Shared => getOrAdd(pools, pool, () => ({ abandoned: [], unusedSinceMs: Infinity }))

const whileUsed = /* @__PURE__ */ sharedListener((pool: Pool, notify) => {
  sharedOf(pool).unusedSinceMs = Infinity
  pool.on('error', notify)
  return () => {
    sharedOf(pool).unusedSinceMs = nowMs()
    pool.removeListener('error', notify)
  }
})

/** Keeps an idle connection that breaks from crashing the process, until the returned function is called. */
export const keepPool = (pool: Pool): (() => void) => whileUsed(pool, ignore)

// A pool removes its error listener from a client before the promise of `connect` resolves. An error can arrive in
// between, in the same packet as the server's greeting. The event `acquire` comes before that gap.
const whileConnecting = /* @__PURE__ */ sharedListener((pool: Pool) => {
  const listen = (client: Client | undefined): unknown => typeof client?.on === 'function' && reportsOf(client)
  pool.on('acquire', listen)
  return () => void pool.removeListener('acquire', listen)
})

function checkOut(pool: Pool, leaving: Promise<unknown> | undefined): Promise<PoolClient> {
  const { abandoned } = sharedOf(pool)
  async function connect(waiter: Waiter): Promise<void> {
    const unlisten = whileConnecting(pool, ignore)
    try {
      const client = await pool.connect()
      waiter.resolve(client)
    } catch (error) {
      waiter.reject(error)
    }
    unlisten()
    const at = abandoned.indexOf(waiter)
    if (at >= 0) abandoned.splice(at, 1)
  }
  return new Promise((resolve, reject) => {
    const inherited = abandoned.length >= abandonedMax ? abandoned.pop() : undefined
    let isWaiting = true
    const waiter: Waiter = Object.assign(inherited ?? {}, {
      resolve(client: PoolClient) {
        isWaiting = false
        resolve(client)
      },
      reject(error: unknown) {
        isWaiting = false
        reject(error)
      },
    })
    void leaving?.then(() => isWaiting && abandoned.push(waiter))
    if (inherited === undefined) void connect(waiter)
  })
}

export async function leaseFrom(pool: Pool, options: LeaseOptions = {}): Promise<Lease> {
  const { abandoned, isCopy = false, waitsForStandbys = false } = options
  const client = await checkOut(pool, abandoned)
  reportsOf(client)
  /** The text of the statement that the server has not answered. It may run on after the driver has given up. */
  let running: string | undefined
  /** True once the server has reported an error after which it may end the session. */
  let isFatal = false
  /** `refused` after an error of a standby or read-only server, and `read-only` after a read from the latter. */
  let misplaced: 'refused' | 'read-only' | undefined
  let isEnded = false
  let interrupt: (error: Error) => void = ignore

  const endedError = (): Error => new Error('The connection was closed.')

  async function send(request: Request): Promise<readonly Row[]> {
    if (isEnded) throw endedError()
    running = request.text
    try {
      const { rows } = await new Promise<{ readonly rows: readonly unknown[] }>((resolve, reject) => {
        interrupt = reject
        client.query(request).then(resolve, reject)
      })
      running = undefined
      // Several statements in one text have no common rows.
      return (rows ?? []) as readonly Row[]
    } catch (error) {
      isFatal ||= stateOf(error) !== '' && isOpenEnded(error)
      if (stateOf(error) !== '' || isFatal) running = undefined
      throw error
    }
  }

  /** Asks a connection for its session when it is first used. A server may hide its sessions. */
  async function identify(): Promise<void> {
    if (!hasWire(client)) return
    const [row] = await send(sessionRequest()).catch(error => {
      if (stateOf(error).startsWith('42')) return []
      throw error
    })
    origins.set(client, originOf(client, row))
  }

  return {
    client,
    async query(request) {
      try {
        if (!origins.has(client)) await identify()
        const rows = await confirmed(client, () => send(request))
        if (isCopy) return rows
        refuseStandby(rows[0])
        const ageMs = nowMs() - (origins.get(client)?.sinceMs ?? Infinity)
        if (rows[0]?.read_only === 'on' && ageMs >= readOnlyAgeMs) misplaced ??= 'read-only'
        return rows
      } catch (error) {
        if (stateOf(error) === readOnlyState) misplaced = 'refused'
        throw error
      }
    },
    end(isBroken) {
      if (isEnded) return
      isEnded = true
      interrupt(endedError())
      if (!isBroken && !isFatal && running === undefined && misplaced === undefined) return client.release(false)
      if (!hasWire(client)) return client.release(true)
      const origin = origins.get(client) ?? originOf(client, undefined)
      // A pooler keeps its own connection to the standby, unless a client leaves it inside a transaction.
      if (misplaced === 'refused' && origin.session === undefined) client.query({ text: 'BEGIN' }).catch(ignore)
      const isUnwanted = (): boolean => pool.ending === true || nowMs() - sharedOf(pool).unusedSinceMs > afterCloseMs
      void retire({ pool, client, origin, running, waitsForStandbys, isUnwanted })
        .catch(ignore)
        .then(() => client.release(true))
    },
  }
}
