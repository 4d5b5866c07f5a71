/**
 * Keeps strong fields in a database engine instead of on the members. This file assigns the ids of operations
 * and caches registers. `operation.ts` runs each one.
 */

import { type InvariantError, messageOf } from '../../../core/base/error'
import { type OperationId, type Outcome, operationId } from '../../../core/base/outcome'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import type { Attempt, Reply, Started } from '../../../runtime/calls/round'
import {
  type EngineDeadline,
  type EngineEntry,
  type EngineOutcome,
  engineName,
  type StrongEngine,
} from '../../../runtime/engine-adapter'
import { fieldsWith, keysOf, type Plan } from '../../../runtime/plan'
import type { Clock } from '../../../runtime/platform'
import type { Waiters } from '../../../runtime/waiters'
import { capSize } from '../../membership/operations'
import { conflictIn, type OtherVersions } from '../register/field-data'
import type { RegisterChange } from '../wire/messages'
import { dataOf, ended, type Register, type Registers, type Running, registerOf, runRead, runUpdate } from './operation'
import { type CopyReader, copyReader } from './read-replicas'

/** How long `open` waits for an engine. */
const deadlineMs = 1000

/**
 * Skips registers that cannot be read in time: each operation checks the type again.
 *
 * @param names the engine's key for each register.
 * @throws InvariantError `schema`, after closing the engine.
 */
export async function checkTypes(
  engine: StrongEngine,
  plan: Plan,
  clock: Clock,
  names: ReadonlyMap<string, string>,
  versions: OtherVersions,
): Promise<void> {
  let conflict: InvariantError | undefined
  async function check([key, name]: readonly [string, string]): Promise<void> {
    const outcome = await engine.read([name], { deadlineMs })
    const fields = fieldsWith(plan, 'strong').filter(field => field.key === key)
    if (outcome.kind === 'ok') conflict ??= conflictIn(fields, dataOf(outcome.value.map(registerOf)), versions)
  }
  await new Promise<void>(resolve => {
    const cancel = clock.after(deadlineMs, resolve, true)
    void Promise.allSettled([...names].map(check))
      .then(cancel)
      .then(resolve)
  })
  if (conflict === undefined) return
  await Promise.allSettled([engine.close()])
  throw conflict
}

/** The wait for one answer doubles after each timeout, within these bounds, unless the engine is known to be slower. */
const answerMsMin = 3000
const answerMsMax = 24_000
/**
 * The minimum time for which an operation without a deadline is retried. With a slow engine, a multiple of its response
 * time applies.
 */
const triedMs = 10_000
const triedAnswers = 32

interface EngineTiming {
  /** Makes a call with a deadline that fits the engine, and ends by `endMs`. */
  readonly call: <T extends { readonly kind: string }>(
    run: (deadline: EngineDeadline) => Promise<T>,
    endMs?: number,
  ) => Promise<T>
  /** Returns how long the next call may take. */
  readonly answerMs: () => number
  /** Returns how long an operation without a deadline is tried. */
  readonly triedMs: () => number
}

function engineTiming(clock: Clock): EngineTiming {
  /** The times of the last answers, the newest last. */
  let samplesMs: readonly number[] = []
  let doubledMs = 0
  const usualMs = (): number => [...samplesMs].sort((a, b) => a - b)[samplesMs.length >> 1] ?? 0
  const waitMs = (): number => Math.max(answerMsMin, doubledMs, 2 * usualMs())
  return {
    async call(run, endMs = Infinity) {
      const startMs = clock.monotonicMs()
      const givenMs = waitMs()
      const outcome = await run({ deadlineMs: Math.max(1, Math.min(givenMs, endMs - startMs)) })
      const tookMs = Math.min(givenMs, clock.monotonicMs() - startMs)
      if (outcome.kind === 'ok') {
        samplesMs = [...samplesMs.slice(-4), tookMs]
        // A write may take longer than a read, so only a quick answer ends the doubling.
        if (tookMs < answerMsMin / 8) doubledMs = 0
      }
      // A failure after half of the time counts as a timeout, because an adapter may split the time between servers.
      else if (tookMs >= givenMs / 2) doubledMs = Math.max(doubledMs, Math.min(2 * givenMs, answerMsMax))
      return outcome
    },
    answerMs: waitMs,
    triedMs: () => Math.max(triedMs, triedAnswers * usualMs()),
  }
}

/** The number of `unknown` operations whose starting position is remembered for a retry. */
const unresolvedMax = 1000

/** A request for the registers of these keys. Without `change` it is a read. */
export interface EngineAsk {
  readonly keys: readonly string[]
  readonly change?: RegisterChange
  /** For a retry: a position that the register had reached before the first attempt. */
  readonly since?: number
}

/** The strong data of a store, in an engine. */
export interface EngineStrong {
  readonly engine: StrongEngine
  /** Rejects with `InvariantError` `schema` if the engine holds a field as another type. */
  readonly checkTypes: (versions: OtherVersions, client: StrongEngine) => Promise<void>
  /** Runs an operation until it succeeds or is stopped. Only one update of a register may run at a time. */
  readonly start: (asked: EngineAsk, attempt: Attempt) => Started
  readonly timing: EngineTiming
  /** Returns the key of a register in the engine. */
  readonly nameOf: (key: string) => string
  /** Returns how many updates of a register have ended here. */
  readonly updates: (key: string) => number
  /** Reads a register from a read replica, if the engine has any. */
  readonly copies: CopyReader | undefined
  /** Returns why the last call of the engine failed, or undefined if it succeeded. */
  readonly problem: () => string | undefined
}

export interface EngineStrongParts {
  readonly engine: StrongEngine
  readonly store: string
  readonly plan: Plan
  readonly clock: Clock
  readonly random: () => number
  readonly waiters: Waiters
  /** Returns a writer id that is unique across stores and restarts. */
  readonly writer: () => string
}

/** Keeps strong data in an engine. Throws `InvariantError` when a name is too long for it. */
export function engineStrong(parts: EngineStrongParts): EngineStrong {
  const { engine, store, plan, clock, random, waiters, writer } = parts
  const names = new Map(keysOf(fieldsWith(plan, 'strong')).map(key => [key, engineName(store, 'strong', key)]))
  const nameOf = (key: string) => names.get(key) as string
  const timing = engineTiming(clock)
  const silence = `The engine ${engine.label} has not answered yet.`
  /** The registers as this store last wrote them, so that an uncontended update needs no read. */
  const known = new Map<string, Register>()
  /** The revisions after this store's last locked update, to detect other writers. */
  const left = new Map<string, string>()
  const unresolved = new Map<OperationId, Running['since']>()
  const updates = new Map<string, number>()
  let asked = 0
  let unknowns = 0
  let problem: string | undefined

  function registersOf(run: Running, keys: readonly string[], endMs: number): Registers {
    return {
      random,
      bytesMax: () => engine.valueBytesMax,
      placeOf: name => keys.indexOf(plan.agreed.find(field => field.name === name)?.key ?? ''),
      pause: ms => new Promise<void>(resolve => void clock.after(ms, resolve, false)),
      remembered() {
        const all = keys.flatMap(key => known.get(key) ?? [])
        return all.length === keys.length ? all : undefined
      },
      async read() {
        const outcome = await timing.call(deadline => engine.read(keys.map(nameOf), deadline), endMs)
        recordOutcome(run, outcome)
        return outcome.kind === 'ok' ? outcome.value.map(registerOf) : undefined
      },
      async write(writes) {
        for (const key of keys) known.delete(key)
        const swap = await timing.call(deadline => engine.compareAndSet(writes, deadline), endMs)
        recordOutcome(run, swap)
        if (swap.kind !== 'ok') return swap
        run.problem = 'Every attempt conflicted with another write.'
        if (swap.value.kind === 'swapped')
          for (const [at, entry] of swap.value.entries.entries()) known.set(keys[at] as string, registerOf(entry))
        return swap
      },
      update: engine.update && (make => timing.call(deadline => update(run, keys, make, deadline), endMs)),
    }
  }

  /** Caches the result only if no other store has written since the last update. Under contention it would be stale. */
  async function update(
    run: Running,
    keys: readonly string[],
    make: Parameters<NonNullable<Registers['update']>>[0],
    deadline: EngineDeadline,
  ): Promise<EngineOutcome<unknown>> {
    let found: readonly EngineEntry[] = []
    const look = (entries: readonly EngineEntry[]) => {
      found = entries
      return make(entries.map(registerOf))
    }
    const outcome = await (engine.update as NonNullable<StrongEngine['update']>)(keys.map(nameOf), look, deadline)
    recordOutcome(run, outcome)
    if (outcome.kind !== 'ok') return outcome
    const isAlone = found.every(({ revision }, at) => left.get(keys[at] as string) === revision)
    for (const [at, entry] of outcome.value.entries()) {
      const key = keys[at] as string
      left.set(key, entry.revision)
      if (isAlone) known.set(key, registerOf(entry))
    }
    return outcome
  }

  function recordOutcome<T>(run: Running, outcome: EngineOutcome<T>): void {
    problem = outcome.kind === 'ok' ? undefined : outcome.reason
    run.problem = problem ?? run.problem
  }

  /**
   * A register records only each writer's last operation. So the writer id changes after `unknown`, which keeps that
   * operation resumable.
   */
  function named(run: Running): Running & { readonly id: OperationId } {
    run.id ??= operationId(unknowns === 0 ? writer() : `${writer()}~${unknowns}`, ++asked)
    return run as Running & { readonly id: OperationId }
  }

  function remember(outcome: Outcome<NodeReply>, run: Running): void {
    if (outcome.kind !== 'unknown') return
    unknowns++
    capSize(unresolved.set(outcome.operation, run.since), unresolvedMax)
  }

  function start({ keys, change, since: given = 0 }: EngineAsk, attempt: Attempt): Started {
    const { operation, deadlineAtMs = Infinity, isPatient } = attempt
    const isRetry = change !== undefined && attempt.isRetry
    const since = isRetry ? (unresolved.get(operation as OperationId) ?? keys.map(() => given)) : undefined
    const run: Running = { id: operation, isRetry, since, isOpen: isRetry, isOver: false, problem: silence }
    const registers = registersOf(run, keys, isPatient ? Infinity : deadlineAtMs)
    if (change !== undefined) named(run)
    let reply: Reply | undefined
    function finish(outcome: Reply): Reply {
      if (reply !== undefined) return reply
      reply = outcome
      run.isOver = true
      remember(reply, run)
      if (change !== undefined) for (const key of keys) updates.set(key, (updates.get(key) ?? 0) + 1)
      copies?.moved()
      return reply
    }
    const outcome = Promise.resolve()
      .then(() => (change === undefined ? runRead(run, registers) : runUpdate(named(run), change, registers)))
      // The function returned something other than plain data, or the entry is not a register.
      .catch(error => ended(run, `${engine.label}: ${messageOf(error)}`))
      .then(finish)
    return { operation: run.id, outcome, stop: reason => finish(ended(run, `${run.problem} ${reason}`)) }
  }

  const copies = engine.copies && copyReader({ copies: engine.copies, waiters, nameOf })
  return {
    engine,
    checkTypes: (versions, client) => checkTypes(client, plan, clock, names, versions),
    start,
    timing,
    nameOf,
    updates: key => updates.get(key) ?? 0,
    copies: copies?.read,
    problem: () => problem,
  }
}
