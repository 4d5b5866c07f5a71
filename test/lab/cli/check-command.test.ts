// Runs `meldkit check` in a fake shell, on all history formats and on invalid files.

import { describe, expect, test } from 'vitest'
import { decide } from '../../../src/lab/cli/check-command'
import { modelOf } from '../../../src/lab/cli/checkers'
import { command } from '../../../src/lab/cli/command'
import { slow } from '../../support/depth'
import { fakeShell } from './fake-shell'

const operation = (process: string, name: string, call: number, rest: object) =>
  JSON.stringify({ process, key: 'x', name, outcome: 'ok', call, return: call + 5, ...rest })
const lines = (...operations: string[]) => `${operations.join('\n')}\n`

const write = operation('alice', 'write', 0, { input: 1 })
const files: Readonly<Record<string, string>> = {
  'good.jsonl': lines(write, operation('bob', 'read', 10, { output: 1 })),
  'stale.jsonl': lines(write, operation('bob', 'read', 10, { output: null })),
  'late.jsonl': lines(
    JSON.stringify({ process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'unknown', call: 0 }),
    operation('bob', 'read', 10, { output: null }),
    operation('bob', 'read', 20, { output: 1 }),
  ),
  'malformed.jsonl': lines(write, '{"process": "bob"'),
  'twice.jsonl': lines(write, operation('alice', 'write', 3, { input: 2 })),
  'empty.jsonl': '',
  'odd.jsonl': lines(operation('alice', 'jump', 0, {})),
  'numbers.jsonl': lines(operation('alice', 'put', 0, { input: 1 })),
  'prose.txt': 'Dear diary,\n',
  'jepsen.log': lines(
    'INFO  jepsen.core - Everything is set up',
    'INFO  jepsen.util - 0\t:invoke\t:write\t3',
    'INFO  jepsen.util - 0\t:ok\t:write\t3',
    'INFO  jepsen.util - :nemesis\t:info\t:start\tnil',
    'INFO  jepsen.util - 1\t:invoke\t:cas\t[3 4]',
    'INFO  jepsen.util - 1\t:info\t:cas\t:timed-out',
    'INFO  jepsen.util - 1\t:invoke\t:read\tnil',
    'INFO  jepsen.util - 1\t:ok\t:read\t3',
    'INFO  jepsen.util - 2 :invoke :read nil',
    'INFO  jepsen.util - 2 :ok :read 4',
  ),
  'cas.log': lines('INFO  jepsen.util - 0\t:invoke\t:cas\t[nil 4]', 'INFO  jepsen.util - 0\t:fail\t:cas\t[nil 4]'),
  'refused.log': lines(
    'INFO [2026-01-02 03:04:05] jepsen worker 0 - jepsen.util 0 :invoke :cas [nil 4]',
    'INFO [2026-01-02 03:04:05] jepsen worker 0 - jepsen.util 0 :fail :cas [nil 4] :connection-refused',
  ),
  'history.edn': lines(
    '{:type :invoke, :f :cas, :value [nil 4], :process 0, :time 11, :index 0}',
    '{:type :info, :f :start, :process :nemesis, :time 12, :index 1}',
    '{:type :fail, :f :cas, :value [nil 4], :process 0, :time 13, :error :timeout, :index 2}',
  ),
  'noted.jsonl': lines('# Recorded on a Monday.', '', write),
  'end.log': lines('INFO  jepsen.util - 0\t:ok\t:write\t3'),
  'kv.txt': lines(
    '{:process 0, :type :invoke, :f :append, :key "k", :value "a \\"b\\""}',
    '{:process 0, :type :ok, :f :append, :key "k", :value "a \\"b\\""}',
    '{:process 1, :type :invoke, :f :get, :key "k", :value nil}',
    '{:process 1, :type :ok, :f :get, :key "k", :value "a \\"b\\""}',
  ),
  'skew.edn': lines(
    '{:process 0, :type :invoke, :f :txn, :value [[:r 1 nil] [:append 2 1]]}',
    '{:process 1, :type :invoke, :f :txn, :value [[:r 2 nil] [:append 1 1]]}',
    '{:process 0, :type :ok, :f :txn, :value [[:r 1 []] [:append 2 1]]}',
    '{:process 1, :type :ok, :f :txn, :value [[:r 2 nil] [:append 1 1]]}',
  ),
  'broken.txt': lines('{:process 0, :type :invoke, :f :get, :key "k", :value nil}', '{:process 0, :type'),
}

async function meldkit(line: string, more: Readonly<Record<string, string>> = {}) {
  const shell = fakeShell({ files: { ...files, ...more } })
  const code = await command(line.split(' '), shell, () => '1.2.3')
  return { code, ...shell.output, written: shell.written }
}

describe('one history', () => {
  test('exits with 0 if it satisfies the guarantee', async () => {
    const { code, out, written } = await meldkit('check good.jsonl')
    expect(code).toBe(0)
    expect(out).toMatch(
      /^good\.jsonl: 2 operations of 2 processes on 1 key, as register\.\nlinearizability: ok \(\d+ steps\)\n$/,
    )
    expect(written.size).toBe(0)
  })

  test('exits with 1 for a violation, explains it and writes a page', async () => {
    const { code, out, written } = await meldkit('check stale.jsonl --out pages')
    expect(code).toBe(1)
    expect(out).toContain('linearizability: violated')
    expect(out).toContain('Smallest violation found, 2 operations:\n  alice: write x 1 (0 to 5)\n')
    const [page] = [...written.keys()]
    expect(page).toMatch(/^pages.stale\.jsonl\.html$/)
    expect(out).toContain(`Wrote ${page}`)
    expect(written.get(page!)).toContain('<html')
  })

  test('may need an operation of unknown outcome to have happened late', async () => {
    expect((await meldkit('check late.jsonl')).code).toBe(0)
  })

  test.each([
    ['no text', ''],
    ['comments', '# Nothing happened.\n\n'],
    ['an empty array', '[\n]\n'],
  ])('without operations is undecided: %s', async (_, text) => {
    const { code, out } = await meldkit('check some.json', { 'some.json': text })
    expect(code).toBe(3)
    expect(out).toBe('some.json: There is nothing to check: the history has no operations.\n')
    const several = await meldkit('check good.jsonl some.json', { 'some.json': text })
    expect([several.code, several.out]).toEqual([3, expect.stringContaining('some.json: There is nothing to check')])
  })

  test.each([
    [
      'as an array',
      JSON.stringify(
        [JSON.parse(write), { ...JSON.parse(write), name: 'read', output: 1, call: 9, return: 9 }],
        null,
        2,
      ),
    ],
    [
      'as an EDN vector',
      '; ours\n[{:process 0 :type :invoke :f :write :value 1}\n {:process 0, :type :OK,\n  :f :write}' +
        '{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 1}]',
    ],
    [
      'as events in capitals',
      '{"type":"Invoke","process":0,"f":"read"}\n{"type":"OK","process":0,"f":"read","value":null}',
    ],
  ])('is read %s', async (_, text) => {
    expect(await meldkit('check some.txt', { 'some.txt': text })).toMatchObject({ code: 0, err: '' })
  })

  test('with a fault in an EDN vector is refused with its line', async () => {
    const first = '[{:process 0 :type :invoke :f :write}\n'
    const { code, err } = await meldkit('check some.edn', { 'some.edn': `${first} 7]` })
    expect([code, err]).toEqual([2, expect.stringMatching(/^meldkit: some\.edn:2: expected a map .* got "7\]"\.\n$/)])
    expect((await meldkit('check some.edn', { 'some.edn': first })).err).toMatch(
      /the end of the vector, "]", is missing/,
    )
  })

  test('comes from standard input for -', async () => {
    const { code, written } = await meldkit('check - --guarantee linearizable', { '-': files['stale.jsonl']! })
    expect(code).toBe(1)
    expect([...written.keys()]).toEqual([expect.stringContaining('stdin.html')])
  })

  test('is undecided, code 3, when the steps are spent', async () => {
    const many = Array.from({ length: 12 }, (_, i) => [
      JSON.stringify({ process: `w${i}`, key: 'x', name: 'write', input: i, outcome: 'ok', call: 0, return: 99 }),
      JSON.stringify({
        process: `r${i}`,
        key: 'x',
        name: 'read',
        output: i,
        outcome: 'ok',
        call: 100 + 2 * i,
        return: 101 + 2 * i,
      }),
    ])
    const { code, out } = await meldkit('check many --steps 50', { many: lines(...many.flat()) })
    expect(code).toBe(3)
    expect(out).toContain('linearizability: unknown.')
  })
})

describe('a violation that another initial value explains', () => {
  const read = (call: number, output: unknown, key = 'x') => operation('bob', 'read', call, { output, key })
  const update = (name: string, call: number, input: unknown, output?: unknown) =>
    operation('alice', name, call, { input, output })
  const zero = lines(read(0, 0), update('write', 10, 4), read(20, 4))
  const passes = (value: string) => `pass --initial ${value}: the history then passes.`

  test.each([
    'linearizable',
    'sequential',
    'register',
    'regular',
    'weak',
    'causal',
    'causal-memory',
    'causal-convergence',
  ])('%s names --initial', async guarantee => {
    const { code, out } = await meldkit(`check zero --guarantee ${guarantee}`, { zero })
    expect(code).toBe(1)
    expect(out).toContain(`This assumes the initial value null. If yours differs, ${passes('0')}`)
  })

  test.each([
    ['a string', '', [read(0, "it's"), update('write', 10, 'b')], passes(`'"it'\\''s"'`)],
    ['a negative number', '', [read(0, -1), update('write', 10, 4)], 'pass --initial=-1: the history then passes.'],
    ['a value that is written later', '', [read(0, 0), update('write', 10, 0), read(20, 0)], passes('0')],
    ['a cas', '', [update('cas', 0, [7, 1], true), read(10, 1)], passes('7')],
    ['a cas that fails', '', [update('cas', 0, [null, 1], false)], passes('0')],
    ['a counter', ' --model counter', [update('add', 0, 2), read(10, 102)], passes('100')],
    ['a late read', ' --guarantee sequential', [update('write', 0, 4), read(10, 5)], passes('5')],
    ['a history with another fault', '', [read(0, 0), update('write', 10, 4), read(20, 0)], 'pass --initial 0.'],
    ['keys with different values', '', [read(0, 1), read(10, 2, 'y'), update('write', 20, 4)], 'pass --initial 1.'],
  ])('the value is found for %s', async (_, options, operations, advice) => {
    expect((await meldkit(`check one${options}`, { one: lines(...operations) })).out).toContain(advice)
  })

  test('the hint is also in a list of files and in JSON', async () => {
    expect((await meldkit('check good.jsonl zero', { zero })).out).toContain(passes('0'))
    expect(JSON.parse((await meldkit('check zero --json', { zero })).out).files[0].hint).toContain(passes('0'))
  })

  test.each(['stale.jsonl', 'invented', 'zero --initial 1'])('%s gets no hint', async args => {
    const invented = lines(update('write', 0, 4), read(10, 5))
    const { code, out } = await meldkit(`check ${args}`, { zero, invented })
    expect(code).toBe(1)
    expect(out).not.toContain('--initial')
  })
})

describe('options', () => {
  test('--initial is the value at the start', async () => {
    expect((await meldkit('check stale.jsonl --initial 1')).code).toBe(1)
    const read = { zero: lines(operation('bob', 'read', 0, { output: 0 })) }
    expect((await meldkit('check zero', read)).err).toContain('--initial')
    expect((await meldkit('check zero --model register', read)).code).toBe(1)
    expect((await meldkit('check zero --initial 0', read)).code).toBe(0)
    expect((await meldkit('check zero --initial 0 --guarantee causal', read)).code).toBe(0)
    expect((await meldkit('check zero --initial 0 --guarantee register', read)).code).toBe(0)
  })

  test.each(['linearizable', 'register', 'regular'])('%s looks at real time', async guarantee => {
    expect((await meldkit(`check stale.jsonl --guarantee ${guarantee}`)).code).toBe(1)
    expect((await meldkit(`check good.jsonl --guarantee ${guarantee}`)).code).toBe(0)
  })

  test.each(['sequential', 'causal', 'causal-memory', 'causal-convergence'])('%s does not', async guarantee => {
    expect((await meldkit(`check stale.jsonl --guarantee ${guarantee}`)).code).toBe(0)
  })

  test('session guarantees look at versions, or at dots', async () => {
    const dots = operation('bob', 'read', 10, { output: null, seen: {} })
    const sessions = {
      versions: lines(
        operation('bob', 'write', 0, { input: 1, version: [2, 'n1'] }),
        operation('bob', 'read', 10, { output: 0, version: [1, 'n1'] }),
      ),
      dots: lines(operation('bob', 'write', 0, { input: 1, dot: ['n1', 1], seen: {} }), dots),
    }
    for (const file of ['versions', 'dots']) {
      expect((await meldkit(`check ${file} --guarantee read-your-writes`, sessions)).code).toBe(1)
      expect((await meldkit(`check ${file} --guarantee sessions`, sessions)).code).toBe(1)
      expect((await meldkit(`check ${file} --guarantee monotonic-writes`, sessions)).code).toBe(0)
    }
    expect((await meldkit('check dots --guarantee causal-dots', sessions)).code).toBe(1)
  })

  test('--model overrides the detected model', async () => {
    const odd = { odd: lines(operation('bob', 'read', 0, { output: [] })) }
    expect((await meldkit('check odd --initial []', odd)).out).toContain('as register')
    expect((await meldkit('check odd --model set', odd)).code).toBe(0)
    expect((await meldkit('check odd --model list-append', odd)).code).toBe(0)
    const queue = { queue: lines(operation('bob', 'dequeue', 0, { output: 3 })) }
    expect((await meldkit('check queue', queue)).out).toMatch(/as queue[\s\S]*violated/)
  })
})

describe('Jepsen and Porcupine formats', () => {
  test('in a Jepsen log, a timed-out operation may take effect later, and its process is renamed', async () => {
    const { code, out } = await meldkit('check jepsen.log')
    expect(out).toContain('4 operations of 4 processes on 1 key, as cas.')
    expect(code).toBe(0)
  })

  test('with --strict-cas, a compare-and-set that failed has seen another value', async () => {
    expect((await meldkit('check cas.log --strict-cas')).code).toBe(1)
    expect((await meldkit('check cas.log --strict-cas --initial 1')).code).toBe(0)
    // A cas that failed with an error has observed nothing.
    for (const file of ['refused.log', 'history.edn'])
      expect((await meldkit(`check ${file} --strict-cas`)).out).toContain('nothing to check')
  })

  test('comments in JSON lines', async () => {
    expect((await meldkit('check noted.jsonl')).out).toContain('1 operation of 1 process')
  })

  test('EDN maps', async () => {
    expect((await meldkit('check kv.txt')).out).toContain('as kv.\nlinearizability: ok')
    expect((await meldkit('check kv.txt --format jepsen')).code).toBe(0)
  })
})

describe('transactions', () => {
  test('are checked for the strongest level by default', async () => {
    const { code, out } = await meldkit('check skew.edn')
    expect(code).toBe(1)
    expect(out).toContain(
      'strict serializable: violated (G2). No valid order exists: 0 (0 to 2) comes before 1 (1 to 3)',
    )
    expect(JSON.parse((await meldkit('check skew.edn --json')).out).guarantee).toBe('strict-serializable')
    expect(JSON.parse((await meldkit('check skew.edn good.jsonl --json')).out).guarantee).toBeUndefined()
  })

  test('keep weaker levels', async () => {
    expect((await meldkit('check skew.edn --guarantee serializable')).code).toBe(1)
    expect((await meldkit('check skew.edn --guarantee snapshot-isolation')).code).toBe(0)
    expect((await meldkit('check skew.edn --guarantee read-committed')).code).toBe(0)
  })

  test('need a guarantee of transactions', async () => {
    const { code, err } = await meldkit('check skew.edn --guarantee linearizable')
    expect(code).toBe(2)
    expect(err).toContain('--guarantee strict-serializable')
  })
})

describe('several histories', () => {
  test('have a line each, and the worst code of all', async () => {
    const { code, out, err } = await meldkit('check good.jsonl malformed.jsonl stale.jsonl late.jsonl')
    expect(code).toBe(1)
    expect(out.trim().split('\n')).toEqual([
      expect.stringMatching(/^good\.jsonl: linearizability: ok \(2 operations, \d+ steps\)$/),
      expect.stringMatching(/^stale\.jsonl: linearizability: violated \(.*\) \(.*\); see .*stale\.jsonl\.html$/),
      expect.stringMatching(/^late\.jsonl: linearizability: ok/),
    ])
    expect(err).toMatch(/^meldkit: malformed\.jsonl: /)
    expect((await meldkit('check good.jsonl malformed.jsonl')).code).toBe(2)
  })

  test('are printed as JSON with --json', async () => {
    const { code, out, err } = await meldkit('check good.jsonl malformed.jsonl stale.jsonl --json')
    const { guarantee, files: results } = JSON.parse(out)
    expect([code, err, guarantee]).toEqual([1, '', 'linearizable'])
    expect(results).toMatchObject([
      { file: 'good.jsonl', operations: 2, model: 'register', verdict: { kind: 'ok' } },
      { file: 'malformed.jsonl', error: expect.stringContaining('malformed.jsonl') },
      { file: 'stale.jsonl', verdict: { kind: 'violation', operations: [{ process: 'alice' }, { process: 'bob' }] } },
    ])
    expect(results[0].verdict.order).toBeUndefined()
    expect(results[2].html).toContain('stale.jsonl.html')
  })
})

describe('a usage error exits with 2 and one line of advice', () => {
  test.each([
    ['check', 'needs at least one file'],
    ['check no.jsonl', 'no.jsonl is not there'],
    ['check malformed.jsonl', 'line 2'],
    ['check twice.jsonl', 'a process must call after its last return'],
    ['check odd.jsonl', 'no model has the operations jump together'],
    ['check good.jsonl --model queue', 'supports enqueue and dequeue'],
    ['check numbers.jsonl', 'the model kv holds strings'],
    ['check kv.txt --initial 3', '--initial is for registers'],
    ['check kv.txt --guarantee causal', 'kv.txt: '],
    ['check good.jsonl --guarantee sessions', 'needs operations with dot or seen or version'],
    ['check prose.txt', 'cannot detect the format'],
    ['check prose.txt --format jepsen', 'has no operations in the format jepsen'],
    ['check end.log', 'end.log:1: process 0 has an outcome of write, which it did not invoke'],
    ['check broken.txt', 'broken.txt:2: expected a map such as'],
    ['check good.jsonl --format xml', '--format needs one of auto, jsonl, jepsen, porcupine, got "xml"'],
    ['check good.jsonl --guarantee hope', '--guarantee needs one of linearizable, '],
    ['check good.jsonl --initial one', '--initial needs JSON'],
    ['check good.jsonl --seeds 3', 'There is no option --seeds'],
  ])('%s', async (line, message) => {
    const { code, out, err } = await meldkit(line)
    expect(err).toContain(message)
    expect(code).toBe(2)
    expect(out).toBe('')
    expect(err.trimEnd().split('\n')).toHaveLength(1)
  })
})

test('a long search reports its progress', slow, async () => {
  // Every order of the enqueues must be tried, and none explains a value that is dequeued twice.
  const values = Array.from({ length: 12 }, (_, i) => i)
  const added = values.map(i => operation(`p${i}`, 'enqueue', 0, { input: i, return: 9 }))
  const taken = values.map(i => operation('q', 'dequeue', 10 + 10 * i, { output: i === 11 ? 10 : i }))
  const shell = fakeShell({ tickMs: 6000 })
  const history = [...added, ...taken].map(line => JSON.parse(line))
  const question = { initial: null, model: () => modelOf('queue', history), stepsMax: 5000 }
  const verdict = await decide('hard', history, 'linearizable', question, shell, 1000)
  expect(verdict.kind).toBe('unknown')
  expect(shell.output.err).toBe(
    'hard  undecided after 1,000 of 5,000 steps\nhard  undecided after 4,000 of 5,000 steps\n',
  )
})
