/**
 * Closes a connection of a pool, and waits until the server has ended its session. It keeps its slot until then.
 *
 * Closing the socket is not enough: PostgreSQL does not notice that while a statement waits. The pool would open a new
 * connection for each abandoned one, until the server has none left. These steps follow each other:
 *
 * 1. A running statement gets cancel requests. The connection is never reused, so a late one cannot hit other work.
 * 2. An idle connection is closed, and the server closes its side when the session has ended.
 * 3. If that takes long, either the session is stuck or the connection is dead. A *probe* asks the server which it is.
 */

import {
  after,
  ignore,
  nowMs,
  type Pool,
  type Request,
  type Row,
  reportsOf,
  stateOf,
  type Wire,
  type WireClient,
  within,
} from './driver'

/** Where a connection leads. */
export interface Origin {
  /** The server's IP address. The host name may lead to another server later. */
  readonly address: string | undefined
  /** The process id and start time of its session. Undefined behind a pooler, where sessions are shared. */
  readonly session: string | undefined
  readonly sinceMs: number
}

export interface Retirement {
  readonly pool: Pool
  readonly client: WireClient
  readonly origin: Origin
  /** The text of the statement that the server has not answered, if there is one. */
  readonly running: string | undefined
  /** True if the statement must not be ended while commits wait for standbys. Its write would become visible. */
  readonly waitsForStandbys: boolean
  /** Returns true if the application is shutting down, and must not wait for a silent server. */
  readonly isUnwanted: () => boolean
}

const tickMs = 250
/** The time that steps 1 and 2 get before the first probe. */
const probeAfterMs = 2000
/** The pause between two cancel requests, and between two probes, doubles up to this. */
const pauseMsMax = 4000
/** The timeout of one cancel request or probe. */
const answerMs = 5000
/** A statement that has run for less time may be another one with the same text. */
const youngMs = 1000
/** How long a shutdown waits for steps 1 and 2. */
const shutdownMs = 1000

/** A process id alone could belong to another session, after a restart or failover. */
const sessionName = "pid || ' ' || extract(epoch FROM backend_start)"

/** Reads the row that `originOf` takes. */
export const sessionRequest = (): Request => ({
  text: `SELECT pid::text, ${sessionName} AS session FROM pg_stat_activity WHERE pid = pg_backend_pid()`,
})

export function originOf({ connection, processID }: WireClient, row: Row | undefined): Origin {
  const isDirect = row?.pid === String(processID) && typeof row.session === 'string'
  return {
    address: connection.stream.remoteAddress,
    session: isDirect ? String(row.session) : undefined,
    sinceMs: nowMs(),
  }
}

/** Resolves when the connection's slot in the pool may be used again. */
export async function retire(retirement: Retirement): Promise<void> {
  const { client, origin, running, waitsForStandbys, isUnwanted } = retirement
  const reported = reportsOf(client)
  const startMs = nowMs()
  /** The extra connections that are open, as the functions that close them. */
  const extras = new Set<() => void>()
  let mayCancel = running !== undefined && !waitsForStandbys
  let isClosing = false
  let isGone = false
  /** When a probe last found the session, or else when the first one answered. */
  let seenMs: number | undefined
  let wake = ignore

  function close(): void {
    if (!isClosing && !reported.isEnded) client.end().catch(ignore)
    isClosing = true
  }

  const isOver = (): boolean => isGone || reported.isEnded
  // The server drops a request that arrives before its statement, and so does a pooler that still queues it.
  const cancelIfDue = repeated(0, () => cancel(retirement, extras))
  const probeIfDue = repeated(waitsForStandbys ? 0 : probeAfterMs, async () => {
    const found = await inTurn(retirement.pool, async () => (isOver() ? undefined : probe(retirement, extras)))
    if (found === undefined) return
    mayCancel = running !== undefined && !found.spares
    if (found.isHeld || seenMs === undefined) seenMs = nowMs()
    // Without a name, a probe overlooks a statement that has just begun.
    isGone ||= !found.isHeld && (origin.session !== undefined || nowMs() - seenMs > youngMs)
    wake()
  })

  client.on('drain', close)
  client.on('end', () => wake())
  if (client.readyForQuery) close()
  // Even a connection that has broken gets one cancel request, since its statement may still run.
  do {
    if (mayCancel && !isClosing) cancelIfDue()
    if (isOver()) break
    probeIfDue()
    await new Promise<void>(resolve => {
      const stop = after(tickMs, resolve)
      wake = () => resolve(stop())
    })
  } while (!isOver() && !(isUnwanted() && nowMs() - startMs >= shutdownMs))
  if (!isOver()) for (const closeExtra of extras) closeExtra()
  isGone = true
  client.connection.stream.destroy()
}

/** Returns a function that starts `run` if it is due: after `firstMs`, and then after growing pauses. */
function repeated(firstMs: number, run: () => Promise<void>): () => void {
  let dueMs = nowMs() + firstMs
  let pauseMs = tickMs
  return () => {
    if (nowMs() < dueMs) return
    dueMs = Infinity
    void run()
      .catch(ignore)
      .then(() => {
        dueMs = nowMs() + pauseMs
        pauseMs = Math.min(2 * pauseMs, pauseMsMax)
      })
  }
}

/** Runs `work` on an extra connection, which is closed afterwards or at the timeout. */
async function onExtra<T>(wire: Wire, extras: Set<() => void>, work: () => Promise<T>): Promise<T | undefined> {
  const close = (): void => void wire.stream.destroy()
  extras.add(close)
  try {
    return await within(answerMs, work())
  } finally {
    extras.delete(close)
    close()
  }
}

/**
 * Sends a CancelRequest, with TLS if the connection has it. It needs no login and no free connection on the server.
 * Only this connection's secret key authorizes it, so it cannot reach another session, even through a pooler.
 */
async function cancel({ pool, client, origin }: Retirement, extras: Set<() => void>): Promise<void> {
  const { host, port, ssl, sslNegotiation, processID, secretKey } = client
  const stream = pool.options?.stream
  const wire = new (client.connection.constructor as new (options: unknown) => Wire)({ ssl, sslNegotiation, stream })
  if (stream === undefined && origin.address !== undefined) {
    // TLS still checks the certificate against the host name.
    const connect = wire.stream.connect.bind(wire.stream)
    wire.stream.connect = () => connect(port, origin.address)
  }
  const send = (): void => wire.cancel(processID, secretKey)
  wire.on('connect', () => (ssl ? sslNegotiation !== 'direct' && wire.requestSsl() : send()))
  wire.on('sslconnect', send)
  // The server closes the connection once it has passed the request on. PgBouncer drops one that is closed earlier.
  const sent = (): Promise<void> =>
    new Promise(resolve => {
      for (const event of ['end', 'error']) wire.on(event, resolve)
      if (host.startsWith('/')) wire.connect(`${host}/.s.PGSQL.${port}`)
      else wire.connect(port, host)
    })
  await onExtra(wire, extras, sent)
}

/** The last probe of each pool. */
const probes = new WeakMap<Pool, Promise<unknown>>()

/** Probes are the only sessions outside the pool, so each pool runs one at a time. */
function inTurn<T>(pool: Pool, run: () => Promise<T>): Promise<T> {
  const result = (probes.get(pool) ?? Promise.resolve()).then(run)
  probes.set(pool, result.catch(ignore))
  return result
}

/**
 * Finds the session `$1`, and terminates it. Without that name it terminates nothing, and any session counts that has
 * been running the statement `$2` for a while.
 */
const probeText = (): string => `SELECT spares::text, pid::text,
    CASE WHEN $1::text <> '' AND NOT spares THEN pg_terminate_backend(pid) END
  FROM (SELECT $3::text = 'true'
    AND EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep') AS spares) AS stall
  LEFT JOIN pg_stat_activity ON CASE WHEN $1::text <> '' THEN ${sessionName} = $1::text
    ELSE state = 'active' AND query <> '' AND starts_with($2::text, query)
      AND query_start < now() - interval '${youngMs} ms' END`

interface Finding {
  /** True if the server still has the session. */
  readonly isHeld: boolean
  /** True if its statement must be left running, because commits wait for standbys. */
  readonly spares: boolean
}

/** A wrong login, or a server that does not show its sessions. No later probe would get an answer. */
const unanswerable = /^(0A|28|42)/

/** Resolves to undefined if the server does not answer. The slot is then of no use to the pool either. */
async function probe(
  { pool, client, origin, running = '', waitsForStandbys }: Retirement,
  extras: Set<() => void>,
): Promise<Finding | undefined> {
  const extra = pool.Client
    ? new pool.Client(pool.options)
    : new (client.constructor as NonNullable<Pool['Client']>)(client.connectionParameters)
  extra.on('error', ignore)
  return onExtra(extra.connection, extras, async () => {
    try {
      await extra.connect()
      const values = [origin.session ?? '', running, String(waitsForStandbys)]
      const [row] = (await extra.query({ text: probeText(), values })).rows as readonly Row[]
      await extra.end()
      return { isHeld: row?.pid !== null, spares: row?.spares === 'true' }
    } catch (error) {
      return unanswerable.test(stateOf(error)) ? { isHeld: false, spares: waitsForStandbys } : undefined
    }
  })
}
