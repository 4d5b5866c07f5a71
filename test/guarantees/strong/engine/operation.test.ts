// Strong operations on a fake database engine: locks, lost answers, timeouts, read replicas and the size limit.

import { failed, ok, operationId, unknown } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import type { OperationId } from '../../../../src/core/base/outcome'
import { engineStrong } from '../../../../src/guarantees/strong/engine/engine'
import {
  bytesOfRegister,
  changed,
  ended,
  type Register,
  runRead,
  runUpdate,
} from '../../../../src/guarantees/strong/engine/operation'
import { decodeRegister, encodeRegister } from '../../../../src/guarantees/strong/register/codec'
import type { RegisterChange } from '../../../../src/guarantees/strong/wire/messages'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { Waiters } from '../../../../src/runtime/waiters'
import { inVirtualTime, type VirtualTime } from '../../../support/virtual-time'

interface Entry {
  readonly key: string
  readonly revision: string
  readonly value: Uint8Array | undefined
}
type Fault = 'refused' | 'request lost' | 'answer lost'

const add: RegisterChange = ({ n = 0 }) => ({ data: { n: Number(n) + 1 }, result: n })
const plan = { fields: [{ name: 'n', key: 'n', datum: { guarantee: 'strong' } }] }

/** An engine with one register. Each write consumes one of the `faults`. */
function database(time: VirtualTime, hasLocks: boolean, faults: Fault[] = [], more: object = {}) {
  const calls: string[] = []
  let entry: Entry = { key: 'k', revision: '0', value: undefined }
  function commit<Result>(writes: readonly Entry[] | undefined, result: () => Result) {
    const fault = writes && faults.shift()
    if (fault === 'refused') return failed('Refused.')
    if (writes && fault !== 'request lost') entry = { ...writes[0]!, revision: `${Number(entry.revision) + 1}` }
    return fault ? unknown(operationId('engine', 1), 'Lost.') : ok(result())
  }
  async function update(_: unknown, make: (found: Entry[]) => Entry[] | undefined) {
    calls.push('lock')
    return commit(make([entry]), () => [entry])
  }
  const engine = {
    label: 'fake',
    valueBytesMax: 10_000,
    async read() {
      calls.push('read')
      return ok([entry])
    },
    async compareAndSet(writes: Entry[]) {
      calls.push('swap')
      if (writes[0]!.revision !== entry.revision) return ok({ kind: 'conflict' })
      return commit(writes, () => ({ kind: 'swapped', entries: [entry] }))
    },
    ...(hasLocks && { update }),
    ...more,
  }
  function open(writer = 'ann') {
    const { clock } = time
    const parts = {
      engine,
      plan,
      clock,
      store: 's',
      random: () => 2 ** 31,
      waiters: new Waiters(clock),
      writer: () => writer,
    }
    const strong = engineStrong(parts as never)
    function ask(change = add, { deadline, operation }: { deadline?: number; operation?: OperationId } = {}) {
      const attempt = { operation, isRetry: operation !== undefined, deadlineAtMs: undefined, isPatient: true }
      const { outcome, stop } = strong.start({ keys: ['n'], change }, attempt)
      if (deadline !== undefined) clock.after(deadline, () => stop('Timed out.'), false)
      return outcome
    }
    return { strong, ask, run: (...given: Parameters<typeof ask>) => time.wait(ask(...given)) }
  }
  return { open, calls, stored: () => entry.value && decodeRegister(entry.value).value }
}

test.each([
  [false, ['read swap', 'swap', 'swap', 'read swap', 'swap read swap', 'swap']],
  [true, ['lock', 'lock', 'swap', 'lock', 'swap lock', 'lock']],
])(
  'a store reuses its last write while it is the only writer (locks: %s)',
  inVirtualTime(async (time, hasLocks, expected) => {
    const { open, calls, stored } = database(time, hasLocks)
    const [ann, bob] = [open(), open('bob')]
    for (const [at, store] of [ann, ann, ann, bob, ann, ann].entries()) {
      expect(await store.run()).toMatchObject({ value: { result: at } })
      expect(calls.splice(0).join(' ')).toBe(expected[at])
    }
    expect([stored(), ann.strong.updates('n'), time.pending()]).toEqual([{ n: 6 }, 5, []])
  }),
)

test.each<[Fault, string, string | undefined]>([
  ['refused', 'failed', 'Refused.'],
  ['request lost', 'unknown', 'Refused.'],
  ['answer lost', 'ok', undefined],
])(
  'a first write with "%s", followed by refusals, is %s and applies once',
  inVirtualTime(async (time, first, kind, problem) => {
    for (const hasLocks of [false, true]) {
      const faults = [first, ...Array<Fault>(20).fill('refused')]
      const { open, stored } = database(time, hasLocks, faults)
      const { run, strong } = open()
      const outcome = await run(add, { deadline: 50 })
      expect([outcome.kind, strong.problem()]).toEqual([kind, problem])
      faults.length = 0
      if (outcome.kind !== 'ok') await run(add, outcome.kind === 'unknown' ? { operation: outcome.operation } : {})
      await time.pass(100)
      expect(stored()).toEqual({ n: 1 })
    }
  }),
)

test.each([false, true])(
  'a lost write is `failed` once another store has written (locks: %s)',
  inVirtualTime(async (time, hasLocks) => {
    const faults: Fault[] = ['request lost', 'request lost']
    const { open, stored } = database(time, hasLocks, faults)
    const pending = open().ask(add, { deadline: 50 })
    await time.pass(1)
    faults.length = 0
    await open('bob').ask()
    faults.push(...Array<Fault>(20).fill('refused'))
    expect([(await time.wait(pending)).kind, stored()]).toEqual(['failed', { n: 1 }])
  }),
)

test.each([false, true])(
  'an update that throws or changes nothing writes nothing (locks: %s)',
  inVirtualTime(async (time, hasLocks) => {
    const { open, stored } = database(time, hasLocks)
    const { run } = open()
    expect(
      await run(() => {
        throw new Error('Sold out.')
      }),
    ).toEqual(failed('fake: Sold out.'))
    expect([await run(data => ({ data, result: 7 })), stored()]).toMatchObject([{ value: { result: 7 } }, undefined])
  }),
)

test(
  'the timeout of a call doubles after a slow failure, and returns to 3 s after a quick answer',
  inVirtualTime(async time => {
    const { timing } = database(time, false).open().strong
    for (const [kind, tookMs, nextMs] of [
      ['failed', 1499, 3000],
      ['failed', 1500, 6000],
      ['ok', 375, 6000],
      ['ok', 374, 3000],
    ] as const) {
      await timing.call(() => time.pass(tookMs).then(() => ({ kind })))
      expect(timing.answerMs()).toBe(nextMs)
    }
    expect(timing.triedMs()).toBe(32 * 375)
  }),
)

test(
  "a read replica must have reached the store's last write and read",
  inVirtualTime(async time => {
    const positions = [failed('No primary.'), ok('written')]
    const copies = {
      position: async () => positions.shift(),
      read: async (_: unknown, since: string[]) =>
        since.includes('future') ? failed('Behind.') : ok({ entries: [], position: `after(${since})` }),
    }
    const { run, strong } = database(time, false, [], { copies }).open()
    async function read(options = {}) {
      const outcome = await strong.copies!('n', options)
      return outcome.kind === 'ok' ? outcome.value.token : outcome.reason
    }
    expect([await read(), await read({ token: 'future' })]).toEqual(['after()', 'Behind.'])
    await run()
    expect([await read(), await read(), await read()]).toEqual([
      'No primary.',
      'after(written)',
      'after(after(written))',
    ])
  }),
)

test('a register that exceeds the limit drops its results, and then its oldest operations', () => {
  const rows = [1, 2, 3, 4].map(place => ({
    writer: `w${place}`,
    number: 1,
    result: [`${place}`.repeat(99)],
    version: place,
    place,
  }))
  const state = { value: { n: 1 }, version: 4, places: 4, dropped: 0, rows }
  const wholeBytes = encodeRegister(state).length
  const shortBytes = bytesOfRegister(state, wholeBytes - 1).length
  const fitted = [wholeBytes, shortBytes, shortBytes - 1, 0].map(max => decodeRegister(bytesOfRegister(state, max)))
  expect(fitted[0]).toEqual(state)
  expect(fitted.map(({ rows, dropped }) => [rows.length, dropped])).toEqual([
    [4, 0],
    [4, 0],
    [3, 1],
    [1, 3],
  ])
})

describe('the steps of an update', () => {
  const id = operationId('ann', 1)
  const other = { writer: 'bob', number: 1, result: null, version: 1, place: 9 }
  const at = (revision: string, state = {}, key = 'n'): Register => ({
    entry: { key, revision, value: undefined },
    state: { ...emptyCasState(), value: { [key]: 0 }, ...state },
  })
  const swapped = ok({ kind: 'swapped', entries: [] })
  const [conflict, lostWrite] = [ok({ kind: 'changed' }), unknown(id, 'Lost.')]
  /** The register after it has dropped the operations of its oldest writers. */
  const crowded = at('2', { places: 9, dropped: 8, rows: [other] })

  /** Each read and write takes the next of its answers. The caller leaves when those run out. */
  async function update(reads: (Register | undefined)[], writes: object[], more: object = {}, make = add) {
    const run = { id, isRetry: false, since: undefined, isOpen: false, isOver: false, problem: 'Late.', ...more }
    const steps: string[] = []
    const registers = {
      ...{ bytesMax: () => 10_000, placeOf: () => 0, random: () => 0, remembered: () => undefined },
      async read() {
        steps.push('read')
        run.isOver = reads.length === 0
        const found = reads.shift()
        return found && [found]
      },
      async write() {
        steps.push('write')
        return writes.shift()
      },
      pause: async () => void steps.push('pause'),
      ...more,
    }
    const { kind } = await runUpdate(run, make, registers as never)
    return `${steps.join(' ')}: ${kind}`
  }
  const unchanged: RegisterChange = data => ({ data, result: null })

  test('pause after a failed read, and after the second conflict', async () => {
    expect(await update([undefined, at('1')], [swapped])).toBe('read pause read write: ok')
    expect(await update([at('1'), at('2'), at('3')], [conflict, conflict, swapped])).toBe(
      'read write read write pause read write: ok',
    )
  })

  test('go on in a register that has dropped operations only if no write may have been applied', async () => {
    expect(await update([at('1'), crowded], [conflict, swapped])).toBe('read write read write: ok')
    expect(await update([at('1'), crowded], [lostWrite])).toBe('read write read: unknown')
    expect(await update([at('1'), crowded], [conflict], { isRetry: true })).toBe('read write read: unknown')
  })

  test('use remembered registers only for a first attempt that changes something', async () => {
    const remembered = () => [at('1')]
    expect(await update([], [swapped], { remembered })).toBe('write: ok')
    expect(await update([at('1')], [swapped], { remembered, isRetry: true })).toBe('read write: ok')
    expect(await update([at('1')], [], { remembered }, unchanged)).toBe('read: ok')
  })

  test('write an unchanged value while an earlier write may still arrive', async () => {
    expect(await update([at('1')], [swapped], { isOpen: true }, unchanged)).toBe('read write: ok')
  })

  test('write nothing once the caller has left, even if the lock arrives', async () => {
    const run = { id, isRetry: false, since: undefined, isOpen: false, isOver: false, problem: 'Late.' }
    const made: unknown[] = []
    async function locked(make: (found: Register[]) => unknown) {
      run.isOver = true
      return ok(made.push(make([at('1')])))
    }
    const outcome = await runUpdate(run, add, { remembered() {}, update: locked } as never)
    expect([outcome, made]).toEqual([failed('Late.'), [undefined]])
  })

  test('of several registers change only those with changed fields, and run the function once', () => {
    const registers = [at('1'), at('1', {}, 'm'), at('1', { value: undefined }, 'k')]
    const make = vi.fn<RegisterChange>(data => ({ data: { ...data, m: 1, k: 2 }, result: 7 }))
    const applied = changed(registers, { id, make, since: [0, 0, 0], placeOf: name => 'nmk'.indexOf(name) })
    expect(applied.map(each => each.kind === 'done' && [each.state.value, each.version, each.result])).toEqual([
      [{ n: 0 }, 0, 7],
      [{ m: 1 }, 1, 7],
      [{ k: 2 }, 1, 7],
    ])
    expect(make.mock.calls).toEqual([[{ n: 0, m: 0 }, 0]])
  })
})

test('a read pauses and retries until the engine answers, or it is stopped', async () => {
  const run = { id: undefined, isRetry: false, since: undefined, isOpen: false, isOver: false, problem: 'Down.' }
  const answers = [undefined, [{ state: { value: { n: 1 }, version: 3 } }]]
  const pause = vi.fn(async () => {})
  const registers = { read: async () => answers.shift(), pause, random: () => 0 } as never
  expect([await runRead(run, registers), pause.mock.calls.length]).toEqual([
    ok({ kind: 'data', data: { n: 1 }, version: 3 }),
    1,
  ])
  pause.mockImplementation(async () => void ended(run, 'Late.'))
  expect(await runRead(run, registers)).toEqual(failed('Down.'))
})
