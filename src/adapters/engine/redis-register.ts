/** Linearizable registers on a majority of Redis servers: the proposer of CASPaxos. */
import { type OperationId, operationId } from '../../core/base/operation-id'
import type { AcceptorAnswer, AcceptorAsk } from '../../quorum/protocols/acceptor'
import type { CasAnswer, CasHint, CasOperation, CasOptions } from '../../quorum/protocols/cas-operation'
import { casChange, casRead } from '../../quorum/protocols/cas-paxos'
import type { CasChange } from '../../quorum/protocols/cas-state'
import { runOperation } from '../../quorum/protocols/run-operation'
import type { QuorumSystem } from '../../quorum/systems/quorums'
import type { EngineDeadline, EngineEntry, EngineOutcome, EngineSwap, EngineWrite } from '../../store/engine-adapter'
import type { RedisLink } from './redis-link'
import { askMember, type RedisState } from './redis-member'
import { addTo, conflict, mapOk, removeFrom, swapped, timeLeft } from './requests'

/** A key's revision counts how often its value was replaced. */
const entryOf = (key: string, value: Uint8Array | undefined, version = 0): EngineEntry => ({
  key,
  value,
  revision: `${version}`,
})

/** The registers, by key. */
export interface RedisRegisters {
  /** Reads without side effects. Resolves to undefined unless a majority agrees, as during a write or an outage. */
  readonly look: (key: string, deadline: EngineDeadline) => Promise<EngineEntry | undefined>
  /** Reads with a full Paxos round, which also completes an interrupted write. */
  readonly read: (key: string, deadline: EngineDeadline) => Promise<EngineOutcome<EngineEntry>>
  /** Replaces the value, at most once, if the key has the expected revision. */
  readonly replace: (write: EngineWrite, deadline: EngineDeadline) => Promise<EngineOutcome<EngineSwap>>
}

/**
 * A register remembers the last operation of this many writers, to detect retries. An operation lasts seconds, in which
 * more writers are rare.
 */
const rowsMax = 32
/** High enough that the deadline ends an operation first. */
const attemptsMax = 10_000

export function redisRegisters(links: ReadonlyMap<string, RedisLink>, system: QuorumSystem): RedisRegisters {
  // A unique proposer name, so that no ballot is used for two values.
  const self = [...crypto.getRandomValues(new Uint32Array(3))].map(part => part.toString(36)).join('')
  const hints = new Map<string, CasHint<Uint8Array>>()
  /**
   * The writer ids in use, by key. A writer's operations must arrive in order, so concurrent ones need different ids.
   */
  const writing = new Map<string, Set<string>>()
  /** The last error of each failing member. */
  const problems = new Map<string, string>()
  let runs = 0

  async function ask(to: string, key: string, asked: Parameters<typeof askMember>[3], deadline: EngineDeadline) {
    const outcome = await askMember(links.get(to) as RedisLink, to, key, asked, deadline)
    if (outcome.kind === 'ok' && outcome.value.kind !== 'stranger') {
      problems.delete(to)
      return outcome.value
    }
    const problem =
      outcome.kind === 'ok'
        ? `${to} is new or was restarted. Call introduceRedis for a new set of servers, or replaceRedis after a restart.`
        : outcome.reason
    problems.set(to, problem)
    throw Object.assign(new Error(problem), { isCertain: outcome.kind !== 'unknown' })
  }

  async function run<Result>(
    key: string,
    writer: string,
    operation: (id: OperationId, options: CasOptions<Uint8Array>) => CasOperation<Uint8Array, Result>,
    deadline: EngineDeadline,
  ): Promise<EngineOutcome<CasAnswer<Uint8Array, Result>>> {
    const left = timeLeft(deadline)
    const number = ++runs
    const hint = hints.get(key)
    // A hint holds a promise, which only one operation may use.
    hints.delete(key)
    const options = { system, proposer: `${self}#${number}`, hint, rowsMax, attemptsMax }
    const outcome = await runOperation(operation(operationId(writer, number), options), {
      ask: (to, asked: AcceptorAsk<RedisState>) => ask(to, key, asked, left()) as Promise<AcceptorAnswer<RedisState>>,
      now: Date.now,
      random: () => (crypto.getRandomValues(new Uint32Array(1))[0] as number) / 2 ** 32,
      sleep,
      signal: AbortSignal.timeout(Math.max(1, Math.ceil(deadline.deadlineMs))),
    })
    if (outcome.kind !== 'ok')
      return { kind: outcome.kind, reason: `${outcome.reason} ${[...problems.values()].join('; ')}` }
    hints.set(key, outcome.value.hint)
    return outcome
  }

  return {
    look(key, deadline) {
      const seen = new Map<string, number>()
      return new Promise(resolve => {
        const answers = system.members.map(async member => {
          const answer = await ask(member, key, { kind: 'look' }, deadline)
          if (answer.kind !== 'found') return
          // A value that a majority accepted is chosen, and a newer chosen value would have reached one of them.
          const count = (seen.get(answer.ballot) ?? 0) + 1
          seen.set(answer.ballot, count)
          if (count > system.members.length / 2) resolve(entryOf(key, answer.value?.value, answer.value?.version))
        })
        void Promise.allSettled(answers).then(() => resolve(undefined))
      })
    },
    async read(key, deadline) {
      const outcome = await run(key, self, casRead<Uint8Array>, deadline)
      return mapOk(outcome, ({ result, version }) => entryOf(key, result, version))
    },
    async replace({ key, revision, value }, deadline) {
      let writer = self
      for (let at = 1; writing.get(key)?.has(writer); at++) writer = `${self}.${at}`
      addTo(writing, key, writer)
      const sent = value?.slice()
      const change: CasChange<Uint8Array, boolean> = (before, version) =>
        version === Number(revision) ? { value: sent, result: true } : { value: before, result: false }
      const outcome = await run(key, writer, (id, options) => casChange(id, change, options), deadline)
      removeFrom(writing, key, writer)
      return mapOk(outcome, ({ result, version }) => (result ? swapped([entryOf(key, value, version)]) : conflict()))
    },
  }
}

function sleep(ms: number, over: Promise<void>): Promise<void> {
  return new Promise(resolve => {
    const timer = setTimeout(resolve, ms)
    void over.then(() => {
      clearTimeout(timer)
      resolve()
    })
  })
}
