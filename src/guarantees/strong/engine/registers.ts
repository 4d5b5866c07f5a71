/** Reads and writes the registers of one operation in the engine, and caches what this store has written. */

import type { EngineDeadline, EngineEntry, EngineOutcome, StrongEngine } from '../../../runtime/engine-adapter'
import type { Plan } from '../../../runtime/plan'
import type { Clock } from '../../../runtime/platform'
import { type Register, type Registers, type Running, registerOf } from './operation'
import type { EngineTiming } from './timing'

/** A store's access to its engine. All operations share it. */
export interface EngineAccess {
  readonly engine: StrongEngine
  readonly plan: Plan
  readonly clock: Clock
  readonly random: () => number
  readonly timing: EngineTiming
  /** Returns the key of a register in the engine. */
  readonly nameOf: (key: string) => string
  /** The registers as this store last wrote them, so that an uncontended update needs no read. */
  readonly known: Map<string, Register>
  /** The revisions after this store's last locked update, to detect other writers. */
  readonly leftRevisions: Map<string, string>
  /** Why the last call of the engine failed; undefined if it succeeded. */
  problem: string | undefined
}

/** Returns the registers of `keys` for one operation. Each call of the engine ends by `endMs`. */
export function registersOf(access: EngineAccess, run: Running, keys: readonly string[], endMs: number): Registers {
  const { engine, plan, clock, random, timing, nameOf, known } = access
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
      recordOutcome(access, run, outcome)
      return outcome.kind === 'ok' ? outcome.value.map(registerOf) : undefined
    },
    async write(writes) {
      for (const key of keys) known.delete(key)
      const swap = await timing.call(deadline => engine.compareAndSet(writes, deadline), endMs)
      recordOutcome(access, run, swap)
      if (swap.kind !== 'ok') return swap
      run.problem = 'Every attempt conflicted with another write.'
      if (swap.value.kind === 'swapped')
        for (const [at, entry] of swap.value.entries.entries()) known.set(keys[at] as string, registerOf(entry))
      return swap
    },
    update: engine.update && (make => timing.call(deadline => updateLocked(access, run, keys, make, deadline), endMs)),
  }
}

/** Caches the result only if no other store has written since the last update. Under contention it would be stale. */
async function updateLocked(
  access: EngineAccess,
  run: Running,
  keys: readonly string[],
  make: Parameters<NonNullable<Registers['update']>>[0],
  deadline: EngineDeadline,
): Promise<EngineOutcome<unknown>> {
  const { engine, nameOf, known, leftRevisions } = access
  let found: readonly EngineEntry[] = []
  const look = (entries: readonly EngineEntry[]) => {
    found = entries
    return make(entries.map(registerOf))
  }
  const outcome = await (engine.update as NonNullable<StrongEngine['update']>)(keys.map(nameOf), look, deadline)
  recordOutcome(access, run, outcome)
  if (outcome.kind !== 'ok') return outcome
  const isAlone = found.every(({ revision }, at) => leftRevisions.get(keys[at] as string) === revision)
  for (const [at, entry] of outcome.value.entries()) {
    const key = keys[at] as string
    leftRevisions.set(key, entry.revision)
    if (isAlone) known.set(key, registerOf(entry))
  }
  return outcome
}

function recordOutcome<T>(access: EngineAccess, run: Running, outcome: EngineOutcome<T>): void {
  access.problem = outcome.kind === 'ok' ? undefined : outcome.reason
  run.problem = access.problem ?? run.problem
}
