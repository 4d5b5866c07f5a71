/**
 * One attempt on one key: read all servers, then run a CASPaxos round on what was read.
 *
 * A server "counts" unless it was emptied and may have forgotten a vote (see `server.ts`). An attempt needs a quorum of
 * servers that count, or else every server. "Healing" restores the key on an emptied server.
 */
import { operationId } from '../../core/base/outcome'
import { type AcceptorAnswer, type AcceptorAsk, type Ballot, ballotOf } from '../protocols/acceptor'
import { casPrepared } from '../protocols/cas-paxos'
import { type AbortSignalLike, runOperation } from '../protocols/run-operation'
import { counts } from '../systems/standard'
import { deferred, type KvBackend } from './backend'
import { type BackendQueue, inspectMs, type Session, SkippedRequest } from './backend-queue'
import { type Cluster, pause } from './cluster'
import type { Markers } from './markers'
import { BlockedByOthers } from './members'
import { isConfirmed, type KvRecord, type Register, turnKey } from './record'
import { type Holders, type KeyServer, keyServer, type Seen } from './server'

/** Why an attempt did not succeed. */
export type Setback = 'conflict' | 'unreachable' | 'timeout'

export interface RoundOptions {
  readonly number: number
  /** The round's ballot is above this counter. */
  readonly counter: number
  /**
   * The largest accepted ballot of this attempt. A larger one ends the round, because it may have healed a server that
   * had promised this round's ballot and was then emptied.
   */
  readonly newest: Ballot
  readonly propose: (found: Register) => Register
  /** How long to wait for the other servers after a refusal. */
  readonly graceMs: number
}

export interface AttemptOptions {
  /** The longest deadline of its calls. That of reads is scaled up, because they need fewer requests. */
  readonly deadlineMs: number
  /** The number of earlier attempts that were stuck. Each doubles the wait for a late answer. */
  readonly timeouts: number
}

export interface Attempt {
  readonly backendOf: (server: string) => KvBackend
  /** Waits for requests to these servers that the attempt can do without, until they are overdue. */
  readonly waitFor: (servers: readonly string[], roundTrips: number, until: Promise<unknown>) => Promise<void>
  /** Lets the backends that have not begun this attempt skip it. */
  readonly close: () => void
  /** Reads the key, and resolves once enough servers have answered. */
  readonly read: (withTickets: boolean) => Promise<ReadonlyMap<string, Seen> | Setback>
  /** Writes to emptied servers before the round, which `heal` needs as proof that they were emptied before it. */
  readonly touch: (servers: readonly string[]) => Promise<void>
  /** Runs both phases of CASPaxos, and resolves to the servers that accepted. */
  readonly round: (options: RoundOptions) => Promise<readonly string[] | Setback>
  /** After a successful round, confirms the record on a touched server. Resolves to true if it is confirmed. */
  readonly heal: (server: string) => Promise<boolean>
  /** Reports each server that does not count, once it has answered. */
  readonly findEmptied: (report: (server: string) => void) => void
  /** Resolves after `ms`, or earlier when the attempt is cancelled. */
  readonly pause: (ms: number) => Promise<void>
  /** Returns the servers with an unanswered request. */
  readonly silent: () => readonly string[]
  /** Ends all waiting. Requests that were sent continue. */
  readonly cancel: () => void
  readonly isCancelled: () => boolean
}

/** Receives what an attempt learns about the servers, even after it has ended. */
export interface AttemptListener {
  readonly onError: (server: string, error: unknown) => void
  readonly onRecord: (record: KvRecord) => void
  /** Called when the attempt waits for an answer that will probably never arrive. */
  readonly onStuck: () => void
}

const emptiedError = (): Error =>
  new Error('The backend has lost its data, and has no vote on this key yet. Start all backends, or call repair.')

export function startAttempt(
  cluster: Cluster,
  markers: Markers,
  key: string,
  { deadlineMs, timeouts }: AttemptOptions,
  listener: AttemptListener,
): Attempt {
  const { backends, needed, write, writer, now, random, monotonicMs } = cluster
  const sessions = new Map([...backends].map(([server, backend]) => [server, backend.open(deadlineMs)]))
  const [cancelled, cancel] = deferred()
  let isCancelled = false
  let isRefused = false
  /** True if too few servers count. The round then needs all servers, and all count. */
  let needsAll = false
  let proposer: string | undefined
  const silent = new Set<string>()
  const failed = new Set<string>()
  const emptied = new Set<string>()
  /** The texts that `touch` stored before the round began. */
  const touched = new Map<string, string | undefined>()
  /** The result of each server's latest request. The next one starts from it, which saves a read. */
  const latest = new Map<string, Promise<Seen | undefined>>()
  const holding = new Set<string>()
  const [isHeld, decideHeld] = deferred<boolean>()
  const holders: Holders = {
    add(server) {
      if (holding.add(server).size >= needed) decideHeld(true)
    },
    async quorum(server) {
      silent.delete(server)
      if (!(await isHeld)) throw new BlockedByOthers('Too few other backends stored the key.')
      silent.add(server)
    },
  }

  const isUnreachable = (): boolean => failed.size > 0 && backends.size - new Set([...failed, ...emptied]).size < needed
  const wait = (ms: number, until: Promise<unknown> = cancelled): Promise<void> => pause(cluster, ms, until, cancelled)

  const sessionOf = (server: string): Session => sessions.get(server) as Session
  const queueOf = (server: string): BackendQueue => backends.get(server) as BackendQueue
  const waitFor: Attempt['waitFor'] = (servers, roundTrips, until) =>
    wait(roundTrips * Math.max(...servers.map(server => queueOf(server).overdueMs())), until)

  /** Returns true if a new attempt may do better than waiting. A slow or paused backend is no reason for one. */
  function isStuck(): boolean {
    const all = [...sessions.values()]
    if (all.some(session => session.hasLostRequest()) || !all.some(session => session.isPending())) return true
    const isHopeless = [...silent].every(server => queueOf(server).isSilent())
    const hasRecovered = [...failed].some(server => !queueOf(server).isFailing())
    return hasRecovered || (isHopeless && failed.size + emptied.size > 0)
  }

  /** Resolves when a phase is over, stuck or cancelled. */
  async function watch(over: Promise<unknown>): Promise<void> {
    let isOver = false
    const ended = over.then(() => (isOver = true))
    for (let inspections = 1; ; inspections++) {
      const dueMs = monotonicMs() + inspectMs
      await wait(inspectMs, ended)
      if (isOver || isCancelled) return
      monotonicMs(dueMs)
      for (const backend of backends.values()) backend.inspect()
      if (inspections === 1 || !isStuck()) continue
      listener.onStuck()
      if (inspections >= 2 << Math.min(timeouts, 8)) return
    }
  }

  /** Runs the requests to one server in order. */
  function send<Result extends Seen>(
    server: string,
    request: (to: KeyServer, seen: Seen) => Promise<Result>,
  ): Promise<Result> {
    const to = keyServer(server, sessionOf(server), markers, key, holders)
    const note = (seen: Seen): Seen => {
      listener.onRecord(seen.record)
      return seen
    }
    const result = (latest.get(server) ?? Promise.resolve(undefined)).then(async seen => {
      silent.add(server)
      try {
        const next = await request(to, seen ?? note(await to.load()))
        failed.delete(server)
        if (note(next).counts) emptied.delete(server)
        else if (!emptied.has(server)) {
          emptied.add(server)
          listener.onError(server, emptiedError())
        }
        return next
      } catch (error) {
        failed.add(server)
        if (!(error instanceof BlockedByOthers || error instanceof SkippedRequest)) listener.onError(server, error)
        throw error
      } finally {
        silent.delete(server)
      }
    })
    latest.set(
      server,
      result.catch(() => undefined),
    )
    return result
  }

  return {
    backendOf: sessionOf,
    waitFor,
    close() {
      decideHeld(false)
      for (const session of sessions.values()) session.close()
    },
    pause: wait,
    silent: () => [...silent].filter(server => !markers.isWaiting(server)),
    isCancelled: () => isCancelled,
    cancel() {
      isCancelled = true
      cancel()
    },
    async read(withTickets) {
      const answers = new Map<string, Seen>()
      const [decided, decide] = deferred()
      const hasQuorum = (): boolean => answers.size - emptied.size >= needed
      const isEnough = (): boolean => hasQuorum() || answers.size === backends.size
      for (const [server, backend] of sessions) {
        markers.refresh(server)
        const ticket = withTickets ? backend.get(turnKey(key)).catch(() => undefined) : undefined
        void send(server, async (_, seen) => ({ ...seen, ticket: await ticket }))
          .then(
            seen => answers.set(server, seen),
            () => {},
          )
          .then(() => (isEnough() || isUnreachable()) && decide())
      }
      await watch(decided)
      needsAll = !hasQuorum()
      if (isEnough()) return answers
      return isUnreachable() ? 'unreachable' : 'timeout'
    },
    async touch(servers) {
      const touches = servers.map(server =>
        send(server, async (to, seen) => {
          if (isConfirmed(seen.text)) return seen
          const ballot = ballotOf(seen.record.promised.counter + 1, `${writer}/${cluster.nextNumber()}`)
          const next = await to.answer(seen, { kind: 'prepare', ballot })
          if (proposer === undefined) touched.set(server, next.ownSince)
          return next
        }),
      )
      await waitFor(servers, 4, Promise.allSettled(touches))
    },
    async round({ number, counter, newest, propose, graceMs }) {
      proposer = `${writer}/${number}`
      const all = backends.size
      const operation = casPrepared(operationId(writer, number), propose, {
        // At least `write` servers must promise, so that the promise survives if fewer than that lose their data.
        system: counts([...backends.keys()], needsAll ? { read: all, write: all } : { read: needed, write }),
        proposer,
        hint: { counter },
        isPromising: false,
        attemptsMax: 1,
        attemptMs: Infinity,
        backOffMs: graceMs,
      })
      const signal: AbortSignalLike = {
        aborted: isCancelled,
        addEventListener: (_, abort) => void cancelled.then(abort),
        removeEventListener: () => {},
      }
      const ask = async (server: string, asked: AcceptorAsk<Register>): Promise<AcceptorAnswer<Register>> => {
        const reply = await send(server, (to, seen) => to.answer(seen, asked, newest))
        if (!reply.counts && !needsAll) throw emptiedError()
        isRefused ||= reply.answer.kind === 'refused'
        return reply.answer
      }
      const sleep: Cluster['sleep'] = (ms, over) => (ms === Infinity ? watch(over) : cluster.sleep(ms, over))
      const outcome = await runOperation(operation, { ask, now, random, sleep, signal })
      if (outcome.kind === 'ok') return outcome.by ?? []
      if (isUnreachable()) return 'unreachable'
      return isRefused ? 'conflict' : 'timeout'
    },
    async heal(server) {
      let isHealed = false
      const healing = send(server, async (to, seen) => {
        const isUnbroken = seen.ownSince !== undefined && seen.ownSince === touched.get(server)
        const isReady = isUnbroken && seen.record.accepted.proposer === proposer && !isConfirmed(seen.text)
        const next = isReady ? await to.confirm(seen) : seen
        isHealed = isConfirmed(next.text)
        return next
      })
      await waitFor([server], 4, Promise.allSettled([healing]))
      return isHealed
    },
    findEmptied(report) {
      for (const [server, result] of latest) void result.then(seen => seen?.counts === false && report(server))
    },
  }
}
