// Runs clients of a strong engine that append to the same keys during faults. Their history goes to a checker, and
// every acknowledged append must survive.

import { casRegisterModel, checkLinearizable, historyRecorder, type Verdict } from 'meldkit/check'
import type { StrongEngine } from 'meldkit/store'

export interface RaceOptions {
  readonly keys: readonly string[]
  /** The deadline of each call. */
  readonly deadlineMs: number
  /** Injects the faults. The race ends when it resolves. */
  readonly happen: (outcomes: RaceReport['outcomes']) => Promise<void>
}

export interface RaceReport {
  readonly verdict: Verdict
  /** Appends that were acknowledged and are not there. */
  readonly lost: readonly number[]
  /** Counts the calls by operation and outcome, such as `write ok`. */
  readonly outcomes: Readonly<Record<string, number>>
}

/** Each client is an engine of its own. The last one reads what is there in the end. */
export async function raceOf(clients: readonly StrongEngine[], options: RaceOptions): Promise<RaceReport> {
  const { keys, deadlineMs, happen } = options
  const recorder = historyRecorder()
  const outcomes: Record<string, number> = {}
  const acknowledged: number[] = []
  let [count, isOver] = [0, false]

  async function counted<T extends { readonly kind: string }>(what: string, call: Promise<T>): Promise<T> {
    const outcome = await call
    const name = `${what} ${outcome.kind}`
    outcomes[name] = (outcomes[name] ?? 0) + 1
    return outcome
  }

  async function read(engine: StrongEngine, who: string, key: string) {
    const call = recorder.invoke(who, { name: 'read', key })
    const outcome = await counted('read', engine.read([key], { deadlineMs }))
    if (outcome.kind !== 'ok') {
      recorder.failed(call)
      return undefined
    }
    const { revision, value } = outcome.value[0]!
    const list: readonly number[] = value === undefined ? [] : JSON.parse(new TextDecoder().decode(value))
    // The last one names the whole list, since each number is appended once.
    recorder.ok(call, { output: list.at(-1) ?? null })
    return { revision, list }
  }

  async function append(engine: StrongEngine, who: string, key: string): Promise<void> {
    const before = await read(engine, who, key)
    if (before === undefined) return
    const next = ++count
    const call = recorder.invoke(who, { name: 'cas', key, input: [before.list.at(-1) ?? null, next] })
    const value = new TextEncoder().encode(JSON.stringify([...before.list, next]))
    const write = { key, revision: before.revision, value }
    const swap = await counted('write', engine.compareAndSet([write], { deadlineMs }))
    if (swap.kind === 'ok') {
      const isSwapped = swap.value.kind === 'swapped'
      recorder.ok(call, { output: isSwapped })
      if (isSwapped) acknowledged.push(next)
    } else recorder[swap.kind](call)
  }

  const racing = clients.map(async (engine, at) => {
    while (!isOver) {
      await append(engine, `client ${at}`, keys[count % keys.length]!)
      await new Promise(resolve => setTimeout(resolve, 10))
    }
  })
  await happen(outcomes).finally(() => {
    isOver = true
  })
  await Promise.all(racing)

  const there = new Set<number>()
  for (const key of keys) {
    let last: Awaited<ReturnType<typeof read>>
    while (last === undefined) last = await read(clients.at(-1)!, 'last', key)
    for (const number of last.list) there.add(number)
  }
  return {
    verdict: checkLinearizable(casRegisterModel(null), recorder.history()),
    lost: acknowledged.filter(number => !there.has(number)),
    outcomes,
  }
}

/** Races until a checker finds something wrong, or ten times: on a busy machine little may happen in one. */
export async function caught(
  clients: readonly StrongEngine[],
  withMistake: (engine: StrongEngine) => StrongEngine,
  name: string,
): Promise<boolean> {
  for (let attempt = 1; attempt <= 10; attempt++) {
    const happen = () => sleep(500 * attempt)
    const options = { keys: [`${name} ${attempt}`], deadlineMs: 2000, happen }
    if ((await raceOf(clients.map(withMistake), options)).verdict.kind === 'violation') return true
  }
  return false
}

/** Mistakes that people make with such an engine; a race must show them. */
export const mistakes: Readonly<Record<string, (engine: StrongEngine) => StrongEngine>> = {
  'reads a copy that may be old'(engine) {
    const copies = new Map<string, ReturnType<StrongEngine['read']>>()
    return {
      ...engine,
      read(keys, deadline) {
        const name = keys.join()
        const copy = copies.get(name) ?? engine.read(keys, deadline)
        if (!copies.has(name)) setTimeout(() => copies.delete(name), 200)
        copies.set(name, copy)
        return copy
      },
    }
  },
  'writes whatever the revision is'(engine) {
    return {
      ...engine,
      async compareAndSet(writes, deadline) {
        const now = await engine.read(
          writes.map(({ key }) => key),
          deadline,
        )
        if (now.kind !== 'ok') return now
        return engine.compareAndSet(
          writes.map((write, at) => ({ ...write, revision: now.value[at]!.revision })),
          deadline,
        )
      },
    }
  },
}

export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))
