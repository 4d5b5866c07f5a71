/**
 * The servers of an etcd cluster: which of them is asked, what is asked again, and what an error means.
 *
 * The client's own way of trying again is switched off. It repeats writes that may have been done, and a compare-and-set that is done
 * a second time finds its own first one and calls it somebody else's.
 */
import * as client from 'etcd3'
import { invariant } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import { answers } from './answers'

/** How to reach a cluster. */
export interface EtcdOptions {
  /** Its servers, as `127.0.0.1:2379` or `https://etcd.example:2379`; one is asked, and another when that one does not answer. */
  readonly hosts: readonly string[]
  /** Where etcd asks for it. */
  readonly auth?: { readonly username: string; readonly password: string }
  /** For https, PEM files: the authority, if it is an own one, and what shows who we are. */
  readonly credentials?: {
    readonly rootCertificate: Buffer
    readonly privateKey?: Buffer
    readonly certChain?: Buffer
  }
}

/** The client of one server. */
export type EtcdClient = client.Etcd3
export type EtcdResponse = client.ITxnResponse
export type EtcdWatchResponse = client.IWatchResponse

/** Asks one server, which has until `options.deadline`. */
type Ask<T> = (server: EtcdClient, options: { readonly deadline: number }) => Promise<T>

/** All servers as one. */
export interface EtcdCluster {
  /** Asks something without an effect, again and of another server if need be. */
  readonly read: <T>(ask: Ask<T>, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Asks something that has an effect: again only what was certainly not done. */
  readonly write: <T>(ask: Ask<T>, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  /** The server that is asked now. */
  readonly server: () => EtcdClient
  /** From now on another server is asked. */
  readonly turn: () => void
  readonly pause: (ms: number) => Promise<void>
  readonly isClosed: () => boolean
  readonly close: () => void
}

/** How often all servers are tried when none can be reached, and the first pause between two rounds. */
const roundsMax = 4
const pauseMs = 20

/** The client takes a policy for each call; this one makes it once. */
type Policy = NonNullable<NonNullable<client.IOptions['faultHandling']>['global']>
const once = { execute: async (run: (context: object) => unknown) => run({}) } as unknown as Policy

/** Connects when it is first asked. */
export function etcdCluster({ hosts, auth, credentials }: EtcdOptions): EtcdCluster {
  // Its client would look for a server of that name, and say so in its errors.
  invariant(!hosts.some(host => host.includes('@')), 'argument', () => {
    return 'etcd: hosts cannot contain a user and a password. Pass them as auth: { username, password }.'
  })
  const servers = hosts.map(
    host =>
      new client.Etcd3({
        hosts: [host],
        faultHandling: { global: once, host: () => once },
        // A connection of its own: one that hangs is left behind when the client makes another.
        grpcOptions: { 'grpc.max_receive_message_length': -1, 'grpc.use_local_subchannel_pool': 1 },
        ...(auth && { auth }),
        ...(credentials && { credentials }),
      }),
  )
  const { within, pause, isClosed, close } = answers()
  let asked = 0
  const server = () => servers[asked % servers.length] as EtcdClient

  async function call<T>(ask: Ask<T>, { deadlineMs }: EngineDeadline, isRead: boolean): Promise<EngineOutcome<T>> {
    const endMs = performance.now() + deadlineMs
    let reason = 'The time was over before anything was sent.'
    for (let tried = 1; ; tried++) {
      const leftMs = endMs - performance.now()
      if (isClosed()) return failed('The engine is closed.')
      if (leftMs <= 0 || tried > roundsMax * servers.length) return failed(reason)
      // A server that hangs leaves time for another one, where that does no harm.
      const ms = isRead && servers.length > 1 ? Math.max(leftMs / 2, Math.min(leftMs, 50)) : leftMs
      const now = asked
      try {
        return ok(await within(ms, () => ask(server(), { deadline: Date.now() + ms })))
      } catch (error) {
        reason = reasonOf(error)
        if (isRefusal(error)) return failed(reason)
        if (asked === now) asked++
        if (!isRead && !isUnsent(error)) return { kind: 'unknown', reason }
      }
      const round = Math.floor(tried / servers.length)
      if (tried % servers.length === 0) await pause(Math.min(pauseMs * 2 ** round, endMs - performance.now()))
    }
  }

  return {
    async read(ask, deadline) {
      const outcome = await call(ask, deadline, true)
      return outcome.kind === 'unknown' ? failed(outcome.reason) : outcome
    },
    write: (ask, deadline) => call(ask, deadline, false),
    server,
    turn: () => void asked++,
    pause,
    isClosed,
    close() {
      if (isClosed()) return
      close()
      for (const each of servers) each.close()
    },
  }
}

/** Whether etcd, or the client before it sent anything, has refused it for good: another try would end the same way. */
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

/** Whether it never was on its way, or was too large to be looked at. The client says that in its text only. */
function isUnsent(error: unknown): boolean {
  const texts = [
    'No connection established',
    'call started',
    'Name resolution failed',
    'received message larger than max',
  ]
  return error instanceof client.ClientClosedError || texts.some(text => reasonOf(error).includes(text))
}

const reasonOf = (error: unknown): string => `etcd: ${error instanceof Error ? error.message : String(error)}`
