// The parts of `checkInvariant` that find limits: summaries of states, plans, climbs and their edges.

import fc from 'fast-check'
import { addWinsSet, causal, eventual, lwwRegister, pnCounter, presence, register, strong, weak } from 'meldkit'
import type { InvariantOperation, InvariantOptions, InvariantValues } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { climb, type Plan, startOf } from '../../../../src/lab/laws/invariants/climb'
import { execute, firstCopy, type Slot, valuesOf, withWrite } from '../../../../src/lab/laws/invariants/copies'
import { lapsOf, renewedMoves, repeaterOf } from '../../../../src/lab/laws/invariants/cycles'
import { explore } from '../../../../src/lab/laws/invariants/explore'
import { factsOf, outerTrends, tracesOf, trendsOf } from '../../../../src/lab/laws/invariants/features'
import { inputsOf } from '../../../../src/lab/laws/invariants/inputs'
import { findLimits } from '../../../../src/lab/laws/invariants/limits'
import { itemsRead } from '../../../../src/lab/laws/invariants/meter'
import { atLeast, type ByField, keyOf, modelOf, ruleOf } from '../../../../src/lab/laws/invariants/model'
import { preparedPlans, singlePlans, smallStepPlans, variantOf } from '../../../../src/lab/laws/invariants/plans'
import { drawMove, type Move, type Point, pointAfter, surveyOf } from '../../../../src/lab/laws/invariants/survey'
import { slow } from '../../../support/depth'

const schema = { n: eventual(pnCounter()), items: eventual(addWinsSet<string>()), status: eventual(lwwRegister('')) }
type Operation<Input = unknown> = InvariantOperation<typeof schema, Input>
type Values = InvariantValues<typeof schema>
type Options = Partial<InvariantOptions<typeof schema>>

function surveyWith(operations: Record<string, Operation>, options: Options = {}) {
  const model = modelOf(ruleOf(schema, { operations, invariant: () => true, replicasMax: 1, ...options } as never))
  const survey = surveyOf(model, inputsOf(model.rule), new Map())
  const move = (at = 0, point = survey.root) => drawMove(survey, point, model.rule.operations[at]!, 0)
  return { survey, root: survey.root, move }
}

const counting = (limit = Infinity): Operation => ({ run: ({ n }, _, values) => values.n < limit && n.increment() })
const allowedIf = (guard: (values: Values) => boolean): Operation => ({
  run: ({ status }, _, values) => guard(values) && status.set('seen'),
})

describe('a climb', () => {
  function climbed(operations: Operation[], count: number, options: Options = {}, more: Partial<Plan> = {}) {
    const { survey, root, move } = surveyWith({ ...operations } as never, options)
    const plan = { from: root, moves: [move()], renewed: [], ...more }
    const { laps, marks, reach, isStopped } = climb(survey, plan, count, count > 100 ? ['items# max rises'] : [])
    return { laps: laps.length, marks: [...marks].sort((a, b) => a - b), reach, isStopped }
  }
  const stoppedAt = (laps: number) => ({ laps, marks: laps > 0 ? [laps - 1] : [], reach: laps, isStopped: true })
  const through = (laps: number, ...marks: number[]) => ({ laps, marks, reach: laps, isStopped: false })

  test.each([0, 1, 17])('stops at a limit of %i, and marks the last repetition', limit => {
    expect(climbed([counting(limit)], 30)).toEqual(stoppedAt(limit))
  })

  test('marks each repetition that allows or refuses another operation', () => {
    const others = [({ n }: Values) => n >= 13, ({ n }: Values) => n < 22, ({ n }: Values) => n >= 30]
    expect(climbed([counting(), ...others.map(allowedIf)], 30)).toEqual(through(30, 12, 21, 29))
  })

  test('marks both sides of a change of branch', () => {
    const book: Operation = {
      run: ({ n, status }, _, values) => [n.increment(), status.set(values.n < 15 ? 'a' : 'b')],
    }
    expect(climbed([book], 20)).toEqual(through(20, 14, 15))
  })

  test('marks the repetition that breaks the rule, and stops soon after it', () => {
    const { marks, isStopped, laps } = climbed([counting()], 100, { invariant: ({ n }) => n <= 6 })
    expect([marks[0], isStopped, laps < 100]).toEqual([6, true, true])
  })

  describe('of a growing collection', () => {
    const scanned = ({ items }: Values) => [...items].length
    const adding = (guard: (values: Values) => boolean): Operation => ({
      run: ({ items }, _, values, { newId }) => guard(values) && items.add(newId()),
    })
    const scanning = adding(values => scanned(values) >= 0)
    const tenthIs105 = { prefixMax: 1050 }

    test('runs every repetition if the guard is cheap', () => {
      expect(climbed([adding(({ items }) => items.size >= 0)], 110)).toEqual(through(110))
    })

    test('only looks ahead if the guard scans, and goes on if something changes there', slow, () => {
      expect(climbed([scanning], 110)).toEqual({ ...through(100), reach: 110 })
      expect(climbed([adding(values => scanned(values) < 106)], 110)).toEqual(stoppedAt(106))
      expect(climbed([scanning, allowedIf(({ items }) => items.size > 106)], 110)).toEqual(through(110, 106))
    })

    test('ends at a tenth of its length if it scans, and is an extra or writes what it has read', () => {
      const numbering: Operation = { run: ({ items }, _, values) => items.add(`item ${scanned(values)}`) }
      expect(climbed([numbering], 110, tenthIs105)).toEqual(through(105))
      expect(climbed([scanning], 110, tenthIs105, { isExtra: true })).toEqual(through(105))
    })
  })
})

describe('plans', () => {
  const inputsIn = (lists: readonly (readonly Plan[])[]) => lists.map(([plan]) => plan!.moves[0]!.input)

  test('take the largest, the lowest and the smallest positive amount that the guard allows', () => {
    const add: Operation<number> = {
      input: fc.integer({ min: -4, max: 4 }),
      run: ({ status }, by) => Math.abs(by) < 4 && status.set(String(by)),
    }
    const { survey, root, move } = surveyWith({ add })
    const small = smallStepPlans(survey, root, Array.from({ length: 40 }, () => move()).find(each => each.input === 2)!)
    expect([inputsIn(small), small[0]![0]!.isExtra]).toEqual([[1], true])
    const zero = Array.from({ length: 40 }, () => move()).find(each => each.input === 0)!
    expect(inputsIn(singlePlans(survey, root, zero))).toEqual([3, -3])
  })

  test.each([
    [0, ['']],
    [1, ['', '0']],
    [2, ['', '0', '1', '01']],
    [3, ['', '0', '1', '2', '12', '02', '01', '012']],
  ])('renew none, one, all but one, or all of %i free parts', (count, expected) => {
    const input = fc.tuple(...Array.from({ length: count }, () => fc.string()), fc.constant('fixed'))
    const { survey, root, move } = surveyWith({ add: { ...counting(), input } })
    const lists = singlePlans(survey, root, move())
    expect(lists.map(plans => plans.map(({ renewed }) => renewed.join('')))).toEqual([expected])
    expect(smallStepPlans(survey, root, move())).toEqual([])
  })

  test('repeat a move with the moves that it needs, shortest first', () => {
    const step = (from: string, to: string): Operation => ({
      run: ({ status }, _, values) => values.status === from && status.set(to),
    })
    const { survey, root, move } = surveyWith({
      a: step('', 'a'),
      other: counting(),
      b: step('a', 'b'),
      c: step('b', ''),
    })
    const point = [0, 1, 2].reduce((at: Point, operation) => pointAfter(at, move(operation, at)), root)
    const namesFor = (last: Move) =>
      preparedPlans(survey, point, last).map(([plan]) => plan!.moves.map(each => each.operation.name).join(''))
    expect(namesFor(move(3, point))).toEqual(['ac', 'bc', 'abc'])
    expect(namesFor({ ...move(3, point), replica: 1 })).toEqual([])
  })

  test('start after the move if its preparation cannot run twice', () => {
    const close: Operation = { run: ({ status }, _, values) => values.status === 'seen' && status.set('') }
    const startWith = (open: Operation) => {
      const { survey, root, move } = surveyWith({ open, close })
      const point = pointAfter(root, move())
      return preparedPlans(survey, point, move(1, point))[0]![0]!.from.calls
    }
    expect([startWith(allowedIf(() => true)), startWith(allowedIf(({ status }) => status === ''))]).toEqual([1, 2])
  })

  test('a cycle gets an unused value for a renewed part, and keeps the rest', () => {
    const add: Operation<[string, number]> = {
      input: fc.tuple(fc.string(), fc.nat(30)),
      run: ({ items }, input) => items.add(input.join()),
    }
    const { survey, root, move } = surveyWith({ add })
    const plan = { from: root, moves: [move()], renewed: [1] }
    const moves = [...lapsOf(repeaterOf(survey, plan), startOf(plan), 12)].flatMap(lap => lap.moves)
    const distinct = (at: number) => new Set(moves.map(({ input }) => (input as unknown[])[at])).size
    expect([distinct(0), distinct(1), moves.at(-1)!.id]).toEqual([1, 12, 12])
  })
})

describe('an input', () => {
  test('that names an id of its cycle follows it to each repetition, and other ids stay', () => {
    const create: Operation = { run: ({ items }, _, __, { newId }) => items.add(newId()) }
    const pay: Operation<string> = { input: fc.string(), run: ({ status }, id) => status.set(id) }
    const { survey, move } = surveyWith({ create, pay })
    const paying = move(1)
    const draw = survey.inputs.draw(paying.operation, paying.draw.seed, () => ({ value: 'id-3 id-1' }))
    const moves = [
      { ...move(), id: 2 },
      { ...move(), id: 3 },
      { ...paying, id: 4, draw },
    ]
    const next = renewedMoves(survey, { moves, renewed: [] }, { replica: 0, calls: 10 }, () => ({}))
    expect([next.map(({ id }) => id), next[2]!.input]).toEqual([[11, 12, 13], 'id-12 id-1'])
  })

  test('is of another kind only if it has another choice among a few words', () => {
    const input = fc.tuple(fc.constantFrom('a', 'b'), fc.nat(2), fc.string())
    const { survey, move } = surveyWith({ buy: { ...counting(), input } })
    expect(new Set(Array.from({ length: 12 }, () => variantOf(survey, move()))).size).toBe(2)
  })
})

describe('the search for limits', () => {
  function limits(operations: Record<string, Operation>, options: Options) {
    const { survey, root } = surveyWith(operations, { histories: 80, ...options })
    explore(survey, root)
    const edges = findLimits(survey).map(({ point, moves }) => {
      const { n } = valuesOf(survey.declared, point.world.sites[0]!.copies)
      return `${moves.map(({ operation }) => operation.name).join(' ')} at ${n}`
    })
    return { edges, warnings: [...survey.warnings].filter(text => !text.includes('kinds of states')) }
  }

  test('finds a limit within the longest prefix, and warns if there is none', () => {
    expect(limits({ buy: counting(20) }, { prefixMax: 21 })).toEqual({ edges: ['buy at 19'], warnings: [] })
    expect(limits({ buy: counting() }, { prefixMax: 18 })).toEqual({
      edges: [],
      warnings: [expect.stringContaining('buy met no limit in 18 calls')],
    })
  })

  test('finds a limit that only a cycle of operations reaches', () => {
    const create: Operation = { run: ({ status }) => status.set('open') }
    const pay: Operation = {
      run: ({ status, n }, _, values) => values.status === 'open' && values.n < 18 && [status.set(''), n.increment()],
    }
    expect(limits({ create, pay }, { prefixMax: 50 }).edges).toContain('create pay at 17')
  })

  test('repeats each kind of input, as far as `histories` allows', () => {
    const buy: Operation<string> = {
      input: fc.constantFrom('a', 'b'),
      run: ({ n }, kind, values) => values.n < (kind === 'a' ? 18 : 20) && n.increment(),
    }
    const { edges, warnings } = limits({ buy }, { prefixMax: 25, histories: 81 })
    expect([[...new Set(edges)], warnings]).toEqual([['buy at 17', 'buy at 19'], []])
    expect(limits({ buy }, { prefixMax: 3 }).warnings.join()).toContain('buy has more kinds of inputs')
  })
})

describe('summaries', () => {
  test('facts hide ids, round and limit numbers, and give all items of a collection one path', () => {
    const order = { id: 'id', status: 'paid', isOpen: true, sum: 1.5, debt: -9, stock: 99, bytes: new Uint8Array(1) }
    const values = { orders: new Map([['key', order]]), list: [null] }
    expect(Object.fromEntries(factsOf(values, leaf => leaf === 'id'))).toEqual({
      'orders#': 1,
      'orders.*#': 4,
      'orders.*.id': '*',
      'orders.*.status': 'paid',
      'orders.*.isOpen': true,
      'orders.*.sum': 2,
      'orders.*.debt': -1,
      'orders.*.stock': 12,
      'list#': 1,
      'list.*': null,
    })
  })

  test('only a part of a cyclic or very long value is read', () => {
    const [record, list] = [{} as Record<string, unknown>, [] as unknown[]]
    record.self = record
    list.push(list)
    for (const value of [record, list, Array(5000).fill(0)])
      expect(factsOf({ value }, () => false).length).toBeLessThan(5000)
    const trace = (delta: unknown) => tracesOf([{ writes: [], deltas: [[0, delta]] }])
    expect([trace(record), trace(list)]).toEqual([[['', '0']], [['', '0']]])
  })

  test('a trend moves in one direction at every step', () => {
    const states = [1, 2, 3].map(n => ({ list: [-n, 3 * n], text: 'x'.repeat(n), flat: Math.min(n, 2), flag: n > 1 }))
    expect(trendsOf(states)).toEqual([
      'list.* min falls',
      'list.* max rises',
      'list.* sum rises',
      ...['min', 'max', 'sum'].map(name => `text ${name} rises`),
    ])
    const trends = ['a# max rises', 'b# max falls', 'b.* max rises', 'ab max rises']
    expect(outerTrends([...trends, 'a.*.number max rises'])).toEqual(trends)
  })

  test('traces are the edited fields, and the primitives of the last call', () => {
    const last = { status: 'paid', tags: ['a', 'b'], bytes: new Uint8Array(1) }
    const executions = [
      { writes: [], deltas: [[2, 'early'] as const] },
      { writes: [], deltas: [[0, last] as const] },
    ]
    expect(tracesOf(executions)).toEqual([
      ['', '2 0'],
      ['status', 'paid'],
      ['tags', 'a'],
      ['tags', 'b'],
    ])
  })

  const sample = { list: [1, 2, 3], map: new Map([['a', new Set([1, 2])]]), date: new Date(0) }
  test.each<[number, (values: typeof sample) => unknown]>([
    [0, ({ list, map, date }) => [list.length, list.at(0), map.has('a'), date.getTime()]],
    [1, ({ list }) => list[0]],
    [3, ({ list }) => list.includes(1)],
    [2, ({ map }) => [...map.get('a')!]],
    [Infinity, ({ map }) => map.get('b')!.size],
  ])('the meter counts %d items for %s', (count, read) => {
    expect(itemsRead(meter => read(meter(sample) as typeof sample))).toBe(count)
  })
})

describe('copies', () => {
  const modelWith = (fields: object, run: (edits: never, ...rest: never[]) => unknown = () => {}) =>
    modelOf(ruleOf(fields as never, { operations: { run: { run } }, invariant: () => true } as never))

  test('a weak field keeps the newest value of each writer, and shows the latest one', () => {
    const model = modelWith({ last: weak(lwwRegister('none')), all: weak(presence()) })
    const shown = (...slots: readonly [writer: string, stamp: number, content?: string][]) => {
      const copy = slots.reduce(
        (held, [writer, stamp, content]) => withWrite(model.fields[0]!, held, { delta: { writer, stamp, content } }),
        firstCopy(model.fields[0]!, 'A'),
      )
      const { last, all } = valuesOf(model, [copy, copy])
      return `${last} ${[...(all as Map<string, string>)].join(' ')}`
    }
    expect(shown(['B', 2, 'new'], ['B', 1, 'old'], ['A', 1, 'a'])).toBe('new A,a B,new')
    expect(shown(['B', 1, 'b'], ['A', 2, 'a'])).toBe('a A,a B,b')
    expect(shown(['B', 1, 'b'], ['A', 1, 'a'])).toBe('b A,a B,b')
    expect(shown(['A', 1, 'a'], ['A', 2])).toBe('none ')
    expect(shown(['A', 1, 'a'], ['A', 1, 'again'])).toBe('again A,again')
  })

  test('a write is later than all that its lane has seen, and each new id is unique', () => {
    type Edits = Record<'x' | 'y' | 'w', { set(value: string): void }>
    const fields = { x: eventual(lwwRegister('')), y: eventual(lwwRegister('')), w: weak(lwwRegister('')) }
    const model = modelWith(fields, ({ y, w }: Edits, _, __, { newId }: { newId(): string }) => {
      w.set(newId())
      y.set(newId())
    })
    const [x, y] = model.fields.map(field => firstCopy(field, 'A'))
    const copies = [{ ...x, stamp: 50 }, y, [{ writer: 'B', stamp: 70, content: '' }]] as never
    const call = { id: 7, operation: model.rule.operations[0]!, input: undefined, now: 0 }
    const [first, second] = execute(model, copies, call, { replica: 'A', replicas: ['A'] }).writes
    expect(first!.delta as Slot).toEqual({ writer: 'A', stamp: 71, content: 'id-7' })
    expect([second!.at, second!.delta.stamp]).toEqual([1, 51])
    expect(valuesOf(model, [x!, second!.after, first!.after])).toEqual<ByField>({ x: '', y: 'id-7-2', w: 'id-7' })
  })

  test('strong fields change together only as registers of one group, and raising a level keeps stronger ones', () => {
    const [a, b] = [0, 1].map(initial => strong(register(initial), { group: 'g' }))
    const c = strong(pnCounter(), { group: 'g' })
    const model = modelWith({ a, b, c, d: causal(pnCounter()), e: eventual(pnCounter()) })
    expect(keyOf(model)).toBe('strong 0,strong 0,strong 2,causal 3,eventual 4')
    expect(keyOf(atLeast(model, 'causal'))).toBe('strong 0,strong 0,strong 2,causal 3,causal 3')
  })
})
