// `meldkit explain` and `meldkit recommend` without a process: what they show, ask and refuse.

import { readFileSync } from 'node:fs'
import { eventual, guarantees, pnCounter, register, strong } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { command } from '../../../src/lab/cli/command'
import { slow } from '../../support/depth'
import { root } from '../../support/source'
import { type FakeMachine, fakeShell } from './fake-shell'

async function meldkit(line: string, machine: FakeMachine = {}) {
  const shell = fakeShell(machine)
  const code = await command(line === '' ? [] : line.split(' '), shell, () => '0')
  return { code, ...shell.output }
}

const modules = {
  'shop.ts': {
    schema: { cart: eventual(pnCounter()), stock: strong(register(0)) },
    likes: eventual(pnCounter()),
    other: 7,
  },
  'none.ts': { a: 1, b: {} },
}

describe('explain', () => {
  test('without a module it shows all guarantees side by side', slow, async () => {
    const { code, out } = await meldkit('explain --members 5 --latency 10')
    expect(code).toBe(0)
    expect(
      out
        .trimEnd()
        .split('\n')
        .slice(2)
        .map(row => row.split('|')[1]?.trim()),
    ).toEqual(Object.keys(guarantees))
  })

  test('of a module it explains every declaration and schema, and compares them', async () => {
    const { out } = await meldkit('explain shop.ts --members fra,ams,nyc', { modules })
    for (const name of ['cart: eventual(pnCounter)', 'stock: strong(register)', 'likes: eventual(pnCounter)']) {
      expect(out).toContain(name)
    }
    expect(out).toContain('| stock | strong')
  })

  test('a topology in a file is taken as it is', slow, async () => {
    const topology = { members: ['a', 'b'], latency: 7, links: [{ between: ['a', 'b'], latency: 70 }] }
    const { out } = await meldkit('explain shop.ts --topology t.json --json', {
      modules,
      files: { 't.json': JSON.stringify(topology) },
    })
    const results = JSON.parse(out)
    expect(results.topology).toEqual(topology)
    expect(results.data[0].staleness.freshAfterMs.p50).toBe(70)
  })

  test.each([
    [
      'explain none.ts',
      'exports no declaration, such as eventual(pnCounter()), and no schema of them; it exports a, b.',
    ],
    ['explain --members 65', '--members needs 1 to 64 members'],
    ['explain --up 2', 'must be a number from 0 to 1, got 2'],
    ['explain --topology t.json --up 0.9', 'cannot be combined with --up'],
    ['explain --topology bad.json', 'bad.json is not valid JSON'],
    ['explain --topology odd.json', 'odd.json is not a topology'],
    ['explain a.ts b.ts', 'needs one module, got 2 arguments'],
    ['explain --readers fra,,ams', 'each name of readers'],
  ])('%s is refused', async (line, text) => {
    const { code, err } = await meldkit(line, {
      modules,
      files: { 't.json': '{}', 'bad.json': '{', 'odd.json': '{"members":[]}' },
    })
    expect([code, err]).toEqual([2, expect.stringContaining(text)])
  })
})

describe('recommend', () => {
  const rest = 'lost=no,both=yes,moves=no,order=yes,age=any'

  test('takes answers from its option', async () => {
    const { code, out } = await meldkit(`recommend --answers kind=set,offline=yes,exact=no,${rest}`)
    expect([code, out.split('\n')[0]]).toEqual([0, 'use       eventual(addWinsSet<string>())'])
  })

  test('exits with 1 and offers two solutions for contradictory answers', async () => {
    const { code, out } = await meldkit(`recommend --answers kind=value,offline=yes,exact=yes,${rest}`)
    expect(code).toBe(1)
    expect(out).toContain('These answers contradict each other: offline, exact.')
    expect(out).toContain("strong(register(''))")
    expect(out).toContain("eventual(lwwRegister(''))")
  })

  test('prompts on a terminal, accepts a word, prefix or number, and repeats after invalid input', async () => {
    const lines = ['what?', 'set', 'no', 'y', '1', 'no', 'no', 'a', '2']
    const { code, out, err } = await meldkit('recommend --json', { lines })
    const { answers, advice } = JSON.parse(out)
    expect(answers).toEqual({
      kind: 'set',
      lost: 'no',
      offline: 'yes',
      both: 'yes',
      moves: 'no',
      order: 'no',
      age: 'any',
      exact: 'no',
    })
    expect([code, advice.declaration]).toEqual([0, 'causal(addWinsSet<string>())'])
    expect(err).toContain('Enter one of value, flag,')
  })

  test('stops when the terminal closes', async () => {
    expect(await meldkit('recommend', { lines: ['set'] })).toMatchObject({ code: 130, out: '' })
  })

  test.each([
    ['recommend', 'Cannot ask questions without a terminal.'],
    ['recommend a.ts', 'takes no files'],
    ['recommend --answers kind=set', 'lost, offline, both, moves, order, age, exact are missing; lost=yes|no.'],
    ['recommend --answers colour=red', 'there is no question "colour"'],
    [`recommend --answers kind=fish,offline=yes,exact=no,${rest}`, 'needs one of value, flag,'],
  ])('%s is refused', async (line, text) => {
    const { code, err } = await meldkit(line)
    expect([code, err]).toEqual([2, expect.stringContaining(text)])
  })
})

test('the output matches the documentation', async () => {
  const page = readFileSync(`${root}docs/command-line.md`, 'utf8')
  const shop = { 'shop.ts': { schema: { stock: strong(register(10)) } } }
  const shown = Array.from(page.matchAll(/^\$ npx meldkit ((?:explain|recommend) .*)\n([^`]*)```$/gm))
  expect(shown).toHaveLength(2)
  for (const [, line = '', text = ''] of shown) {
    expect((await meldkit(line, { modules: shop })).out.trimEnd()).toBe(text.trimEnd())
  }
})

test('help covers both commands and every question', async () => {
  const { out } = await meldkit('')
  expect(out).toBe('')
  expect((await meldkit('help explain')).out).toContain('--topology')
  const { out: questions } = await meldkit('help recommend')
  expect(questions).toContain('May a reply appear before the message it answers?')
})

test('explain numbers its members, and skips exports that only resemble declarations', slow, async () => {
  const likes = eventual(pnCounter())
  const odd = { nothing: null, unknown: { ...likes, guarantee: 'magic' }, typeless: { guarantee: 'weak' } }
  const machine = { modules: { 'm.ts': { likes, ...odd, mixed: { other: likes, number: 1 } } } }
  const { topology, data } = JSON.parse((await meldkit('explain m.ts --members 1 --json', machine)).out)
  expect([topology.members, data]).toMatchObject([['m1'], [{ name: 'likes' }]])
})

test('recommend shows each question with numbered answers, and repeats it after an empty or unknown line', async () => {
  const { err, code } = await meldkit('recommend', { lines: ['', '99', 'set'] })
  expect(err).toMatch(/\?\n +1 +value.*\n +2 +flag/)
  expect([code, err.match(/Enter one of/g)?.length]).toEqual([130, 2])
})
