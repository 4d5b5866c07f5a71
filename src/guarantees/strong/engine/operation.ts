/**
 * One strong operation in a database engine: read, change and compare-and-set, until it succeeds or the caller stops
 * waiting.
 *
 * After an `unknown` write, a read shows whether the registers record the operation. An unanswered write can no longer
 * take effect once a register has another revision. So an operation is applied at most once, however often it is sent.
 * `engine.ts` assigns their ids.
 */

import { failed, type OperationId, type Outcome, ok, unknown } from '../../../core/base/outcome'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import { type Applied, applyOnce, type CasRow, type CasState, emptyCasState } from '../../../quorum/protocols/cas-state'
import { backOffMs } from '../../../quorum/protocols/rounds'
import type { EngineEntry, EngineOutcome, EngineSwap, EngineWrite } from '../../../runtime/engine-adapter'
import { decodeRegister, encodeRegister } from '../register/codec'
import { checkData, checkResult, fieldOfEntry, type RegisterValue } from '../register/register-value'
import { trimRows, withinBytes } from '../register/results'
import type { RegisterChange } from '../wire/messages'

// As in CASPaxos (`quorum/protocols/cas-state.ts`), a register has a row with each writer's last operation. A
// transaction over several registers is recorded in each of them.

/** A decoded register with its entry in the engine. */
export interface Register {
  readonly entry: EngineEntry
  readonly state: CasState<RegisterValue>
}

export interface Change {
  readonly id: OperationId
  readonly make: RegisterChange
  /** The operation count of each register before the first attempt. */
  readonly since: readonly number[]
  /** Returns the index of a field's register, or -1 for a field that the schema lacks. */
  readonly placeOf: (name: string) => number
}

/** How many writers' last operations a register remembers. */
const rowsMax = 128

/** Throws `DecodeError` if the entry is not a register. */
export function registerOf(entry: EngineEntry): Register {
  return { entry, state: entry.value === undefined ? emptyCasState() : decodeRegister(entry.value) }
}

/**
 * Encodes a register. If it exceeds the engine's size limit, the stored results of operations are dropped first, and
 * then the oldest rows.
 */
export function bytesOfRegister(state: CasState<RegisterValue>, bytesMax: number): Uint8Array {
  let bytes = encodeRegister(state)
  if (bytes.length <= bytesMax) return bytes
  let { dropped } = state
  for (let rows = withinBytes(state.rows, 0); ; ) {
    bytes = encodeRegister({ ...state, dropped, rows })
    if (bytes.length <= bytesMax || rows.length <= 1) return bytes
    const spare = Math.ceil(rows.length / 4)
    dropped = (rows[spare - 1] as CasRow).place
    rows = rows.slice(spare)
  }
}

/** The data of all registers, by name. */
export function dataOf(registers: readonly Register[]): RegisterValue {
  if (registers.length === 1) return registers[0]?.state.value ?? {}
  return Object.assign({}, ...registers.map(({ state }) => state.value))
}

/** Applies a change to all registers or to none. Its function runs once, and its errors propagate. */
export function changed(registers: readonly Register[], change: Change): readonly Applied<RegisterValue, unknown>[] {
  const { id, make, since, placeOf } = change
  const before = dataOf(registers)
  let made: ReturnType<RegisterChange> | undefined
  return registers.map(({ state }, at) =>
    applyOnce<RegisterValue, unknown>(
      state,
      (value = {}, version) => {
        made ??= make(before, version)
        const result = checkResult(made.result)
        if (made.data === before) return { value: state.value, result, rows: trimRows }
        const next =
          registers.length === 1
            ? made.data
            : ownEntriesOf(made.data, value, name => placeOf(fieldOfEntry(name)) === at)
        return { value: next === value ? state.value : checkData(next), result, rows: trimRows }
      },
      { id, since: since[at] as number, rowsMax },
    ),
  )
}

/** Returns the entries of one of several registers, or `before` itself if none has changed. */
function ownEntriesOf(data: RegisterValue, before: RegisterValue, isOurs: (name: string) => boolean): RegisterValue {
  const names = Object.keys(data).filter(name => Object.hasOwn(before, name) || isOurs(name))
  const isSame = names.every(name => data[name] === before[name])
  return isSame ? before : Object.fromEntries(names.map(name => [name, data[name] as RegisterValue[string]]))
}

/** The mutable state of a running operation. */
export interface Running {
  /** Undefined for a read, and until an update starts. */
  id: OperationId | undefined
  /** True if an earlier call may have attempted it. */
  readonly isRetry: boolean
  /** The operation count of each register before the first attempt, once it is known. */
  since: readonly number[] | undefined
  /** True if a write was sent that may still take effect. */
  isOpen: boolean
  /** True once the caller has stopped waiting. Nothing more is sent. */
  isOver: boolean
  /** The reason for the latest failure. */
  problem: string
}

/** Access to the registers of one operation. */
export interface Registers {
  /** Returns the engine's limit for one register. */
  readonly bytesMax: () => number
  readonly placeOf: (name: string) => number
  /** Returns the registers as this store last wrote them, unless another writer is likely to have changed them. */
  readonly remembered: () => readonly Register[] | undefined
  /** Resolves to undefined if the engine does not answer. */
  readonly read: () => Promise<readonly Register[] | undefined>
  readonly write: (writes: readonly EngineWrite[]) => Promise<EngineOutcome<EngineSwap>>
  /** Reads and writes under a lock, if the engine has locks. */
  readonly update?:
    | ((make: (found: readonly Register[]) => readonly EngineWrite[] | undefined) => Promise<EngineOutcome<unknown>>)
    | undefined
  readonly pause: (ms: number) => Promise<void>
  readonly random: () => number
}

/** The first backoff after a conflict, and after a failure of the engine. */
const conflictMs = 4
const failureMs = 40

/** Retries until the engine answers. */
export async function runRead(run: Running, { read, pause, random }: Registers): Promise<Outcome<NodeReply>> {
  for (let failures = 1; !run.isOver; failures++) {
    const registers = await read()
    if (registers !== undefined)
      return ok({ kind: 'data', data: dataOf(registers), version: registers[0]?.state.version ?? 0 })
    await pause(backOffMs(failureMs, failures, random()))
  }
  return failed(run.problem)
}

/** An update, and what its attempts so far have left behind. */
interface Updating {
  readonly run: Running & { readonly id: OperationId }
  readonly make: RegisterChange
  readonly registers: Registers
  /** The registers on which the latest attempt was based. */
  sent: readonly Register[] | undefined
  /** True if an attempt may have taken effect. */
  mayBeDone: boolean
  /** The number of conflicts and failures. */
  setbacks: number
}

/** The outcome of an update, or undefined if it needs another attempt. */
type Attempt = Promise<Outcome<NodeReply> | undefined>

/** Applies a change at most once. The first attempt skips the read if the registers are cached. */
export async function runUpdate(
  run: Updating['run'],
  make: RegisterChange,
  registers: Registers,
): Promise<Outcome<NodeReply>> {
  const updating: Updating = { run, make, registers, sent: undefined, mayBeDone: run.isRetry, setbacks: 0 }
  const cached = run.isRetry ? undefined : registers.remembered()
  let outcome = cached === undefined || run.isOver ? undefined : await trySwap(updating, cached, false)
  while (outcome === undefined && !run.isOver)
    outcome = await (registers.update === undefined ? tryAfterRead(updating) : tryLocked(updating))
  return outcome ?? ended(run, run.problem)
}

async function tryAfterRead(updating: Updating): Attempt {
  const found = await updating.registers.read()
  if (found !== undefined) return trySwap(updating, found, true)
  await pauseAfterFailure(updating)
  return undefined
}

function pauseAfterFailure(updating: Updating): Promise<void> {
  const { pause, random } = updating.registers
  return pause(backOffMs(failureMs, ++updating.setbacks, random()))
}

/** Changes the registers if they are still as `found`. `isFresh` is false if those come from the cache. */
async function trySwap(updating: Updating, found: readonly Register[], isFresh: boolean): Attempt {
  const { run, make, registers, sent } = updating
  // A write for an earlier revision can no longer take effect.
  if (sent !== undefined && hasOtherRevision(found, sent)) run.isOpen = run.isRetry
  const next = nextOf(run, make, found, registers)
  updating.sent = found
  // An update that changes nothing is a read, so it cannot rely on cached registers.
  if (next.writes === undefined) return isFresh || next.outcome.kind !== 'ok' ? next.outcome : undefined
  if (run.isOver) return undefined
  const wasOpen = run.isOpen
  run.isOpen = true
  const swap = await registers.write(next.writes)
  if (swap.kind === 'ok' && swap.value.kind === 'swapped') return next.outcome
  if (swap.kind === 'unknown') updating.mayBeDone = true
  // An earlier write may still be in flight, or may be the one that changed the register.
  else run.isOpen = wasOpen
  // No attempt has taken effect, so none of the rows that the register has dropped so far recorded this operation.
  if (!updating.mayBeDone) run.since = undefined
  const setbacks = ++updating.setbacks
  // The backoff shrinks again after many conflicts, so that a starved writer gets priority.
  const level = Math.max(1, Math.min(setbacks - 1, 10 - setbacks))
  if (setbacks > 1) await registers.pause(backOffMs(conflictMs, level, registers.random()))
  return undefined
}

/** Changes the registers under a lock. If the engine does not answer, the write may still take effect. */
async function tryLocked(updating: Updating): Attempt {
  const { run, make, registers, sent } = updating
  let next: ReturnType<typeof nextOf> | undefined
  let thrown: { readonly error: unknown } | undefined
  let wasOpen = run.isOpen
  const swap = await registers.update?.(now => {
    if (sent !== undefined && hasOtherRevision(now, sent)) wasOpen = run.isRetry
    run.isOpen = wasOpen
    if (run.isOver) return undefined
    updating.sent = now
    try {
      next = nextOf(run, make, now, registers)
    } catch (error) {
      thrown = { error }
      return undefined
    }
    if (next.writes !== undefined) run.isOpen = true
    return next.writes
  })
  if (thrown !== undefined) throw thrown.error
  if (swap?.kind === 'ok') return next?.outcome ?? ended(run, run.problem)
  if (swap?.kind !== 'unknown') run.isOpen = wasOpen
  updating.mayBeDone = true
  await pauseAfterFailure(updating)
  return undefined
}

/** Stops an operation, and returns `unknown` if it may still take effect. */
export function ended(run: Running, reason: string): Outcome<NodeReply> {
  run.isOver = true
  return run.id !== undefined && run.isOpen ? unknown(run.id, reason) : failed(reason)
}

function hasOtherRevision(found: readonly Register[], sent: readonly Register[]): boolean {
  return found.some(({ entry }, at) => entry.revision !== sent[at]?.entry.revision)
}

/** Returns the outcome, and the writes that must succeed first, if any. */
function nextOf(
  run: Running & { readonly id: OperationId },
  make: RegisterChange,
  found: readonly Register[],
  { placeOf, bytesMax }: Registers,
): { readonly outcome: Outcome<NodeReply>; readonly writes: readonly EngineWrite[] | undefined } {
  run.since ??= found.map(({ state }) => state.places)
  const applied = changed(found, { id: run.id, make, since: run.since, placeOf })
  const writes: EngineWrite[] = []
  let isSame = true
  for (const [at, each] of applied.entries()) {
    if (each.kind === 'lost') return { outcome: unknown(run.id, each.reason), writes: undefined }
    const { entry, state } = found[at] as Register
    isSame &&= each.state.value === state.value
    writes.push({ key: entry.key, revision: entry.revision, value: bytesOfRegister(each.state, bytesMax()) })
  }
  const first = applied[0] as Extract<(typeof applied)[number], { kind: 'done' }>
  const place = (found[0] as Register).state.places
  const outcome = ok<NodeReply>({ kind: 'updated', result: first.result, version: first.version, place })
  // Even an unchanged value is written while an earlier write is unanswered, so that it cannot take effect later.
  return { outcome, writes: first.isAgain || (isSame && !run.isOpen) ? undefined : writes }
}
