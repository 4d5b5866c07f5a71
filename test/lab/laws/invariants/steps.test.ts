// The parts of `checkInvariant` on hand-written histories: delivery, stories and shrinking.

import fc from 'fast-check'
import {
  bounded,
  causal,
  eventual,
  type Guaranteed,
  lwwRegister,
  pnCounter,
  quorum,
  register,
  strong,
  weak,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { valuesOf } from '../../../../src/lab/laws/invariants/copies'
import { inputsOf } from '../../../../src/lab/laws/invariants/inputs'
import { atLeast, type ByField, modelOf, ruleOf } from '../../../../src/lab/laws/invariants/model'
import { shortest, shrink, stepsOf } from '../../../../src/lab/laws/invariants/shrink'
import { adviceText, historyText } from '../../../../src/lab/laws/invariants/story'
import {
  applyStep,
  expiries,
  pendingAt,
  type RunStep,
  type Step,
  settle,
  type World,
  worldOf,
} from '../../../../src/lab/laws/invariants/world'
import { slow } from '../../../support/depth'
import { guarantees } from './guarantee-rules'

type Values = Readonly<Record<'x' | 'y', number>>

/** Three replicas with the registers x and y. The operations `x`, `y` and `xy` add their input to those fields. */
function setup(x: Guaranteed, y: Guaranteed, invariant = (_: Values) => true) {
  const adding = (...names: readonly (keyof Values)[]) => ({
    input: fc.nat(),
    run(edits: ByField, by: number, values: Values) {
      for (const name of names) (edits[name] as { set(value: number): void }).set(values[name] + by)
    },
  })
  const operations = { x: adding('x'), y: adding('y'), xy: adding('x', 'y') }
  const model = modelOf(ruleOf({ x, y }, { operations, invariant, histories: 4, prefixMax: 0 } as never))
  return {
    model,
    play: (...steps: readonly Step[]) => steps.reduce(applyStep, worldOf(model, 3)),
    run(replica: number, id: number, name: keyof typeof operations, pause?: number, input = 1): RunStep {
      const operation = model.rule.operations.find(each => each.name === name)!
      return { kind: 'run', replica, id, now: id, operation, input, pause }
    },
  }
}

const lww = lwwRegister(0)
const receive = (replica: number, id: number, fields = [0, 1]): Step => ({ kind: 'receive', replica, id, fields })
const resume = (replica: number): Step => ({ kind: 'resume', replica })
const expire = (replica: number, writer: string): Step => ({ kind: 'expire', replica, field: 0, writer })
/** Returns the digits of x and y on each replica. */
const shown = ({ model, sites }: World) =>
  sites.map(({ copies }) => Object.values(valuesOf(model, copies)).join('')).join(' ')
const story = (world: World) => historyText(world).split('\n').slice(0, -3)

describe('delivery', () => {
  test.each([
    ['eventual changes overtake each other', eventual(lww), eventual(lww), '11 01 00'],
    ['a causal change brings its causes', causal(lww), causal(lww), '11 11 00'],
    ['a causal change does not bring eventual ones', eventual(lww), causal(lww), '11 01 00'],
  ])('%s', (_, x, y, expected) => {
    const { play, run } = setup(x, y)
    const world = play(run(0, 1, 'x'), run(0, 2, 'y'), receive(1, 2))
    expect([shown(world), shown(settle(world))]).toEqual([expected, '11 11 11'])
  })

  test('a causal change does not bring concurrent ones', () => {
    const { play, run } = setup(causal(lww), causal(lww))
    expect(shown(play(run(0, 1, 'x'), run(1, 2, 'y'), receive(2, 2)))).toBe('10 01 01')
  })

  test('a series brings its causes in any lane, because its state contains them', () => {
    const { play, run } = setup(eventual(lww), eventual(lww))
    const series = { ...run(0, 3, 'x'), series: [run(0, 2, 'x'), run(0, 3, 'x')] }
    expect(shown(play(run(0, 1, 'xy'), series, receive(1, 3)))).toBe('31 31 00')
  })

  test('a series never shows one strong field far ahead of another', () => {
    const { play, run } = setup(strong(register(0)), strong(register(0)), ({ x, y }) => x - y <= 1)
    const world = play({ ...run(0, 3, 'xy', 1), series: [1, 2, 3].map(id => run(0, id, 'xy')) })
    expect([shown(world), world.broken]).toEqual(['33 33 33', undefined])
  })

  test('an impossible step returns the same world', () => {
    const { play, run } = setup(weak(lww), eventual(lww))
    const world = play(run(0, 1, 'x'), receive(1, 1))
    for (const step of [resume(0), receive(1, 1), receive(2, 9), receive(2, 1, [1]), expire(2, 'A'), expire(1, 'C')])
      expect(applyStep(world, step)).toBe(world)
  })

  test('a quorum write is sent, then acknowledged, and local writes follow', () => {
    const { play, run } = setup(quorum(lww), eventual(lww))
    const worlds = [0, 1, 2, 3].map(pause => play(run(0, 1, 'xy', pause)))
    expect(worlds.map(shown)).toEqual(['00 00 00', '10 00 00', '10 10 10', '11 10 10'])
    expect(worlds.map(world => pendingAt(world, 0))).toEqual([[resume(0)], [resume(0)], [resume(0)], []])
  })

  test.each([
    ['a quorum write uses the value that it read at the start', quorum(lww), '10 10 10'],
    ['a strong write uses the latest value', strong(register(0)), '20 20 20'],
  ])('%s', (_, x, expected) => {
    const { play, run } = setup(x, eventual(lww))
    expect(shown(play(run(0, 1, 'x', 0), run(1, 2, 'x'), resume(0)))).toBe(expected)
  })

  test.each([
    ['g', '11 11 11'],
    ['other', '10 10 10'],
  ])('strong registers in the groups g and %s show %s after one write', (group, expected) => {
    const { play, run } = setup(strong(register(0), { group: 'g' }), strong(register(0), { group }))
    expect(shown(play(run(0, 1, 'xy', 1)))).toBe(expected)
  })

  test('a repeated weak value expires only on other replicas, and can arrive again', () => {
    const { play, run } = setup({ ...weak(lww), isRepeated: true }, eventual(lww))
    const world = play(run(0, 1, 'x'), receive(1, 1))
    expect(expiries(world)).toEqual([expire(1, 'A')])
    const expired = applyStep(world, expire(1, 'A'))
    expect([shown(expired), expiries(expired), shown(settle(expired, [1]))]).toEqual(['10 00 00', [], '10 10 00'])
  })

  test('nothing happens after a violation', () => {
    const { play, run } = setup(causal(lww), causal(lww), ({ x }) => x === 0)
    const world = play(run(1, 1, 'x'))
    expect(world.broken).toMatchObject({ replica: 1, values: { x: 1, y: 0 } })
    expect(settle(applyStep(world, receive(0, 1)))).toBe(world)
  })
})

describe('a story', () => {
  test('shows how far an unfinished operation got', () => {
    const { play, run } = setup(quorum(lww), eventual(lww), ({ y }) => y === 0)
    expect(story(play(run(0, 1, 'x', 1), receive(1, 1), run(1, 2, 'xy', 0), resume(0), resume(1)))).toEqual([
      '1. Replica A starts x(1) and has sent its write to x so far.',
      '2. Replica B receives the write to x of step 1 from A.',
      '3. Replica B starts xy(1) and has only read so far.',
      '4. Replica A finishes its operation.',
      '5. Replica B finishes its operation and writes x and y.',
    ])
  })

  test('joins consecutive deliveries to one replica, and shows an expiry', () => {
    const { play, run } = setup(weak(lww), eventual(lww), ({ x, y }) => x >= y)
    const world = play(run(0, 1, 'x'), run(0, 2, 'y'), receive(2, 1), receive(1, 1), receive(1, 2), expire(1, 'A'))
    expect(story(world).slice(2)).toEqual([
      '3. Replica C receives step 1 from A.',
      '4. Replica B receives step 1 from A, then step 2 from A.',
      '5. Replica B loses the value of A in x, because it expires.',
    ])
  })

  test('gives advice that fits the declarations', () => {
    const { model } = setup(eventual(pnCounter()), bounded(lww, { staleness: '1s' }))
    expect(adviceText(atLeast(model, 'causal').fields, [])).toBe("Make x causal.\nDeclare y with over: 'causal'.")
    const { fields } = atLeast(model, 'strong')
    expect(adviceText(fields, [])).toBe('Make x and y strong.')
    expect(adviceText(fields, fields)).toMatch(/^Make x and y strong and .*\n.*struct\(\{ x, y \}\)/)
    expect(adviceText([], setup(strong(register(0)), strong(register(0))).model.fields)).toContain('the same group')
  })
})

describe('shrinking', slow, () => {
  test('drops needless operations, deliveries, replicas and pauses', () => {
    const { play, run } = setup(quorum(lww), eventual(lww), ({ x }) => x < 2)
    const world = play(run(2, 1, 'y'), run(0, 2, 'x', 1), receive(1, 1), receive(1, 2), run(1, 3, 'x', 1))
    const steps = stepsOf(shrink(world))
    const { replica } = steps[0]!
    expect(steps).toEqual([run(replica, 2, 'x'), run(replica, 3, 'x')])
  })

  test('picks the smallest failing input, and names the first replica A', () => {
    const { play, run, model } = setup(eventual(lww), eventual(lww), ({ x }) => x < 3)
    const world = shortest(play(run(2, 1, 'x', undefined, 77)), inputsOf(model.rule), model.rule)
    expect(story(world)).toEqual(['1. Replica A runs x(3).'])
  })
})

test.each([
  'one causal field is not enough',
  'a strong and an eventual field do not change together',
  'separate strong registers allow write skew',
  'a weak value travels alone, and expires',
])('a small search finds that %s', slow, name => {
  const { check, needs, together = [] } = guarantees[name]!
  const report = check({ histories: 30, prefixMax: 3, replicasMax: 3 })
  expect([report.cause, report.needs, report.together]).toEqual(['replication', needs, together])
})
