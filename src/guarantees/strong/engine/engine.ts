/**
 * Keeps strong fields in a database engine instead of on the members. This file starts operations and assigns their
 * ids. `operation.ts` runs each one, and `registers.ts` calls the engine.
 */

import { type InvariantError, messageOf } from '../../../core/base/error'
import { type OperationId, operationId } from '../../../core/base/outcome'
import type { Attempt, Reply, Started } from '../../../runtime/calls/round'
import { engineName, type StrongEngine } from '../../../runtime/engine-adapter'
import { fieldsWith, keysOf, type Plan } from '../../../runtime/plan'
import type { Clock } from '../../../runtime/platform'
import type { Waiters } from '../../../runtime/waiters'
import { capSize } from '../../membership/operations'
import { conflictIn, type OtherVersions } from '../register/field-data'
import type { RegisterChange } from '../wire/messages'
import { dataOf, ended, type Running, registerOf, runRead, runUpdate } from './operation'
import { type CopyReader, copyReader } from './read-replicas'
import { type EngineAccess, registersOf } from './registers'
import { type EngineTiming, engineTiming } from './timing'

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

export interface EngineStrongInputs {
  readonly engine: StrongEngine
  readonly store: string
  readonly plan: Plan
  readonly clock: Clock
  readonly random: () => number
  readonly waiters: Waiters
  /** Returns a writer id that is unique across stores and restarts. */
  readonly writer: () => string
}

/** The state that all operations of a store share. */
interface Operations {
  readonly access: EngineAccess
  readonly writer: () => string
  readonly copies: ReturnType<typeof copyReader> | undefined
  /** The problem of an operation until the engine answers. */
  readonly silence: string
  /** Where the registers stood before each `unknown` operation. */
  readonly unresolved: Map<OperationId, Running['since']>
  /** How many updates of each register have ended. */
  readonly updates: Map<string, number>
  idCount: number
  unknownCount: number
}

/** Keeps strong data in an engine. Throws `InvariantError` when a name is too long for it. */
export function engineStrong(inputs: EngineStrongInputs): EngineStrong {
  const { engine, store, plan, clock, random, waiters, writer } = inputs
  const names = new Map(keysOf(fieldsWith(plan, 'strong')).map(key => [key, engineName(store, 'strong', key)]))
  const nameOf = (key: string): string => names.get(key) as string
  const timing = engineTiming(clock)
  const access: EngineAccess = {
    engine,
    plan,
    clock,
    random,
    timing,
    nameOf,
    known: new Map(),
    leftRevisions: new Map(),
    problem: undefined,
  }
  const operations: Operations = {
    access,
    writer,
    copies: engine.copies && copyReader({ copies: engine.copies, waiters, nameOf }),
    silence: `The engine ${engine.label} has not answered yet.`,
    unresolved: new Map(),
    updates: new Map(),
    idCount: 0,
    unknownCount: 0,
  }
  return {
    engine,
    checkTypes: (versions, client) => checkTypes(client, plan, clock, names, versions),
    start: (asked, attempt) => start(operations, asked, attempt),
    timing,
    nameOf,
    updates: key => operations.updates.get(key) ?? 0,
    copies: operations.copies?.read,
    problem: () => access.problem,
  }
}

function start(operations: Operations, asked: EngineAsk, attempt: Attempt): Started {
  const { access, unresolved, silence } = operations
  const { keys, change, since: given = 0 } = asked
  const { operation, deadlineAtMs = Infinity, isPatient } = attempt
  const isRetry = change !== undefined && attempt.isRetry
  const since = isRetry ? (unresolved.get(operation as OperationId) ?? keys.map(() => given)) : undefined
  const run: Running = { id: operation, isRetry, since, isOpen: isRetry, isOver: false, problem: silence }
  const registers = registersOf(access, run, keys, isPatient ? Infinity : deadlineAtMs)
  if (change !== undefined) run.id ??= nextId(operations)
  let reply: Reply | undefined
  function finish(outcome: Reply): Reply {
    if (reply !== undefined) return reply
    reply = outcome
    run.isOver = true
    recordEnd(operations, asked, run, reply)
    return reply
  }
  const outcome = Promise.resolve()
    .then(() => (change === undefined ? runRead(run, registers) : runUpdate(run as RunningUpdate, change, registers)))
    // The function returned something other than plain data, or the entry is not a register.
    .catch(error => ended(run, `${access.engine.label}: ${messageOf(error)}`))
    .then(finish)
  return { operation: run.id, outcome, stop: reason => finish(ended(run, `${run.problem} ${reason}`)) }
}

type RunningUpdate = Running & { readonly id: OperationId }

/**
 * A register records only each writer's last operation. So the writer id changes after `unknown`, which keeps that
 * operation resumable.
 */
function nextId(operations: Operations): OperationId {
  const { writer, unknownCount } = operations
  return operationId(unknownCount === 0 ? writer() : `${writer()}~${unknownCount}`, ++operations.idCount)
}

function recordEnd(operations: Operations, { keys, change }: EngineAsk, run: Running, reply: Reply): void {
  const { unresolved, updates, copies } = operations
  if (reply.kind === 'unknown') {
    operations.unknownCount++
    capSize(unresolved.set(reply.operation, run.since), unresolvedMax)
  }
  if (change !== undefined) for (const key of keys) updates.set(key, (updates.get(key) ?? 0) + 1)
  copies?.moved()
}

/** How long `open` waits for an engine. */
const deadlineMs = 1000

/**
 * Skips registers that cannot be read in time: each operation checks the type again.
 *
 * @param names the engine's key for each register.
 * @throws InvariantError `schema`, after closing the engine.
 */
async function checkTypes(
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
