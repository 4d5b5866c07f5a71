/** The parts of `pg` and of PostgreSQL's errors that the engines and `postgresBackend` both rely on. */

/** A row, by the names of its columns. */
export type Row = Readonly<Record<string, unknown>>

/** A statement as `pg` takes it. */
export interface Request {
  readonly name?: string
  readonly text: string
  readonly values?: unknown[]
}

/** A `pg.Client`, or an application's imitation of one. */
export interface Client {
  query(request: Request): Promise<{ readonly rows: readonly unknown[] }>
  on(event: string, listener: (argument: never) => void): unknown
}

export interface PoolClient extends Client {
  release(isBroken?: boolean): void
}

/** A `pg.Pool`, or an application's wrapper. Only a real one has the optional members. */
export interface Pool {
  connect(): Promise<PoolClient>
  on(event: string, listener: (argument: never) => void): unknown
  removeListener(event: string, listener: (argument: never) => void): unknown
  readonly options?: { readonly stream?: unknown }
  readonly Client?: new (options: unknown) => WireClient
  readonly ending?: boolean
}

/** The `Connection` of `pg`, which writes the protocol's messages. */
export interface Wire {
  readonly stream: {
    connect(port: number | string, host?: string): unknown
    destroy(): unknown
    readonly remoteAddress?: string | undefined
  }
  connect(port: number | string, host?: string): void
  requestSsl(): void
  cancel(processID: number, secretKey: unknown): void
  on(event: string, listener: () => void): unknown
}

/** A client of the JavaScript driver. `pg.native` and imitations show no connection. */
export interface WireClient extends Client {
  readonly connection: Wire
  readonly connectionParameters: unknown
  readonly host: string
  readonly port: number
  readonly ssl: unknown
  readonly sslNegotiation?: string
  /** A pooler invents this and the secret key. It is then not the id of a server process. */
  readonly processID: number
  readonly secretKey: unknown
  readonly readyForQuery?: boolean
  connect(): Promise<unknown>
  end(): Promise<unknown>
}

export const hasWire = (client: Client): client is WireClient =>
  typeof (client as Partial<WireClient>).connection?.cancel === 'function'

/** The SQLSTATE of an error; empty for those that PostgreSQL has not sent. */
export function stateOf(error: unknown): string {
  const { code, severity } = (error ?? {}) as { readonly code?: unknown; readonly severity?: unknown }
  return typeof code === 'string' && severity !== undefined ? code : ''
}

/** These SQLSTATEs leave the outcome open: lost connections, unknown completion and internal errors. */
const openStates = /^(08|25P0[34]|57P|40003|58|XX)/

/** Returns true if a write that ended with this error may have taken effect. Its connection is then unusable. */
export function isOpenEnded(error: unknown): boolean {
  const state = stateOf(error)
  return state === '' || openStates.test(state)
}

/** The SQLSTATE of a write on a standby, or on a server that was made read-only. */
export const readOnlyState = '25006'

/** Every read selects these columns, because a pooler can switch the server between two statements. */
export const roleColumns = "pg_is_in_recovery() AS follows, current_setting('transaction_read_only') AS read_only"

/** Throws if a row with the `roleColumns` is from a standby. The error's SQLSTATE means that nothing was written. */
export function refuseStandby(row: Row | undefined): void {
  if (row?.follows !== true) return
  const text = 'This server is a standby, so its data may be stale. Connect to the primary.'
  throw Object.assign(new Error(text), { code: readOnlyState, severity: 'ERROR' })
}

/** Lets the warning about standbys through, for the current transaction only. */
export const warningsOn = "set_config('client_min_messages', 'warning', true)"

/** The routine that warns when PostgreSQL stops waiting for standbys. The write may then be on the primary only. */
const standbyWaitRoutine = 'SyncRepWaitForLSN'

/** The events of a client since Meldkit first used it. */
interface Reports {
  standbyWarnings: number
  isEnded: boolean
}

const reports = new WeakMap<Client, Reports>()

export const ignore = (): void => {}

/** Adds the listeners of a client, once. Without one for errors, a connection that ends would crash the process. */
export function reportsOf(client: Client): Readonly<Reports> {
  const known = reports.get(client)
  if (known !== undefined) return known
  const own: Reports = { standbyWarnings: 0, isEnded: false }
  reports.set(client, own)
  client.on('error', ignore)
  client.on('end', () => {
    own.isEnded = true
  })
  client.on('notice', ({ routine }: { readonly routine?: string }) => {
    if (routine === standbyWaitRoutine) own.standbyWarnings++
  })
  return own
}

/** Runs a query. Throws if PostgreSQL reports success although it has stopped waiting for its standbys. */
export async function confirmed<T>(client: Client, query: () => Promise<T>): Promise<T> {
  const reported = reportsOf(client)
  const before = reported.standbyWarnings
  const result = await query()
  if (reported.standbyWarnings === before) return result
  throw new Error('The write is on the primary server, but the standbys have not confirmed it.')
}

/** The main entry point imports this folder, and compiles without the types of browsers and Node. */
interface Globals {
  readonly setTimeout: (run: () => void, ms: number) => unknown
  readonly clearTimeout: (timer: unknown) => void
  readonly performance: { now(): number }
}

const here = (): Globals => globalThis as unknown as Globals

export const nowMs = (): number => here().performance.now()

/** Resolves to the result of `work`, or to undefined after `ms`. */
export function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = here().setTimeout(() => resolve(undefined), ms)
    work.finally(() => here().clearTimeout(timer)).then(resolve, reject)
  })
}

/** Calls `run` after `ms`. Returns a function that cancels the call. */
export function after(ms: number, run: () => void): () => void {
  const timer = here().setTimeout(run, ms)
  return () => here().clearTimeout(timer)
}
