/** Linearizable registers on a majority of Redis servers: the proposer of CASPaxos. */
import { type OperationId, operationId } from '../../core/base/operation-id'
import type { Outcome } from '../../core/base/outcome'
import type { AcceptorAnswer, AcceptorAsk } from '../../quorum/protocols/acceptor'
import type { CasAnswer, CasHint, CasOperation, CasOptions } from '../../quorum/protocols/cas-operation'
import { casChange, casRead } from '../../quorum/protocols/cas-paxos'
import type { CasChange } from '../../quorum/protocols/cas-state'
import { runOperation } from '../../quorum/protocols/run-operation'
import type { QuorumSystem } from '../../quorum/systems/quorums'
import type { EngineDeadline } from '../../store/engine-adapter'
import type { RedisLink } from './redis-link'
import { askMember, type RedisState } from './redis-member'

/** The value of a key and how often it was replaced; undefined and 0 for one that was never written. */
export type Versioned = Pick<RedisState, 'value' | 'version'>

/** The registers, by key. */
export interface RedisRegisters {
  /** Reads without side effects. Resolves to undefined unless a majority agrees, as during a write or an outage. */
  readonly look: (key: string, deadline: EngineDeadline) => Promise<Versioned | undefined>
  /** Reads with a full Paxos round, which also completes an interrupted write. */
  readonly read: (key: string, deadline: EngineDeadline) => Promise<Outcome<Versioned>>
  /** Replaces the value, at most once, if the key has the expected version. The result has the version afterwards. */
  readonly replace: (
    key: string,
    expected: number,
    value: Uint8Array | undefined,
    deadline: EngineDeadline,
  ) => Promise<Outcome<{ readonly isReplaced: boolean; readonly version: number }>>
  /** Returns the last error of each failing member, or an empty string. */
  readonly problems: () => string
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
  const problems = new Map<string, string>()
  let runs = 0

  async function ask(to: string, key: string, asked: Parameters<typeof askMember>[3], deadline: EngineDeadline) {
    const outcome = await askMember(links.get(to) as RedisLink, to, key, asked, deadline)
    const isStranger = outcome.kind === 'ok' && outcome.value.kind === 'stranger'
    if (outcome.kind !== 'ok') problems.set(to, outcome.reason)
    else if (isStranger)
      problems.set(
        to,
        `${to} is new or was restarted. Call introduceRedis for a new set of servers, or replaceRedis after a restart.`,
      )
    else problems.delete(to)
    if (outcome.kind === 'ok' && !isStranger) return outcome.value
    throw Object.assign(new Error(problems.get(to)), { isCertain: outcome.kind !== 'unknown' })
  }

  async function run<Result>(
    key: string,
    writer: string,
    operation: (id: OperationId, options: CasOptions<Uint8Array>) => CasOperation<Uint8Array, Result>,
    { deadlineMs }: EngineDeadline,
  ): Promise<Outcome<CasAnswer<Uint8Array, Result>>> {
    const endMs = performance.now() + deadlineMs
    const number = ++runs
    const hint = hints.get(key)
    // A hint holds a promise, which only one operation may use.
    hints.delete(key)
    const options = { system, proposer: `${self}#${number}`, hint, rowsMax, attemptsMax }
    const outcome = await runOperation(operation(operationId(writer, number), options), {
      ask: (to, asked: AcceptorAsk<RedisState>) =>
        ask(to, key, asked, { deadlineMs: endMs - performance.now() }) as Promise<AcceptorAnswer<RedisState>>,
      now: Date.now,
      random: () => (crypto.getRandomValues(new Uint32Array(1))[0] as number) / 2 ** 32,
      sleep,
      signal: AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs))),
    })
    if (outcome.kind === 'ok') hints.set(key, outcome.value.hint)
    return outcome
  }

  return {
    problems: () => [...problems.values()].join('; '),
    look(key, deadline) {
      const seen = new Map<string, number>()
      return new Promise(resolve => {
        const answers = system.members.map(async member => {
          const answer = await ask(member, key, { kind: 'look' }, deadline)
          if (answer.kind !== 'found') return
          // A value that a majority accepted is chosen, and a newer chosen value would have reached one of them.
          const count = (seen.get(answer.ballot) ?? 0) + 1
          seen.set(answer.ballot, count)
          const { value, version } = answer.value ?? { value: undefined, version: 0 }
          if (count > system.members.length / 2) resolve({ value, version })
        })
        void Promise.allSettled(answers).then(() => resolve(undefined))
      })
    },
    async read(key, deadline) {
      const outcome = await run(key, self, (id, options) => casRead<Uint8Array>(id, options), deadline)
      if (outcome.kind !== 'ok') return outcome
      const { result: value, version } = outcome.value
      return { ...outcome, value: { value, version } }
    },
    async replace(key, expected, value, deadline) {
      const writers = writing.get(key) ?? new Set()
      writing.set(key, writers)
      let writer = self
      for (let at = 1; writers.has(writer); at++) writer = `${self}.${at}`
      writers.add(writer)
      const change: CasChange<Uint8Array, boolean> = (before, version) =>
        version === expected ? { value, result: true } : { value: before, result: false }
      const outcome = await run(key, writer, (id, options) => casChange(id, change, options), deadline)
      writers.delete(writer)
      if (writers.size === 0) writing.delete(key)
      if (outcome.kind !== 'ok') return outcome
      const { result: isReplaced, version } = outcome.value
      return { ...outcome, value: { isReplaced, version } }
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
