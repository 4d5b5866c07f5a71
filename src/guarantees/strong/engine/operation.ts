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

/** Applies a change at most once. */
export async function runUpdate(
  run: Running & { readonly id: OperationId },
  make: RegisterChange,
  registers: Registers,
): Promise<Outcome<NodeReply>> {
  const { read, write, pause, random } = registers
  let found = run.isRetry ? undefined : registers.remembered()
  let isFresh = false
  let mayBeDone = run.isRetry
  let sent: readonly Register[] | undefined
  for (let setbacks = 0; !run.isOver; ) {
    if (found === undefined && registers.update !== undefined) {
      const locked = await runLocked(run, make, registers, sent)
      if (locked.outcome !== undefined) return locked.outcome
      sent = locked.sent
      mayBeDone = true
      await pause(backOffMs(failureMs, ++setbacks, random()))
      continue
    }
    if (found === undefined) {
      found = await read()
      isFresh = true
    }
    if (found === undefined) {
      await pause(backOffMs(failureMs, ++setbacks, random()))
      continue
    }
    if (sent !== undefined && hasOtherRevision(found, sent)) run.isOpen = run.isRetry
    const next = nextOf(run, make, found, registers)
    if (next.writes === undefined && (isFresh || next.outcome.kind !== 'ok')) return next.outcome
    sent = found
    found = undefined
    // An update that changes nothing is a read, so it cannot rely on cached registers.
    if (next.writes === undefined || run.isOver) continue
    const wasOpen = run.isOpen
    run.isOpen = true
    const swap = await write(next.writes)
    if (swap.kind === 'ok' && swap.value.kind === 'swapped') return next.outcome
    // An earlier write may still be in flight, or may be the one that changed the register.
    if (swap.kind !== 'unknown') run.isOpen = wasOpen
    mayBeDone ||= swap.kind === 'unknown'
    // No attempt has taken effect, so none of the rows that the register has dropped so far recorded this operation.
    if (!mayBeDone) run.since = undefined
    // The backoff shrinks again after many conflicts, so that a starved writer gets priority.
    if (++setbacks > 1) await pause(backOffMs(conflictMs, Math.max(1, Math.min(setbacks - 1, 10 - setbacks)), random()))
  }
  return ended(run, run.problem)
}

/**
 * Changes the registers under a lock. Without an outcome the engine has not answered, and the write may still take
 * effect.
 */
async function runLocked(
  run: Running & { readonly id: OperationId },
  make: RegisterChange,
  registers: Registers,
  sent: readonly Register[] | undefined,
): Promise<{ readonly outcome?: Outcome<NodeReply>; readonly sent: readonly Register[] | undefined }> {
  let next: ReturnType<typeof nextOf> | undefined
  let thrown: { readonly error: unknown } | undefined
  let found = sent
  let wasOpen = run.isOpen
  const swap = await registers.update?.(now => {
    if (sent !== undefined && hasOtherRevision(now, sent)) wasOpen = run.isRetry
    run.isOpen = wasOpen
    if (run.isOver) return undefined
    found = now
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
  if (swap?.kind === 'ok') return { outcome: next?.outcome ?? ended(run, run.problem), sent: found }
  if (swap?.kind !== 'unknown') run.isOpen = wasOpen
  return { sent: found }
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
