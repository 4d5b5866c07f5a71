// Runs `meldkit simulate` in a fake shell, and checks its output, files and exit codes.

import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { command } from '../../../src/lab/cli/command'
import { loadModule } from '../../../src/lab/cli/node-shell'
import type { AnyScenario } from '../../../src/lab/simulate/scenario'
import { slow } from '../../support/depth'
import { relayScenario } from '../simulate/fixtures/relay'
import { type FakeMachine, fakeShell } from './fake-shell'
import { fixtures } from './fixtures'

const scenarios = (await loadModule(join(fixtures, 'scenarios.mjs'))) as Readonly<
  Record<'echo' | 'forgetful' | 'unsure', AnyScenario>
>

async function meldkit(line: string, machine: FakeMachine = {}) {
  const shell = fakeShell({ modules: { 'm.mjs': { ...scenarios } }, ...machine })
  const code = await command(line.split(' '), shell, () => '1.2.3')
  return { code, ...shell.output, written: shell.written, shell }
}

const only = (name: keyof typeof scenarios) => `simulate m.mjs --export ${name}`

describe('a passing scenario', () => {
  test('exits with 0 and lists the faults that did and did not take effect', async () => {
    const { code, out, err, written } = await meldkit(`${only('echo')} --seeds 20`)
    expect(code).toBe(0)
    expect(out).toMatch(/^echo: 20 schedules \(seeds 1 to 20\) in .* 200 operations: no problems found\.\n/)
    expect(out).toMatch(/crash +\d+ +\d+\n/)
    expect(out).toMatch(/never took effect: .*rollback/)
    expect(out).toMatch(/answered +\d+ +20\n/)
    expect([err, written.size]).toEqual(['', 0])
  })

  test('takes its seeds from --from and --seed, its faults from --faults, and shows a run for --text', async () => {
    expect((await meldkit(`${only('echo')} --from 90 --seeds 3`)).out).toContain('(seeds 90 to 92)')
    const { out } = await meldkit(`${only('echo')} --seed 7 --faults loss,delay --text`)
    expect(out).toContain('1 schedule (seed 7)')
    expect(out).toMatch(/never took effect: .*delay/)
    expect(out.split('\n').length).toBeGreaterThan(10)
  })

  test('stops after --minutes, whatever the number of seeds', async () => {
    const { code, out } = await meldkit(`${only('echo')} --minutes 0.01`, { tickMs: 50 })
    expect(code).toBe(0)
    expect(Number(/(\d+) schedules/.exec(out)?.[1])).toBeLessThan(20)
  })
})

describe('a failing scenario', () => {
  test('exits with 1, prints the run, and writes a page and a replayable schedule', async () => {
    const { code, out, err, written } = await meldkit(`${only('forgetful')} --out some/where`)
    expect(code).toBe(1)
    expect(out).toMatch(/: a problem at seed \d+\./)
    expect(out).toContain('n2 has not heard the news')
    expect(err).toContain('Shrinking')
    const [html, json] = [...written.keys()].sort()
    expect(json).toMatch(/^some.where.forgetful-news-seed-\d+\.json$/)
    expect(out).toContain(`Wrote ${html} (open it in a browser) and ${json}.`)
    expect(written.get(html!)).toMatch(/<html/)

    const again = await meldkit(`simulate m.mjs --schedule ${json}`, { files: { [json!]: written.get(json!)! } })
    expect(again.code).toBe(1)
    expect(again.out).toContain('n2 has not heard the news')
    expect([...again.written.keys()]).toEqual([join('meldkit-report', html!.split(/[\\/]/).at(-1)!)])
    expect(again.err).toBe('')
  })

  test('saves and replays a stall with its capacity, and rejects a file with invalid limits', slow, async () => {
    const modules = { 'm.mjs': { relay: relayScenario(Infinity, [{ perSecond: 400, forMs: 500 }]) } }
    const { written } = await meldkit('simulate m.mjs', { modules })
    const saved = [...written].find(([path]) => path.endsWith('.json'))![1]
    const replay = (text: string) => meldkit('simulate m.mjs --schedule s.json', { modules, files: { 's.json': text } })
    const { code, out } = await replay(saved)
    expect(code).toBe(1)
    expect(out).toContain('At least 30 must succeed')
    expect(out).toContain('capacity: unlimited; n2: messageMs 10')
    expect((await replay(saved.replace('messageMs', 'speed'))).err).toContain(
      's.json is not a schedule: capacity.nodes.n2',
    )
  })

  test('prints only JSON with --json', async () => {
    const { code, out, written } = await meldkit('simulate m.mjs --seeds 40 --json')
    const { scenarios: results, stopped } = JSON.parse(out)
    expect([code, stopped]).toEqual([1, false])
    expect(results.map(({ scenario }: { scenario: string }) => scenario)).toEqual(['echo', 'forgetful news', 'unsure'])
    expect(results[0].problem).toBeUndefined()
    expect(results[1].problem).toMatchObject({
      kind: 'settle',
      text: expect.stringContaining('has not heard the news'),
    })
    expect(written.has(results[1].problem.schedule)).toBe(true)
    expect(results[2].undecided).toBe(40)
  })

  test('is rejected if it is not deterministic', async () => {
    let runs = 0
    const moody = {
      name: 'moody',
      protocol: scenarios.echo.protocol,
      settled: () => (++runs === 3 ? 'mood' : undefined),
    }
    const { code, err, written } = await meldkit('simulate moody.mjs', { modules: { 'moody.mjs': { moody } } })
    expect(code).toBe(2)
    expect(err).toContain('moody: seed 3 failed, but a second run had a different result')
    expect(written.size).toBe(0)
  })
})

test('an undecided check exits with 3 and prints its reason', async () => {
  const { code, out } = await meldkit(`${only('unsure')} --seeds 5`)
  expect(code).toBe(3)
  expect(out).toContain('5 checks gave up, first at seed 1: Nobody knows.')
})

describe('Ctrl-C', () => {
  test('ends the search with the summary so far and code 130', async () => {
    const onBreathe = ({ interrupt }: { interrupt: () => boolean }) => expect(interrupt()).toBe(true)
    const { code, out, shell } = await meldkit(`${only('echo')} --seeds 1000`, { tickMs: 30, onBreathe })
    expect(code).toBe(130)
    expect(out).toMatch(/^echo: \d schedules .* no problems found; stopped early\./)
    expect(shell.interrupt()).toBe(false)
  })
})

describe('progress', () => {
  test('is a bar on a terminal, which is cleared before the summary', async () => {
    const { err } = await meldkit(`${only('echo')} --seeds 20`, { tickMs: 30, columns: 100 })
    expect(err).toMatch(/\recho {2}█+░+ {2}\d+\/20 schedules {2}\S+\/s {2}\d+ faults {2}0:0\d left/)
    expect(err.endsWith('\r\u001b[K')).toBe(true)
    for (const line of err.split('\r')) expect(line.length).toBeLessThan(104)
  })

  test('is a line every five seconds elsewhere', async () => {
    const { err } = await meldkit(`${only('echo')} --seeds 20`, { tickMs: 700 })
    const lines = err.trim().split('\n')
    expect(lines.length).toBeGreaterThan(1)
    expect(lines.length).toBeLessThan(8)
    expect(lines[0]).toMatch(/^echo {2}\d+\/20 schedules/)
  })
})

describe('a usage error exits with 2 and one line of advice', () => {
  const bare = { seed: 1, nodes: 1, durationUs: 1, actions: [], rates: {} }
  const files = {
    'bad.json': '{"seed": 1',
    'list.json': '[]',
    'odd.json': JSON.stringify({ scenario: 'echo', schedule: { ...bare, actions: [{ kind: 'crash' }] } }),
    'other.json': JSON.stringify({ scenario: 'other', schedule: bare }),
    'bare.json': JSON.stringify(bare),
  }
  const modules = { 'm.mjs': { ...scenarios }, 'none.mjs': { answer: 42 }, 'empty.mjs': {} }
  test.each([
    ['simulate', 'needs one module, got 0 arguments'],
    ['simulate m.mjs n.mjs', 'needs one module, got 2 arguments: m.mjs n.mjs'],
    ['simulate no.mjs', 'no.mjs is not there'],
    ['simulate none.mjs', 'exports no scenario'],
    ['simulate empty.mjs', 'it exports nothing'],
    ['simulate m.mjs --export nothing', 'nothing is exported as nothing. Its scenarios: echo, forgetful, unsure.'],
    ['simulate m.mjs --sed 3', 'no option --sed; did you mean --seed?'],
    ['simulate m.mjs --seeds many', '--seeds needs a whole number of at least 1, got "many"'],
    ['simulate m.mjs --seeds', "'--seeds <value>' argument missing."],
    ['simulate m.mjs --minutes 0', '--minutes needs a number above 0, got "0"'],
    ['simulate m.mjs --faults loss,rain', '--faults needs one of loss, duplication'],
    ['simulate m.mjs --seed 3 --seeds 4', '--seed runs one schedule and cannot be combined with --seeds'],
    ['simulate m.mjs --text', 'Choose it with --seed or --schedule'],
    ['simulate m.mjs --schedule bad.json', 'bad.json is not a schedule: it must be a JSON object'],
    ['simulate m.mjs --schedule list.json', 'it must be a JSON object'],
    ['simulate m.mjs --schedule odd.json', '`actions` must be a list'],
    ['simulate m.mjs --schedule other.json', 'is for the scenario other; m.mjs has echo, forgetful news, unsure'],
    ['simulate m.mjs --schedule bare.json', 'matches several scenarios'],
    ['simulate m.mjs --schedule bare.json --faults loss', 'cannot be combined with --faults'],
    ['imitate m.mjs', 'There is no command imitate'],
  ])('%s', async (line, message) => {
    const { code, out, err } = await meldkit(line, { files, modules })
    expect(code).toBe(2)
    expect(out).toBe('')
    expect(err).toContain(message)
    expect(err.trimEnd().split('\n')).toHaveLength(1)
  })

  test('an invalid scenario is reported by name', async () => {
    const crowd = { ...scenarios.echo, nodes: 99 }
    const { code, err } = await meldkit('simulate m.mjs', { modules: { 'm.mjs': { crowd } } })
    expect(code).toBe(2)
    expect(err).toContain('nodes must be a whole number from 1 to 16, got 99')
  })

  test('--debug shows where an error comes from', async () => {
    const nothing = undefined as unknown as string
    const request = () => [nothing.at(0), 0]
    const broken = { ...scenarios.echo, workload: { ...scenarios.echo.workload, request } }
    const modules = { 'm.mjs': { broken } }
    const short = await meldkit('simulate m.mjs', { modules })
    expect(short.err).toMatch(/^meldkit: TypeError: .* \(Use --debug for the stack trace\.\)\n$/)
    const long = await meldkit('simulate m.mjs --debug', { modules })
    expect(long.err).toMatch(/\n +at /)
    expect([short.code, long.code]).toEqual([2, 2])
  })
})

describe('help', () => {
  test.each(['--help', 'help', '-h'])('%s lists the commands and the exit codes', async line => {
    const { code, out } = await meldkit(line)
    expect(code).toBe(0)
    expect(out).toMatch(/simulate MODULE[\s\S]*check FILE[\s\S]*Exit codes/)
  })

  test.each(['help simulate', 'simulate --help', 'simulate m.mjs -h'])('%s prints the help of simulate', async line => {
    const { code, out } = await meldkit(line)
    expect(code).toBe(0)
    expect(out).toMatch(/--seeds N[\s\S]*amnesia-new-id/)
    for (const text of out.split('\n')) expect(text.length).toBeLessThanOrEqual(125)
  })

  test('no command at all is code 2', async () => {
    const shell = fakeShell()
    expect(await command([], shell, () => '1.2.3')).toBe(2)
    expect(shell.output.err).toContain('Usage')
  })

  test('--version', async () => {
    expect((await meldkit('--version')).out).toBe('1.2.3\n')
  })
})

describe('with scenarios that do nothing', () => {
  const idle = {
    name: 'idle',
    nodes: 1,
    faults: [],
    protocol: () => ({ initial: 0, step: () => ({ state: 0, effects: [] }) }),
  }
  const broken = { ...idle, name: 'broken', settled: () => 'never' }
  const run = (line: string, exports: Record<string, unknown>, machine: FakeMachine = {}) =>
    meldkit(`simulate m.mjs ${line}`, { modules: { 'm.mjs': exports }, ...machine })
  const results = async (...call: Parameters<typeof run>): Promise<{ scenario: string; schedules: number }[]> =>
    JSON.parse((await run(...call)).out).scenarios

  test('finds each scenario of a CommonJS module once, and prefers a named export', async () => {
    const exports = {
      default: { idle: broken, other: { ...idle, name: 'other' } },
      idle,
      again: idle,
      'module.exports': broken,
    }
    expect(await results('--seeds 2 --json', exports)).toMatchObject([
      { scenario: 'idle', schedules: 2 },
      { scenario: 'other', schedules: 2 },
    ])
    expect((await run('--export a', { a: 1 })).err).toMatch(/export a is not a scenario.*exports no scenario/)
  })

  test('shares the time among the scenarios, and Ctrl-C skips the remaining ones', async () => {
    const exports = { idle, other: { ...idle } }
    const [first, second] = await results('--minutes 0.002 --json', exports, { tickMs: 5 })
    expect(Math.min(first!.schedules, second!.schedules)).toBeGreaterThan(6)
    expect(first!.schedules + second!.schedules).toBeLessThan(24)
    const handled: boolean[] = []
    const onBreathe: FakeMachine['onBreathe'] = ({ interrupt }) => void handled.push(interrupt(), interrupt())
    const { out, code } = await run('--seeds 3 --json', exports, { tickMs: 50, onBreathe })
    expect([code, handled]).toEqual([130, [true, false]])
    expect(JSON.parse(out)).toMatchObject({ stopped: true, scenarios: [{ schedules: 1 }] })
  })

  test('prints a passing run only for --text, and no table without faults', async () => {
    const { out, code, shell } = await run('--seed 3 --faults=', { idle })
    expect([code, out, shell.interrupt()]).toEqual([
      0,
      expect.stringMatching(/^idle: 1 schedule \(seed 3\).*\n$/),
      false,
    ])
    expect((await run('--seed 3 --text', { idle })).out).toMatch(/n1.*start/s)
    expect((await run('--from 3 --seeds 2', { idle, b: { ...idle } })).out).toMatch(/^idle.*3 to 4.*\n\nidle.*\n$/)
  })

  test('prints a command that replays a failure, and the replay neither shrinks nor saves a schedule', async () => {
    const { out, written } = await run("--seed 3 --out it's", { broken })
    const [path, text] = [...written][0]!
    expect(out).toMatch(/a problem at seed 3.*never.*Smallest.*0 of 0 actions.*n1.*start.*Wrote/s)
    expect(out).toContain(`simulate m.mjs --schedule '${path.replace("'", "'\\''")}'`)
    const again = await run('--schedule s.json --text', { idle, broken }, { files: { 's.json': text } })
    expect([again.code, again.err, again.written.size]).toEqual([1, '', 1])
    expect(again.out).toMatch(/^broken: 1 schedule \(seed 3\).*never.*n1.*start.*--schedule s.json\n$/s)
    expect(again.out).not.toMatch(/Smallest|and s.json/)
  })
})
