// Runs `meldkit check` on Jepsen's workloads. Every file form must get the same verdict.

import { casRegisterModel, checkLinearizable, parseHistory, splitKeys } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { command } from '../../../src/lab/cli/command'
import { slow } from '../../support/depth'
import { diceFrom, seed } from '../check/support/dice'
import { fakeShell } from './fake-shell'

interface Event {
  readonly process: number | string
  readonly type: string
  readonly f: string | null
  readonly value: unknown
}
type Call = readonly [f: string | null, input: unknown, output?: unknown, type?: string]

const eventsOf = (calls: readonly Call[]): readonly Event[] => [
  { process: ':nemesis', type: 'invoke', f: 'start', value: 'cut 1 :ok :read' },
  ...calls.flatMap(([f, value, output = value, type = 'ok'], process) => [
    { process, type: 'invoke', f, value },
    { process, type, f, value: output },
  ]),
]

function edn(value: unknown): string {
  if (value === null) return 'nil'
  if (Array.isArray(value)) return `[${value.map(edn).join(' ')}]`
  if (typeof value === 'object') return `{${Object.entries(value).flat().map(edn).join(' ')}}`
  return String(value).startsWith(':') ? String(value) : JSON.stringify(value)
}
const map = ({ process, type, f, value }: Event) =>
  `{:type :${type}, ${f === null ? '' : `:f :${f}, `}:value ${edn(value)}, :process ${process}}`
const columns = ({ process, type, f, value }: Event) => `${process}\t:${type}\t${f ? `:${f}` : 'nil'}\t${edn(value)}`
const file =
  (line: (event: Event) => string, before = '', after = '') =>
  (events: readonly Event[]) =>
    `${before}${events.map(line).join('\n')}${after}\n`
const analysis = '\nINFO jepsen.core - {:valid? false, :op {:process 1 :type :ok :f :read\n  :type :ok :f :read}}'
const log = (prefix: string, line = columns) => file(event => prefix + line(event), '[main] Starting\n', analysis)
const json = file(event => JSON.stringify(event))

const forms = Object.entries({
  maps: file(map),
  vector: file(map, '\ufeff; A run\r\n[ ; of ours\r\n #_{:old 1}', '] ; done'),
  list: file(event => map(event).replaceAll(', ', ',\r\n  '), '# A run\n(', ')'),
  records: file(event => `#jepsen.history.Op${map(event)}`),
  'vector of records': file(event => `#knossos.op.Op ${map(event)}`, '[', ']'),
  'history.txt': file(columns, '# 7 :ok :read 1\n'),
  'jepsen.log': log('2030-01-01 09:00:00,000{GMT}\tINFO\t[jepsen worker 1] jepsen.util: '),
  'colored log': log('INFO [2030-01-01 09:00:00,000] jepsen worker 1 - \u001b[36mjepsen.print \u001b[0m'),
  'another logger': log('control | 09:00:00 INFO [worker 3] shop.client - '),
  'logged maps': log('INFO jepsen.util - ', map),
  'JSON lines': json,
  'JSON with keywords': (events: readonly Event[]) =>
    JSON.stringify(events.map(event => ({ ...event, type: `:${event.type}`, f: event.f && `:${event.f}` }))),
})

async function check(text: string, options = '') {
  const shell = fakeShell({ files: { h: text } })
  return { code: await command(`check h ${options}`.trim().split(' '), shell, () => ''), ...shell.output }
}

const call = (...parts: Call): Call => parts
const write = (value: unknown) => call('write', value)
const read = (value: unknown) => call('read', null, value)
const add = (value: unknown) => call('add', value)
const cas = (from: unknown, to: unknown) => call('cas', [from, to])
const enqueue = (value: unknown) => call('enqueue', value)
const dequeue = (value: unknown) => call('dequeue', null, value)
const failed = ([f, input]: Call) => call(f, input, input, 'fail')
const lost = ([f, input]: Call) => call(f, input, input, 'info')
const on = (key: unknown, [f, input, output = input, type = 'ok']: Call) => call(f, [key, input], [key, output], type)
const acquire = call('acquire', null)
const release = call('release', null)
const transfer = call('transfer', { ':from': 0, ':to': 1, ':amount': 3 })
const append = call(null, [[':append', 5, 1]])
const readList = call(null, [[':r', 5, null]], [[':r', 5, [1]]])
const pairs = [write([0, 3]), write([1, 4])]
const copied = [...pairs, call('read', [0, 3])]
const reordered = [enqueue(1), enqueue(2), dequeue(2)]
const bank = '--model bank --initial [5,0]'
const unordered = '--model unordered-queue'

/** A text is a part of the message for exit code 2. */
const stories: readonly (readonly [title: string, calls: readonly Call[], result: number | string, flags?: string])[] =
  [
    ['a failed cas has observed nothing', [write(7), failed(cas(7, 8)), read(7)], 0],
    ['a failed cas has no effect', [write(7), failed(cas(7, 8)), read(8)], 1],
    ['a failed write has no effect', [failed(write(7)), read(7)], 1],
    ['a failed read has no result', [write(7), failed(read(null)), read(7)], 0],
    ['a failed dequeue takes nothing', [enqueue(1), failed(dequeue(null)), dequeue(1)], 0],
    ['a strict cas must not fail on its value', [write(7), failed(cas(7, 8))], 1, '--strict-cas'],
    ['a strict cas may fail on another value', [write(6), failed(cas(7, 8))], 0, '--strict-cas'],
    ['a strict cas may time out', [write(7), call('cas', [7, 8], ':timeout', 'fail'), read(7)], 0, '--strict-cas'],
    ['keys are independent', [...pairs, on(0, cas(3, 5)), on(1, read(4)), on(2, read(null))], 0],
    ['one key can be stale', [on(':a', write(1)), on('a', write(2)), on(':a', read(2))], 1],
    ['the keys 1 and "1" differ', [on(1, write(1)), on('1', write(2)), on(1, read(1))], 0],
    ['a cas shows keys without a read', [...pairs, on(0, cas(3, 5))], 0],
    ['a strict cas has a key', [...pairs, on(0, failed(cas(3, 5)))], 1, '--strict-cas'],
    ['sets have keys', [on(0, add(1)), on(1, add(2)), on(0, read([1]))], 0],
    ['a set with a key in the result alone is unclear', [on(0, add(1)), read([0, [1]])], '--independent'],
    ['a cas may return false with its key', [...pairs, on(0, call('cas', [4, 5], false))], 0],
    ['locks have keys', [on(0, acquire), on(1, acquire)], 0, '--model mutex'],
    ['a register can hold pairs', [cas(null, [0, 3]), cas([0, 3], [1, 4]), read([1, 4])], 0],
    ['a register can hold numbers and pairs', [write(1), cas(1, [2, 3]), read([2, 3])], 0],
    ['a stale pair is not a key', [...pairs, read([0, 3])], 1],
    ['a key can be in the result alone', [...pairs, lost(read(null)), read([0, 3])], 0, '--independent yes'],
    ['copied results hide the keys', copied, '--independent yes'],
    ['the option makes pairs keys', copied, 0, '--independent yes'],
    ['the option makes pairs values', copied, 1, '--independent no'],
    ['keys on some operations are unclear', [write(3), on(0, read(3))], '--independent'],
    ['a write needs its key', [write(3)], 'has no [key, value]', '--independent yes'],
    ['a read must return its key', [...pairs, call('read', [0, null], [1, 4])], 'does not return its key'],
    ['a counter needs a model', [add(1), add(2), read(3)], '--model counter'],
    ['a counter sums', [add(1), lost(add(2)), lost(add(4)), read(3)], 0, '--model counter'],
    ['a counter loses nothing', [add(1), add(1), read(1)], 1, '--model counter'],
    ['a bank needs a model', [transfer, read({ 0: 2, 1: 3 })], '--model bank'],
    ['reads alone need a model', [read({ 0: 5, 1: 0 })], '--model bank'],
    ['a bank needs balances', [transfer], '--initial', '--model bank'],
    ['a bank moves money', [transfer, failed(transfer), read({ 0: 2, 1: 3 })], 0, bank],
    ['a bank loses no money', [transfer, read({ 0: 2, 1: 0 })], 1, bank],
    ['a mutex needs a model', [acquire, acquire], '--model mutex'],
    ['a mutex has one holder', [acquire, failed(release), acquire], 1, '--model mutex'],
    ['a lost release may free a mutex', [acquire, lost(release), acquire], 0, '--model mutex'],
    ['a reordered queue needs a model', reordered, unordered],
    ['a queue keeps its order', reordered, 1, '--model queue'],
    ['a lost dequeue may take any value', [...reordered, lost(dequeue(null)), dequeue(null)], 0, unordered],
    ['no queue loses a value', [...reordered, dequeue(null)], 1],
    ['no set loses an element', [add(1), add(2), read([2])], 1],
    ['a set with duplicates needs a model', [add(1), add(1), read([1, 1])], '--model set'],
    ['an empty set may read as nil', [read(null), add(1), read([1])], 0],
    ['an empty list may read as nil', [read(null), call('append', 1), read([1])], 0],
    ['writes that are read as a list need a model', [write(1), write(2), read([1, 2])], '--model'],
    ['reads of a part need a model', [write({ x: 1 }), write({ y: 2 }), call('read', ['x'], { x: 1 })], '--model'],
    ['unknown operations need a model', [call('broadcast', 1), read([1])], '--model'],
    ['transactions need no name', [append, readList], 0],
    ['a failed transaction has no effect', [failed(append), readList], 1],
    ['transactions on registers are refused', [call(null, [[':w', 5, 1]])], 'a step must be'],
    ['the nemesis alone is undecided', [], 3],
  ]

describe('in every file form', () => {
  for (const [title, calls, result, flags] of stories) {
    test(title, async () => {
      const expected = typeof result === 'number' ? { code: result } : { code: 2, err: expect.stringContaining(result) }
      for (const [name, form] of forms) expect(await check(form(eventsOf(calls)), flags), name).toMatchObject(expected)
    })
  }
})

test("Elle's transactions need no process, and need invocations only for real time", async () => {
  const text = file(map)(eventsOf([failed(append), readList]))
  expect((await check(text.replace(/:process \d/g, ''))).code).toBe(1)
  const outcomes = text.replace(/.*:invoke.*/g, '')
  expect((await check(outcomes)).err).toContain('--guarantee serializable')
  expect((await check(outcomes, '--guarantee serializable')).code).toBe(1)
  expect((await check(outcomes.replace(':fail', ':ok'), '--guarantee serializable')).code).toBe(0)
})

test("a log's operation is not skipped if its name lacks the colon", async () => {
  for (const form of [file(columns), log('INFO jepsen.util - ')]) {
    expect((await check(form(eventsOf([write(1), read(2)])).replaceAll('\t:read', '\tread'))).code).toBe(1)
  }
})

test('a write in EDN may have its value in the outcome alone', async () => {
  expect((await check(file(map)(eventsOf([call('write', null, 3), read(3)])))).code).toBe(0)
})

test('the library reads a cas strictly and splits keys only on request', () => {
  const text = json(eventsOf([...pairs, on(0, failed(cas(3, 5)))]))
  const [plain] = [text].map(parseHistory)
  expect(plain?.[2]).toMatchObject({ key: '', input: [0, [3, 5]], outcome: 'failed' })
  const strict = splitKeys(parseHistory(text, { strictCas: true }))
  expect(checkLinearizable(casRegisterModel(), strict).kind).toBe('violation')
  expect(() => splitKeys(strict)).toThrow('already has a key')
  expect(parseHistory(text.replace('"fail"', '"fail","error":"down"'), { strictCas: true })).toEqual(plain)
})

test('random runs on independent keys pass, and fail with one wrong read', slow, async () => {
  const dice = diceFrom(seed)
  const keys = [0, '0', ':a', 'a', [1, 2]]
  const values = [null, 0, 1, 'a', [0, null], [0, 1]]
  for (let run = 0; run < 50; run++) {
    const state = new Map<unknown, unknown>()
    const calls = Array.from({ length: 12 }, () => {
      const key = keys[dice(keys.length)]
      const value = values[dice(values.length)]
      const update = on(key, dice(2) ? write(value) : cas(state.get(key) ?? null, value))
      const outcome = dice(4)
      if (outcome < 2) state.set(key, value)
      return [[update, lost(update), lost(update), failed(update)][outcome]!, on(key, read(state.get(key) ?? null))]
    }).flat()
    const [, form] = forms[dice(forms.length)]!
    expect((await check(form(eventsOf(calls)))).code).toBe(0)
    expect((await check(form(eventsOf([...calls, on(0, write(8)), on(0, read(9))])))).code).toBe(1)
  }
})

test('a damaged file gets a verdict or one line of advice', slow, async () => {
  const dice = diceFrom(seed)
  const noise = [...'{}[]()"\\;:#\n 0', '#_', '#{', '#tag', 'nil', '', '{"toString" 1}', '"__proto__"']
  for (let run = 0; run < 1500; run++) {
    const [, calls, , flags] = stories[dice(stories.length)]!
    const whole = forms[dice(forms.length)]![1](eventsOf(calls))
    const at = dice(whole.length)
    const text = whole.slice(0, at) + (dice(8) ? noise[dice(noise.length)] + whole.slice(at + dice(4)) : '')
    expect((await check(text, flags)).err, text).toMatch(/^(meldkit: h\b.*\n)?$/)
  }
})
