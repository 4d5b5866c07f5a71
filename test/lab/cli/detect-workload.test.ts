// The workloads and results that `meldkit check` detects in a history, and when it asks for an option instead.

import type { Operation } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { checkCommand, decide } from '../../../src/lab/cli/check-command'
import { modelOf } from '../../../src/lab/cli/checkers'
import { fittingModel, hasIndependentKeys, requirePlainReads } from '../../../src/lab/cli/detect-workload'
import { readEdn } from '../../../src/lab/cli/edn'
import { readHistory } from '../../../src/lab/cli/read-history'
import { naming } from '../../support/naming'
import { fakeShell } from './fake-shell'

const did = (name: string, input?: unknown, output?: unknown, more: Partial<Operation> = {}): Operation => ({
  process: 'p',
  key: '',
  name,
  input,
  output,
  outcome: 'ok',
  call: 0,
  return: 1,
  ...more,
})
const read = (output: unknown, input?: unknown) => did('read', input, output)
const failed = { outcome: 'failed' } as const

/** Returns the result, or `asks` if the user must pass an option. */
function resultOf(detect: () => unknown, option: string) {
  try {
    return detect()
  } catch (error) {
    return String(error).includes(option) ? 'asks' : error
  }
}

test.each<[string, Operation[], boolean | 'asks']>([
  ['a named key', [did('read', [0, null], [0, 1], { key: 'k' }), read([0, 1], [0, null])], false],
  ['a transaction', [did('txn', [1, null])], false],
  ['a write of a pair with null', [did('write', [0, null])], false],
  ['a cas to null', [did('cas', [0, null])], false],
  ['a cas without a key beside a keyed read', [did('cas', [0, 1]), read([0, 1], [0, null])], 'asks'],
  ['a keyed cas beside a plain read', [did('cas', [0, [1, 2]]), read(1)], 'asks'],
  ['a list with a key in its result', [did('append', [0, 1]), read([0, [1]])], 'asks'],
  [
    'a set of two pairs',
    [
      did('add', [0, 1]),
      read([
        [0, 1],
        [0, 2],
      ]),
      read([]),
    ],
    false,
  ],
  ['copied results of one key', [did('write', [0, 1]), read([0, 1], [0, 1])], false],
  ['pairs that plain reads return', [did('write', [0, 1]), did('write', [1, 1]), read([1, 1])], false],
])('independent keys with %s: %#', (_, history, expected) => {
  expect(resultOf(() => hasIndependentKeys(history), '--independent')).toBe(expected)
})

test.each<[string, Operation[], string]>([
  ['a cas that returns a value', [did('cas', [0, 1], 1)], 'asks'],
  ['a cas that returns nothing or a boolean', [did('cas', [0, 1]), did('cas', [0, 1], false), read(1)], 'cas'],
  ['a cas of atoms that is read as a list', [did('cas', [0, 1], true), read([1])], 'asks'],
  ['a write without an input', [did('write'), read([1])], 'register'],
  ['a map that is read as a list', [did('write', {}), read([])], 'asks'],
  ['an atom that is read as a map', [did('write', 1), read({})], 'asks'],
  ['a list that is read as an atom', [did('append', 1), read(1)], 'asks'],
  ['a list with duplicates', [did('append', 1), did('append', 1), read([1, 1])], 'list-append'],
  [
    'duplicates that no two adds explain',
    [did('add', 1), did('add', 1, null, failed), did('remove', 1), read([1, 1])],
    'set',
  ],
  ['a repeated add without duplicates', [did('add', 1), did('add', 1), read([1])], 'set'],
])('the model with %s', (_, history, expected) => {
  expect(resultOf(() => fittingModel(history, undefined), '--model')).toBe(expected)
})

test('only an answered read with an argument other than its result needs a model, and its text is shortened', () => {
  requirePlainReads([read([1], [1]), did('write', [1]), did('read', [1], undefined, failed), read(1, 2)])
  expect(() => requirePlainReads([read('x'.repeat(200), [1])])).toThrow(/"p: read.{73}….{39}"/)
})

describe('an event', () => {
  const pair = (name: string, input: string, output: string) =>
    `{:process 0 :type :invoke :f :${name} :value ${input}}\n{:process 0 :type :ok :f :${name} :value ${output}}`

  test.each([
    ['add', '1', 'false', false],
    ['add', '1', '1', undefined],
    ['add', '1', '2', undefined],
    ['write', 'true', 'true', undefined],
    ['add', '[0 1]', '[0 false]', false],
    ['write', '[0 true]', '[0 true]', undefined],
    ['add', '1', '[0 false]', undefined],
    ['cas', '[0 1]', 'false', false],
    ['cas', '[0 1]', '[0 1]', true],
  ])('of %s %s with the value %s has the result %s', (name, input, output, expected) => {
    expect(readHistory('h', pair(name, input, output), 'auto', { strictCas: true })[0]?.output).toBe(expected)
  })

  test('of a process that is unknown twice gets a third name, and an outcome needs no name or value', () => {
    const lost = '0 :invoke :read\n0 :info :read\n'
    const history = readHistory(
      'h',
      `${lost}${lost}// jepsen.util - 0 :invoke :read nil\n0 :invoke :read nil\nINFO jepsen.util - 0 :ok nil 1`,
      'jepsen',
    )
    expect(history.map(({ process, output }) => [process, output])).toEqual([
      ['0', undefined],
      ['0.1', undefined],
      ['0.2', 1],
    ])
  })

  test('of a named client counts, and one of another type does not', () => {
    const text =
      '{:process "ann" :type :invoke :f :read} {:process "ann" :type :log} ' +
      '{:process "ann" :type :info :f :read} {:process "ann" :type :invoke :f :read}'
    expect(readHistory('h', text, 'auto').map(({ process }) => process)).toEqual(['ann', 'ann.1'])
  })

  test.each([
    ['h:3:', `${pair('read', 'nil', '1')}\n7`],
    ['h:2: process 0 has an outcome of write', pair('read', 'nil', '1').replace(':ok :f :read', ':ok :f :write')],
    ['h:1: process ann has an outcome', '{:process "ann" :type :ok :f :read}'],
    ['h:1: an event needs', '{:process "7" :type :log}'],
  ])('is refused with "%s"', (cause, text) => {
    expect(() => readHistory('h', text, 'auto')).toThrow(cause)
  })

  test('may nest values 200 deep', () => {
    const nested = (depth: number) => readEdn(`${'['.repeat(depth)}1${']'.repeat(depth)}`) !== undefined
    expect([nested(200), nested(201), readEdn(`${'#_'.repeat(300)}${'1 '.repeat(301)}`)]).toEqual([
      true,
      false,
      undefined,
    ])
  })
})

describe('the command', () => {
  async function check(history: readonly Operation[], ...flags: string[]) {
    const text = history.map((each, at) => JSON.stringify({ ...each, call: 2 * at, return: 2 * at + 1 })).join('\n')
    const shell = fakeShell({ files: { h: text } })
    return { code: await checkCommand(['h', ...flags], shell), ...shell.output }
  }

  test.each<[Operation[], code: number, ...flags: string[]]>([
    [[did('write', 1, true), did('read', undefined, undefined, failed)], 3],
    [[did('add', 1)], 3],
    [[did('add', 1, true)], 0],
    [[did('acquire')], 0, '--model', 'mutex'],
    [[did('acquire', undefined, true), did('release')], 0, '--model', 'mutex'],
    [[did('release', undefined, false)], 3, '--model', 'mutex'],
    [[did('txn', [['append', 1, 1]], [['append', 1, 1]])], 3],
    [[did('txn', [['append', 1, 1]])], 3],
    [[did('txn', [['r', 1, null]], [['r', 1, []]])], 0],
    [[did('write', 1, undefined, { version: [1, 'a'] })], 0, '--guarantee', 'sessions'],
  ])('passes a history only if something was observed: %#', async (history, code, ...flags) => {
    const result = await check(history, ...flags)
    expect([result.code, result.out.includes('no operation returned')]).toEqual([code, code === 3])
  })

  test('lists twenty operations of a violation, and counts the rest', async () => {
    const outOf = async (length: number) => {
      const appends = Array.from({ length: length - 1 }, () => did('append', 'a'))
      return (await check([...appends, did('get', undefined, '')])).out
    }
    expect(await outOf(20)).not.toMatch(/and \d+ more/)
    expect(await outOf(21)).toMatch(/(\n {2}p: .*){20}\n {2}and 1 more/)
  })

  test('names no model where none is used, and lets an internal error through', async () => {
    expect((await check([read(null)], '--guarantee', 'causal')).out).toMatch(/1 key\.\n/)
    expect(JSON.parse((await check([], '--json')).out)).toMatchObject({
      guarantee: 'linearizable',
      files: [expect.not.objectContaining({ model: 'register' })],
    })
    const error = new TypeError('internal')
    await expect(checkCommand(['a', 'b'], { ...fakeShell(), read: () => Promise.reject(error) })).rejects.toBe(error)
  })

  test('shows its progress between two searches, and stops at its step limit', async () => {
    const history = Array.from({ length: 9 }, (_, at) =>
      did('write', at, undefined, { call: 2 * at, return: 2 * at + 1 }),
    )
    const progressOf = async (
      stepsMax: number,
      guarantee: 'linearizable' | 'weak' = 'linearizable',
      some = history,
    ) => {
      let breaths = 0
      const shell = fakeShell({ columns: 200, tickMs: 200, onBreathe: () => void breaths++ })
      const { kind } = await decide(
        'h',
        some,
        guarantee,
        { initial: null, model: () => modelOf('register', some), stepsMax },
        shell,
        1,
      )
      return [kind, breaths, shell.output.err]
    }
    expect(await progressOf(4)).toEqual(['unknown', 1, expect.stringMatching(naming('1 of 4 steps', '\r\u001b[K'))])
    expect((await progressOf(999)).slice(0, 2)).toEqual(['ok', 2])
    expect(await progressOf(999, 'weak', [did('write', 1, undefined, failed)])).toEqual(['unknown', 0, ''])
  })
})
