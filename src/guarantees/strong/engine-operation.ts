/**
 * One operation on strong data in an engine: read, change, compare-and-set, until it is done or nobody waits any more.
 *
 * An `unknown` of the engine is followed by a read: the registers say whether the operation is in them. What was sent
 * and not answered can no longer take effect once a register has another revision. So it is done once, however often it
 * is sent. Left out: its turn and its name (`engine.ts`), and what registers hold (`engine-registers.ts`).
 */
import type { OperationId } from '../../core/base/operation-id'
import { failed, type Outcome, ok, unknown } from '../../core/base/outcome'
import type { NodeReply } from '../../node/node-event'
import { backOffMs } from '../../quorum/protocols/round'
import type { EngineOutcome, EngineSwap, EngineWrite } from '../../store/engine-adapter'
import { bytesOfRegister, changed, dataOf, type Register } from './engine-registers'
import type { RegisterChange } from './messages'

/** An operation that goes on. */
export interface Running {
  /** Undefined for a read, and before it has a name. */
  id: OperationId | undefined
  /** Whether an earlier call may have tried it. */
  readonly isRetry: boolean
  /** The places of the registers before it was tried for the first time, once that is known. */
  since: readonly number[] | undefined
  /** Whether something was sent that may still take effect. */
  isOpen: boolean
  /** Nobody waits any more: nothing is sent from now on. */
  isOver: boolean
  /** What went wrong last. */
  problem: string
}

/** What an operation works with: the registers that it concerns. */
export interface Registers {
  /** Returns the engine's limit for one register. */
  readonly bytesMax: () => number
  readonly placeOf: (name: string) => number
  /** As this store has left them, if nobody is known to have come since. */
  readonly remembered: () => readonly Register[] | undefined
  /** As they are; undefined when the engine has not answered. */
  readonly read: () => Promise<readonly Register[] | undefined>
  readonly write: (writes: readonly EngineWrite[]) => Promise<EngineOutcome<EngineSwap>>
  /** Reads and writes while nobody else does, where the engine can lock. */
  readonly update?:
    | ((make: (found: readonly Register[]) => readonly EngineWrite[] | undefined) => Promise<EngineOutcome<unknown>>)
    | undefined
  readonly pause: (ms: number) => Promise<void>
  readonly random: () => number
}

/** How long others are left alone after a conflict, and the engine after a failure, at first. */
const conflictMs = 4
const failureMs = 40

/** Reads until there is an answer. */
export async function runRead(run: Running, { read, pause, random }: Registers): Promise<Outcome<NodeReply>> {
  for (let failures = 1; !run.isOver; failures++) {
    const registers = await read()
    if (registers !== undefined)
      return ok({ kind: 'data', data: dataOf(registers), version: registers[0]?.state.version ?? 0 })
    await pause(backOffMs(failureMs, failures, random()))
  }
  return failed(run.problem)
}

/** Changes the registers, once. */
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
  for (let troubles = 0; !run.isOver; ) {
    if (found === undefined && registers.update !== undefined) {
      const locked = await runLocked(run, make, registers, sent)
      if (locked.outcome !== undefined) return locked.outcome
      sent = locked.sent
      mayBeDone = true
      await pause(backOffMs(failureMs, ++troubles, random()))
      continue
    }
    if (found === undefined) {
      found = await read()
      isFresh = true
    }
    if (found === undefined) {
      await pause(backOffMs(failureMs, ++troubles, random()))
      continue
    }
    if (sent !== undefined && isAnother(found, sent)) run.isOpen = run.isRetry
    const next = nextOf(run, make, found, registers)
    if (next.writes === undefined && (isFresh || next.outcome.kind !== 'ok')) return next.outcome
    sent = found
    found = undefined
    // What changes nothing is a read, and what is remembered may be old.
    if (next.writes === undefined || run.isOver) continue
    const wasOpen = run.isOpen
    run.isOpen = true
    const swap = await write(next.writes)
    if (swap.kind === 'ok' && swap.value.kind === 'swapped') return next.outcome
    // What was sent before it may still be under way, or be what has changed the register.
    if (swap.kind !== 'unknown') run.isOpen = wasOpen
    mayBeDone ||= swap.kind === 'unknown'
    // No attempt has taken effect, so rows that were dropped meanwhile are not its own.
    if (!mayBeDone) run.since = undefined
    // Whoever has failed often goes before others: its pauses become shorter again.
    if (++troubles > 1) await pause(backOffMs(conflictMs, Math.max(1, Math.min(troubles - 1, 10 - troubles)), random()))
  }
  return ended(run, run.problem)
}

/**
 * Changes the registers while nobody else does. Without an outcome the engine has not answered, and what was `sent` may
 * be open.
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
    if (sent !== undefined && isAnother(now, sent)) wasOpen = run.isRetry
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

/** What an operation has come to when nobody waits any more. */
export function ended(run: Running, reason: string): Outcome<NodeReply> {
  run.isOver = true
  return run.id !== undefined && run.isOpen ? unknown(run.id, reason) : failed(reason)
}

function isAnother(found: readonly Register[], sent: readonly Register[]): boolean {
  return found.some(({ entry }, at) => entry.revision !== sent[at]?.entry.revision)
}

/** What is answered, and what must be written before; without writes it holds already. */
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
  const outcome = ok<NodeReply>({ kind: 'updated', result: first.result, version: first.version })
  // While something is open, a write is what keeps it from taking effect later.
  return { outcome, writes: first.isAgain || (isSame && !run.isOpen) ? undefined : writes }
}
