// The NATS register on a fake JetStream whose responses are slow, stale or lost. Variants with one bug each must fail.

import { casRegisterModel, checkLinearizable, historyRecorder, type Verdict, verdictText } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import type { NatsClient } from '../../../src/adapters/engine/nats-link'
import {
  appendValue,
  hasWon,
  purgeOldWrites,
  readValue,
  type ValueSubjects,
  type Written,
} from '../../../src/adapters/engine/nats-strong'
import { randomFrom, randomInt } from '../../../src/core/base/random'
import { slow } from '../../support/depth'

const subjects: ValueSubjects = { stream: 's', value: 'x.value', mark: 'x.mark', both: 'x.*' }

interface Stored {
  readonly seq: number
  readonly subject: string
  readonly data: Uint8Array
  readonly header: { readonly get: (name: string) => string }
}

/** The messages that a server still has. */
type State = readonly Stored[]

/** Draws whole numbers below a bound. */
function drawn(seed: number): (bound: number) => number {
  let random = randomFrom(seed)
  return bound => {
    const [number, next] = randomInt(random, bound)
    random = next
    return number
  }
}

/** A stream that keeps all its past states, to simulate lagging servers. */
function fakeStream(below: (bound: number) => number): NatsClient {
  const states: State[] = [[]]
  let last = 0
  const now = () => states.at(-1) as State
  const wait = async () => {
    for (let turns = below(6); turns > 0; turns--) await Promise.resolve()
  }
  const server = () => (below(4) === 0 ? (states[Math.max(0, states.length - 1 - below(8))] as State) : now())

  async function publish(
    subject: string,
    data = new Uint8Array(),
    options: { headers: { get(name: string): string } },
  ) {
    await wait()
    const { headers } = options
    const stored = { seq: ++last, subject, data, header: { get: (name: string) => headers.get(name) } }
    const isRollup = headers.get('Nats-Rollup') === 'sub'
    states.push([...now().filter(other => !isRollup || other.subject !== subject), stored])
    await wait()
    return { seq: stored.seq }
  }
  async function getMessage(_: string, { seq, next_by_subj: of }: { seq: number; next_by_subj: string }) {
    await wait()
    const found = server().find(stored => stored.seq >= seq && (of === subjects.both || stored.subject === of))
    await wait()
    return found ?? null
  }
  async function purge(_: string, { filter, seq }: { filter: string; seq: number }) {
    await wait()
    states.push(now().filter(stored => stored.subject !== filter || stored.seq >= seq))
  }
  return { jetstream: { publish }, manager: { streams: { getMessage, purge } } } as unknown as NatsClient
}

/** The steps that a faulty variant replaces. */
interface Variant {
  readonly read?: (client: NatsClient, known: Written | undefined) => Promise<Written | undefined>
  readonly counts?: (client: NatsClient, written: Written) => Promise<boolean | undefined>
  readonly tidy?: (client: NatsClient, known: Written, own: Written) => Promise<void>
}

async function race(seed: number, variant: Variant): Promise<Verdict> {
  const below = drawn(seed)
  const client = fakeStream(below)
  const recorder = historyRecorder()
  const {
    read = (by, known) => readValue(by, subjects, known),
    counts = (by, written) => hasWon(by, subjects, written),
    tidy = (by, known) => purgeOldWrites(by, subjects, known),
  } = variant
  const text = (written: Written | undefined) => (written?.value === undefined ? null : written.value[0]!)
  /** Retries while a server lags. */
  async function retry<T>(request: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await request()
      } catch (error) {
        if (!String(error).includes('behind')) throw error
      }
    }
  }
  let values = 0
  const clients = ['ann', 'bob', 'eve', 'joe'].map(async who => {
    let known: Written | undefined
    for (let round = 0; round < 8; round++) {
      const reading = recorder.invoke(who, { name: 'read' })
      // Sometimes act as a new client, which has to read the whole history.
      const found = await retry(() => read(client, below(3) === 0 ? undefined : known))
      recorder.ok(reading, { output: text(found) })
      known = found
      const next = ++values
      const writing = recorder.invoke(who, { name: 'cas', input: [text(found), next] })
      const write = { replaces: found?.seq ?? 0, value: Uint8Array.of(next) }
      const written = { ...write, seq: await appendValue(client, subjects, write, 1000) }
      const isDone = await retry(() => counts(client, written))
      if (isDone === undefined) recorder.unknown(writing)
      else recorder.ok(writing, { output: isDone })
      if (isDone !== true) continue
      known = written
      if (below(2) === 0) void retry(() => tidy(client, written, written))
    }
  })
  await Promise.all(clients)
  return checkLinearizable(casRegisterModel(null), recorder.history())
}

const seeds = Array.from({ length: 300 }, (_, at) => at + 1)

/** The first seed whose run is not linearizable. */
async function caughtBy(variant: Variant): Promise<number | undefined> {
  for (const seed of seeds) if ((await race(seed, variant)).kind === 'violation') return seed
  return undefined
}

describe('a value in a stream', () => {
  test('is linearizable, whichever servers respond', slow, async () => {
    for (const seed of seeds) {
      const verdict = await race(seed, {})
      expect(verdict.kind, `seed ${seed}: ${verdictText(verdict)}`).toBe('ok')
    }
  })

  test('is not linearizable if a read leaves no mark', async () => {
    const read = async (client: NatsClient, known: Written | undefined) => {
      const { jetstream } = client
      const silent = { ...client, jetstream: { ...jetstream, publish: async () => ({ seq: known?.seq ?? 0 }) } }
      return readValue(silent as unknown as NatsClient, subjects, known).catch(() => known)
    }
    expect(await caughtBy({ read })).toBeDefined()
  })

  test('is not linearizable if every stored write wins', async () => {
    expect(await caughtBy({ counts: async () => true })).toBeDefined()
  })

  // A reader between the old value and its mark then misses the purged replacement, and returns the old value.
  test('is not linearizable if a writer immediately purges all earlier writes', slow, async () => {
    const tidy = async ({ manager }: NatsClient, _: Written, own: Written) => {
      await manager.streams.purge(subjects.stream, { filter: subjects.value, seq: own.seq })
    }
    expect(await caughtBy({ tidy })).toBeDefined()
  })
})
