// Compares `recommend` with a hand-written decision tree, for every combination of answers.

import { readFileSync } from 'node:fs'
import * as meldkit from 'meldkit'
import { type FieldAnswers, type Guarantee, guarantees, type Question, questions, recommend } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { needs } from '../../../src/guarantees/planner/questions'
import { declarationText, type Recommendation } from '../../../src/guarantees/planner/recommend'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'
import { root } from '../../support/source'

const all: readonly FieldAnswers[] = Object.entries<Question>(questions).reduce<readonly object[]>(
  (some, [name, { answers }]) =>
    some.flatMap(each => Object.keys(answers).map(answer => ({ ...each, [name]: answer }))),
  [{}],
) as readonly FieldAnswers[]

function byTree({ kind, lost, offline, both, moves, order, age, exact }: FieldAnswers): Guarantee | 'contradiction' {
  // Two users must not take the same item of a stock.
  const isRefused = both === 'no' || kind === 'stock'
  if (exact === 'yes' || isRefused || age === 'never' || moves === 'yes') {
    if (offline === 'yes') return 'contradiction'
    if (exact === 'yes' || isRefused) return 'strong'
    if (age === 'any') return 'session'
    return order === 'no' ? 'strong' : 'quorum'
  }
  const isSmall = kind === 'value' || kind === 'flag' || kind === 'presence'
  const isBrief = lost === 'yes' && order === 'yes' && isSmall
  if (isBrief && (age === 'any' || kind === 'presence')) return 'weak'
  if (age === 'bounded') return 'bounded'
  return order === 'no' ? 'causal' : 'eventual'
}

test('every combination of answers gets the advice of the decision tree', slow, () => {
  expect(all).toHaveLength(11 * 2 * 2 * 2 * 2 * 2 * 3 * 2)
  for (const answers of all) {
    const advice = recommend(answers)
    expect(advice.kind === 'use' ? advice.guarantee : advice.kind, JSON.stringify(answers)).toBe(byTree(answers))
  }
})

test('a contradiction is resolved only by changing all the answers of one group', slow, () => {
  const contradictions = all.flatMap(answers => {
    const advice = recommend(answers)
    return advice.kind === 'contradiction' ? [{ answers, advice }] : []
  })
  expect(contradictions.length).toBeGreaterThan(100)
  for (const { answers, advice } of contradictions) {
    const [first, ...others] = advice.between
    expect(first).toBe('offline')
    expect(others.length).toBeGreaterThan(0)
    expect(advice.either.map(({ kind }) => kind)).toEqual(['use', 'use'])
    expect(['weak', 'eventual', 'causal', 'bounded']).toContain(advice.either[1].guarantee)
    for (const kept of others) {
      // Keeping any one of these answers keeps the contradiction.
      const changed = Object.fromEntries(others.filter(name => name !== kept).map(name => [name, harmless[name]]))
      expect(recommend({ ...answers, ...changed }).kind, `${kept} of ${JSON.stringify(answers)}`).toBe('contradiction')
    }
  }
})

const harmless: Readonly<Record<string, string>> = { kind: 'count', both: 'yes', moves: 'no', age: 'any', exact: 'no' }

test('a stock is strong, because a lost device loses its quota of a bounded counter', () => {
  const stock = { kind: 'stock', lost: 'no', both: 'yes', moves: 'no', order: 'yes', age: 'any', exact: 'no' } as const
  expect(recommend({ ...stock, offline: 'no' })).toMatchObject({
    declaration: 'strong(register(0))',
    weaker: { declaration: 'eventual(boundedCounter())', but: expect.stringMatching(/after a restart\.$/) },
  })
  expect(recommend({ ...stock, offline: 'yes' })).toMatchObject({
    between: ['offline', 'kind'],
    either: [{ declaration: 'strong(register(0))' }, { declaration: 'eventual(pnCounter())' }],
  })
})

describe('every declaration that is recommended', () => {
  const declarations = new Map<string, Guarantee>()
  for (const answers of all) {
    const advice = recommend(answers)
    for (const use of advice.kind === 'use' ? [advice] : advice.either) {
      for (const each of [use, use.weaker, use.stronger]) if (each) declarations.set(each.declaration, each.guarantee)
    }
  }

  test.each([...declarations])('%s', slow, (declaration, guarantee) => {
    const entry: Readonly<Record<string, unknown>> = { ...meldkit }
    const code = declaration.replace(/<\w+>/g, '')
    const field = new Function(...Object.keys(entry), `return ${code}`)(...Object.values(entry))
    expect(field.guarantee).toBe(guarantee)
    expect(meldkit.explain(field, { members: ['a', 'b', 'c'], latency: 1 }, { trials: 100 }).guarantee).toBe(guarantee)
  })

  test('is never strong presence, which would have one slot for all users', () => {
    expect(declarations.get('strong(lwwMap<string>())')).toBe('strong')
    expect([...declarations.keys()].filter(text => text.startsWith('strong(presence'))).toEqual([])
  })

  test('there is one of each guarantee', () => {
    expect(new Set(declarations.values())).toEqual(new Set(Object.keys(guarantees)))
  })
})

test('lists a weaker and a stronger alternative with their drawbacks', slow, () => {
  const order = Object.keys(guarantees)
  for (const answers of all) {
    const advice = recommend(answers)
    if (advice.kind !== 'use') continue
    const at = order.indexOf(advice.guarantee)
    if (advice.weaker) {
      expect(order.indexOf(advice.weaker.guarantee)).toBeLessThan(at)
      expect(advice.weaker.but).toMatch(/^Not enough: \w.*\w\.$/)
    }
    if (advice.stronger) expect(order.indexOf(advice.stronger.guarantee)).toBeGreaterThan(at)
    expect(advice.because).toMatch(/^[A-Z].*\.$/)
    expect([advice.weaker === undefined, advice.stronger === undefined]).toEqual([
      advice.guarantee === 'weak' ||
        (advice.guarantee === 'eventual' && !['value', 'flag', 'presence'].includes(answers.kind)),
      advice.guarantee === 'strong',
    ])
  }
})

test('the diagram in the guide matches the recommendation for each need', () => {
  const svg = readFileSync(`${root}docs/which-guarantee.svg`, 'utf8')
  const rows = Array.from(svg.matchAll(/<g data-guarantee="(\w+)"(?: data-answers="([^"]+)")?>/g))
  expect(new Set(rows.map(([, guarantee]) => guarantee))).toEqual(new Set(Object.keys(guarantees)))
  const nothing = {
    lost: 'no',
    offline: 'no',
    both: 'yes',
    moves: 'no',
    order: 'yes',
    age: 'any',
    exact: 'no',
  } as const
  for (const [, guarantee, needs = 'exact=no'] of rows) {
    for (const need of needs.split(' ')) {
      const advice = recommend({ kind: 'value', ...nothing, ...Object.fromEntries([need.split('=')]) })
      expect([need, advice.kind === 'use' && advice.guarantee]).toEqual([need, guarantee])
    }
  }
})

test('rejects a missing or invalid answer', slow, () => {
  const some = all[0] as FieldAnswers
  expect(() => recommend({ ...some, lost: 'perhaps' as 'yes' })).toThrow(
    'expected lost to be one of yes, no, got "perhaps"',
  )
  expect(() => recommend({} as FieldAnswers)).toThrow('expected kind')
})

test('the weaker alternative is the next weaker guarantee that the field can have', slow, () => {
  const order = Object.keys(guarantees) as Guarantee[]
  let several = 0
  for (const answers of all) {
    const advice = recommend(answers)
    if (advice.kind !== 'use' || advice.weaker === undefined) continue
    const weaker = order
      .slice(0, order.indexOf(advice.guarantee))
      .filter(each => declarationText(each, answers) !== undefined)
    if (weaker.length > 1) several++
    expect(advice.weaker.guarantee, JSON.stringify(answers)).toBe(weaker.at(-1))
  }
  expect(several).toBeGreaterThan(100)
})

const usual = {
  kind: 'value',
  lost: 'no',
  offline: 'no',
  both: 'yes',
  moves: 'no',
  order: 'yes',
  age: 'any',
  exact: 'no',
} as const

test.each<[Guarantee, Partial<FieldAnswers>, string | undefined]>([
  ['weak', { kind: 'flag' }, 'weak(lwwRegister(false))'],
  ['weak', { kind: 'presence' }, 'weak(presence<string>())'],
  ['weak', { kind: 'count' }, undefined],
  ['causal', { kind: 'flag' }, 'causal(enableWinsFlag())'],
  ['quorum', {}, "quorum(register(''))"],
  ['quorum', { kind: 'flag' }, 'quorum(register(false))'],
  ['quorum', { kind: 'count' }, 'quorum(pnCounter())'],
  ['bounded', { kind: 'text' }, "bounded(text(), { staleness: '5s' })"],
  ['bounded', { kind: 'text', order: 'no' }, "bounded(text(), { staleness: '5s', over: 'causal' })"],
  ['bounded', { kind: 'text', offline: 'yes' }, "bounded(text(), { staleness: '5s', otherwise: 'serve' })"],
])('a %s field for %j is declared as %s', (guarantee, answers, declaration) => {
  expect(declarationText(guarantee, { ...usual, ...answers })).toBe(declaration)
})

test.each<[Partial<FieldAnswers>, Guarantee | undefined, Guarantee | undefined, string]>([
  [{ lost: 'yes' }, undefined, 'eventual', 'lowest cost'],
  [{ lost: 'yes', kind: 'text' }, undefined, 'causal', 'one value per writer'],
  [{}, 'weak', 'causal', needs.kept.slice(1)],
  [{ exact: 'yes' }, 'quorum', undefined, needs.exact.slice(1)],
])('the advice for %j lies between %s and %s, and names its reason', (answers, weaker, stronger, reason) => {
  const advice = recommend({ ...usual, ...answers }) as Recommendation
  expect([advice.weaker?.guarantee, advice.stronger?.guarantee]).toEqual([weaker, stronger])
  expect(advice.because).toContain(reason)
  if (weaker) expect(advice.weaker?.but).toContain(reason)
  if (stronger) expect(advice.stronger?.but).toBe(guarantees[stronger].price)
})

test.each([{ lost: 'perhaps' }, { lost: ['no'] }])('the answer %j is refused', slow, answer => {
  expect(() => recommend({ ...usual, ...answer } as never)).toThrow(errorNaming('argument', 'lost', 'yes, no'))
})
