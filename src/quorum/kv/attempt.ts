/**
 * One attempt on one key: read all servers, then run a CASPaxos round on what was read.
 *
 * The servers run no protocol code. The client computes the acceptor's answer from a server's record, and the answer
 * counts once compare-and-set has stored the acceptor's next state. Ballots only grow, so a record never repeats.
 */
import { operationId } from '../../core/base/operation-id'
import { type AcceptorAnswer, type AcceptorAsk, acceptor } from '../acceptor'
import { noBallot } from '../ballot'
import { casPrepared } from '../cas-paxos'
import type { QuorumSystem } from '../quorums'
import { type AbortSignalLike, type RunOptions, runOperation } from '../run-operation'
import type { KvBackend } from './backend'
import { decodeRecord, encodeRecord, type KvRecord, type Register, recordKey, turnKey } from './record'

/** The servers, clock and name of one client. */
export interface Cluster extends Pick<RunOptions<never, never, never>, 'now' | 'random' | 'sleep'> {
  readonly backends: ReadonlyMap<string, KvBackend>
  readonly system: QuorumSystem
  /** The number of servers that an operation needs: the larger of the two quorums. */
  readonly needed: number
  readonly writer: string
  /** Returns a number that this client has not used before. */
  readonly nextNumber: () => number
}

/** What one server holds for the key. */
export interface Seen {
  readonly text: string | undefined
  readonly record: KvRecord
  readonly ticket?: string | undefined
}

/** Why an attempt did not succeed. */
export type Setback = 'conflict' | 'unreachable' | 'timeout'

export interface RoundOptions {
  readonly number: number
  /** The round's ballot is above this counter. */
  readonly counter: number
  readonly propose: (found: Register) => Register
  /** How long to wait for the other servers after a refusal. */
  readonly graceMs: number
}

export interface Attempt {
  /** Reads the key, and resolves once enough servers have answered. */
  readonly read: (withTickets: boolean) => Promise<ReadonlyMap<string, Seen> | Setback>
  /** Runs both phases of CASPaxos, and resolves to the servers that accepted. */
  readonly round: (options: RoundOptions) => Promise<readonly string[] | Setback>
  /** Resolves after `ms`, or earlier when `until` does or the attempt is cancelled. */
  readonly pause: (ms: number, until?: Promise<unknown>) => Promise<void>
  /** Returns the servers that owe an answer. */
  readonly silent: () => readonly string[]
  /** Ends all waiting. Requests that were sent continue. */
  readonly cancel: () => void
  readonly isCancelled: () => boolean
}

/** Receives what an attempt learns about the servers, even after it has ended. */
export interface AttemptListener {
  readonly onError: (server: string, error: unknown) => void
  readonly onCounter: (counter: number) => void
}

/** After this many lost compare-and-sets, a request counts as refused. */
const swapsMax = 4

/** Returns a promise and the function that resolves it. */
export function deferred<Value = void>(): readonly [Promise<Value>, (value: Value) => void] {
  let resolve!: (value: Value) => void
  return [new Promise<Value>(settle => (resolve = settle)), resolve]
}

/** @param timeoutMs How long to wait for the answers of each phase. */
export function startAttempt(cluster: Cluster, key: string, timeoutMs: number, listener: AttemptListener): Attempt {
  const { backends, system, needed, writer, now, random, sleep } = cluster
  const [cancelled, cancel] = deferred()
  let isCancelled = false
  let isRefused = false
  const silent = new Set<string>()
  const failed = new Set<string>()
  /** The result of each server's latest request. The next one starts from it, which saves a read. */
  const latest = new Map<string, Promise<Seen | undefined>>()

  const isUnreachable = (): boolean => backends.size - failed.size < needed

  /** Runs the requests to one server in order. */
  function send<Result extends Seen>(
    server: string,
    request: (backend: KvBackend, seen: Seen | undefined) => Promise<Result>,
  ): Promise<Result> {
    const result = (latest.get(server) ?? Promise.resolve(undefined)).then(async seen => {
      silent.add(server)
      try {
        const next = await request(backends.get(server) as KvBackend, seen)
        failed.delete(server)
        return next
      } catch (error) {
        failed.add(server)
        listener.onError(server, error)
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

  async function fetchRecord(backend: KvBackend): Promise<Seen> {
    const text = await backend.get(recordKey(key))
    const record = decodeRecord(key, text)
    listener.onCounter(record.promised.counter)
    return { text, record }
  }

  async function answer(backend: KvBackend, known: Seen | undefined, ask: AcceptorAsk<Register>) {
    let seen = known ?? (await fetchRecord(backend))
    for (let swaps = 0; swaps < swapsMax; swaps++) {
      const { state: record, answer } = acceptor<Register>().answer(seen.record, ask)
      if (record === seen.record) return { ...seen, answer }
      const text = encodeRecord(record)
      if (await backend.compareAndSet(recordKey(key), seen.text, text)) return { text, record, answer }
      seen = await fetchRecord(backend)
      // A driver that resends after reconnecting reports false for a command that it had already run.
      if (seen.text === text) return { ...seen, answer }
    }
    const refusal: AcceptorAnswer<Register> = { kind: 'refused', ballot: noBallot }
    return { ...seen, answer: refusal }
  }

  async function pause(ms: number, until: Promise<unknown> = cancelled): Promise<void> {
    const [over, end] = deferred()
    await Promise.race([sleep(ms, over), until, cancelled]).finally(end)
  }

  return {
    pause,
    silent: () => [...silent],
    isCancelled: () => isCancelled,
    cancel() {
      isCancelled = true
      cancel()
    },
    async read(withTickets) {
      const answers = new Map<string, Seen>()
      const [decided, decide] = deferred()
      for (const server of backends.keys()) {
        send(server, async backend => {
          const ticket = withTickets ? backend.get(turnKey(key)).catch(() => undefined) : undefined
          return { ...(await fetchRecord(backend)), ticket: await ticket }
        }).then(
          seen => answers.set(server, seen).size >= needed && decide(),
          () => isUnreachable() && decide(),
        )
      }
      await pause(timeoutMs, decided)
      if (answers.size >= needed) return answers
      return isUnreachable() ? 'unreachable' : 'timeout'
    },
    async round({ number, counter, propose, graceMs }) {
      const operation = casPrepared(operationId(writer, number), propose, {
        system,
        proposer: `${writer}/${number}`,
        hint: { counter },
        isPromising: false,
        attemptsMax: 1,
        attemptMs: timeoutMs,
        backOffMs: graceMs,
      })
      const signal: AbortSignalLike = {
        aborted: isCancelled,
        addEventListener: (_, abort) => void cancelled.then(abort),
        removeEventListener: () => {},
      }
      const ask = async (server: string, asked: AcceptorAsk<Register>): Promise<AcceptorAnswer<Register>> => {
        const reply = await send(server, (backend, seen) => answer(backend, seen, asked))
        isRefused ||= reply.answer.kind === 'refused'
        return reply.answer
      }
      const outcome = await runOperation(operation, { ask, now, random, sleep, signal })
      if (outcome.kind === 'ok') return outcome.by ?? []
      if (isUnreachable()) return 'unreachable'
      return isRefused ? 'conflict' : 'timeout'
    },
  }
}
