// Strong operations on a fake database engine: locks, lost answers, timeouts, read replicas and the size limit.

import { failed, ok, operationId, unknown } from 'meldkit'
import { expect, test } from 'vitest'
import type { OperationId } from '../../../../src/core/base/outcome'
import { engineStrong } from '../../../../src/guarantees/strong/engine/engine'
import { bytesOfRegister } from '../../../../src/guarantees/strong/engine/operation'
import { decodeRegister, encodeRegister } from '../../../../src/guarantees/strong/register/codec'
import type { RegisterChange } from '../../../../src/guarantees/strong/wire/messages'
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
