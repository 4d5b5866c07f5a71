// The searches of `checkInvariant` on tiny rules: their limits, what they find, and how they shrink and weaken.

import fc from 'fast-check'
import {
  causal,
  eventual,
  type Guaranteed,
  lwwRegister,
  pnCounter,
  presence,
  quorum,
  register,
  strong,
  weak,
} from 'meldkit'
import type { InvariantContext } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { explore } from '../../../../src/lab/laws/invariants/explore'
import { inputPool, inputsOf } from '../../../../src/lab/laws/invariants/inputs'
import { findLimits } from '../../../../src/lab/laws/invariants/limits'
import { atLeast, type Model, modelOf, ruleOf, withLevel } from '../../../../src/lab/laws/invariants/model'
import { generatorOf, isEnum, isSameDraw } from '../../../../src/lab/laws/invariants/parts'
import { searchRaces } from '../../../../src/lab/laws/invariants/races'
import {
  finish,
  type Limits,
  runAny,
  searchAtRandom,
  searchOf,
} from '../../../../src/lab/laws/invariants/random-search'
import { operationCount, shortest, shrink, stepsOf } from '../../../../src/lab/laws/invariants/shrink'
import { breachText, historyText } from '../../../../src/lab/laws/invariants/story'
import { surveyOf } from '../../../../src/lab/laws/invariants/survey'
import { refuter, weakestModel } from '../../../../src/lab/laws/invariants/weakest'
import {
  afterSetup,
  applyStep,
  pendingAt,
  type RunStep,
  runEverywhere,
  type Step,
  settle,
  siteOf,
  type World,
  worldOf,
} from '../../../../src/lab/laws/invariants/world'
import type { Dice } from '../../../../src/lab/simulate/keyed-random'

type Name = 'x' | 'y'
type Values = Readonly<Record<Name, number>>
type Edits = Readonly<Record<Name, { increment(by?: number): void; set(value: number): void }>>
interface Operation {
  readonly input?: fc.Arbitrary<unknown>
  run(edits: Edits, input: never, values: Values, context: InvariantContext): unknown
}

const inputs = inputsOf({ seed: 1 })
const counter = eventual(pnCounter())
const count = (name: Name, guard = (_: Values) => true): Operation => ({
  run: (edits, _, values) => guard(values) && edits[name].increment(),
})

function setup(
  operations: Record<string, Operation>,
  invariant = (_: Values) => true,
  x: Guaranteed = counter,
  y: Guaranteed = counter,
) {
  const model = modelOf(
    ruleOf({ x, y }, { operations, invariant, histories: 4, prefixMax: 6, replicasMax: 3 } as never),
  )
  return {
    model,
    search: (limits: Partial<Limits> = {}) => searchOf(model, inputs, { ...model.rule, ...limits }),
    play: (...steps: readonly Step[]) => steps.reduce(applyStep, worldOf(model, 3)),
    run: (replica: number, id: number, at = 0, more: Partial<RunStep> = {}): RunStep => ({
      kind: 'run',
      replica,
      id,
      now: id,
      operation: model.rule.operations[at]!,
      input: undefined,
      ...more,
    }),
  }
}

const receive = (replica: number, id: number): Step => ({ kind: 'receive', replica, id, fields: [0, 1] })
/** `A1` runs call 1 on replica A, and `A<1` receives it. */
const storyOf = (world: World | undefined) =>
  stepsOf(world!)
    .map(
      step =>
        `${'ABC'[step.replica]}` +
        (step.kind === 'run' ? step.id : step.kind === 'receive' ? `<${step.id}` : ` ${step.kind}s`),
    )
    .join(' ')
const callsOf = (world: World | undefined) => stepsOf(world!).filter(step => step.kind === 'run')
/** Always takes the first choice, and only the chances of these percentages. */
const loaded = (...percents: number[]): Dice => ({
  below: () => 0,
  chance: percent => percents.includes(percent),
  pick: items => items[0]!,
  with: undefined as never,
})

describe('a random search', () => {
  function seen(limits: Partial<Limits>) {
    const counts: number[] = []
    const replicas = new Set<number>()
    const run: Operation['run'] = ({ x }, _, __, context) => replicas.add(context.replicas.length) && x.increment()
    const search = setup({ add: { run } }, ({ x }) => counts.push(x) > 0).search(limits)
    expect(searchAtRandom(search)).toBeUndefined()
    return { most: Math.max(...counts), replicas: [...replicas].sort(), histories: search.histories }
  }

  test.each([1, 2, 4])('keeps a history within %i operations, and uses them all', operationsMax => {
    expect(seen({ operationsMax, histories: 24 }).most).toBe(operationsMax)
  })

  test('stops at its number of histories, and uses no more replicas than allowed', () => {
    expect(seen({ operationsMax: 1, histories: 12, replicasMax: 3 })).toMatchObject({ histories: 12, replicas: [2, 3] })
    expect(seen({ histories: 2, replicasMax: 1 })).toMatchObject({ histories: 2, replicas: [1] })
  })

  test('returns the first violation', () => {
    const search = setup({ add: count('x') }, ({ x }) => x === 0).search()
    expect([storyOf(searchAtRandom(search)), search.histories]).toEqual(['A1', 1])
  })

  test('races each pair of operations, and then a few more that take turns on the replicas', () => {
    const calls: string[] = []
    const logged = (name: Name): Operation => ({
      run: (edits, _, { x, y }, { replica }) => calls.push(`${replica}${name}${x + y}`) && edits[name].increment(),
    })
    const played = (...percents: number[]) => {
      searchAtRandom({
        ...setup({ x: logged('x'), y: logged('y') }).search({ histories: 8 }),
        dice: loaded(...percents),
      })
      const all = calls.splice(0)
      return [0, 4, 8, 12].map(at => all.slice(at, at + 4).join(' '))
    }
    // Each call shows its replica, its name and the number of calls that it has seen.
    expect(played(75)).toEqual(['Ax0 Bx0 Ax0 Bx0', 'Ay0 Bx0 Ax0 Bx0', 'Ax0 By0 Ax0 Bx0', 'Ay0 By0 Ax0 Bx0'])
    expect(played(60)[0]).toBe('Ax0 Ax1 Ax0 Ax1')
  })

  /** Has a prefix of three calls, and races of three on three replicas. Returns each call's replica and what it saw. */
  function inThrees(histories: number, limit: number, style: string, ...percents: number[]) {
    const calls: string[] = []
    const run: Operation['run'] = (edits, _, { x }, { replica }) =>
      calls.push(replica + x) && x < limit && edits.x.increment()
    const pick: Dice['pick'] = items => items.find(item => item === 3 || item === style) ?? items[0]!
    searchAtRandom({ ...setup({ add: { run } }).search({ histories }), dice: { ...loaded(75, ...percents), pick } })
    return calls.join(' ')
  }
  const racesAt = (x: number) => `A${x} B${x} A${x} B${x} C${x}`

  test('races at each point of a prefix that all replicas have received', () => {
    expect(inThrees(8, 9, 'apart')).toBe(`${racesAt(0)} A0 ${racesAt(1)} A1 ${racesAt(2)} A2 ${racesAt(3)}`)
    expect(inThrees(4, 9, 'apart')).toBe(`${racesAt(0)} A0 ${racesAt(1)}`)
  })

  test('races four more times for the last call that a guard has allowed', () => {
    expect(inThrees(5, 1, 'apart')).toBe(`${racesAt(0)} A0 A1 A1 B1 C1 A1${' A0 B0 C0'.repeat(4)}`)
  })

  test('sometimes delivers each call before the next, or continues from the result of a race', () => {
    expect(inThrees(2, 9, 'chain', 60)).toBe('A0 B1 A0 B1 C2')
    expect(inThrees(4, 9, 'apart', 10)).toBe(`${racesAt(0)} A3 ${racesAt(4)}`)
  })
})

describe('the end of a race', () => {
  test.each([
    ['in any order', false, [], 'B<1 B<2 C<1 C<2'],
    ['newest first', true, [], 'B<2 B<1 C<2 C<1'],
    ['one field first', false, [25], 'B<2 C<2 B<1 C<1'],
  ])('delivers everything, %s', (_, isNewestFirst, percents, expected) => {
    const { play, run } = setup({ y: count('y'), x: count('x') })
    expect(storyOf(finish(loaded(...percents), play(run(0, 1), run(0, 2, 1)), isNewestFirst))).toBe(`A1 A2 ${expected}`)
  })

  test('finishes running operations, and sometimes lets weak values expire', () => {
    const set: Operation = { run: ({ x }) => x.set(1) }
    const ended = (x: Guaranteed, ...percents: number[]) => {
      const { play, run } = setup({ set }, undefined, x)
      return storyOf(finish(loaded(...percents), play(run(0, 1, 0, { pause: 0 })), true))
    }
    expect(ended(strong(register(0)))).toBe('A1 A resumes')
    expect(ended(weak(lwwRegister(0), { repeat: false }))).toBe('A1 B<1 C<1')
    expect(ended(weak(lwwRegister(0), { repeat: false }), 20)).toBe('A1 B<1 C<1 A expires B expires C expires')
  })
})

describe('a random call', () => {
  function called(operations: Record<string, Operation>, options?: Parameters<typeof runAny>[4], isBroken = false) {
    const { model, search: searchWith, play, run } = setup({ first: count('y'), ...operations }, ({ y }) => y === 0)
    const search = searchWith()
    const all = model.rule.operations.slice(1)
    let turn = 0
    const dice = { ...search.dice, pick: <Item>(items: readonly Item[]) => items[turn++ % items.length]! }
    const round = { search: { ...search, dice }, pool: inputPool(inputs, search.dice), calls: 6 }
    const from = isBroken ? play(run(0, 1)) : play()
    const world = runAny(round, from, 1, all, options)
    return { from, world, round, tries: all.map(each => search.tally.get(each)?.unchanged ?? 0) }
  }
  const refusing = (input?: fc.Arbitrary<unknown>): Operation => ({ ...(input && { input }), run() {} })

  test('tries each input once, and returns the same world if none has an effect', () => {
    const { from, world, tries } = called({ plain: refusing(), flag: refusing(fc.boolean()) })
    expect([world === from, tries]).toEqual([true, [1, 2]])
  })

  test('gives an operation four inputs before the next one has its turn, and one without input a single try', () => {
    const triesOf = (a: Operation) => {
      const { round, from } = called({ a, b: refusing(fc.nat()) }, { tries: 0 })
      const all = from.model.rule.operations.slice(1)
      let next = 0
      // Every draw is new, so none is skipped.
      const draw: typeof round.pool.draw = each => ({ ...round.pool.draw(each), choices: [{ value: next++ } as never] })
      runAny({ ...round, pool: { ...round.pool, draw } }, from, 0, all.toReversed(), { tries: 6 })
      return all.map(each => round.search.tally.get(each)?.unchanged)
    }
    expect([triesOf(refusing(fc.nat())), triesOf(refusing())]).toEqual([
      [4, 2],
      [2, 4],
    ])
  })

  test('runs under the next id, and later inputs can borrow from it', () => {
    const named: Operation = { input: fc.uuid(), run: ({ x }) => x.increment() }
    const { world, round } = called({ named }, { pause: 2 })
    const [step] = callsOf(world)
    expect(step).toMatchObject({ replica: 1, id: 7, pause: 2 })
    const [, linked] = callsOf(runAny(round, world, 0, [step!.operation], { isLinked: true }))
    expect(linked).toMatchObject({ id: 8, input: step!.input })
  })

  test('does not happen after a violation', () => {
    const { from, world } = called({ add: count('x') }, {}, true)
    expect(world).toBe(from)
  })
})

describe('the races of a survey', () => {
  function raced({ model, search: searchWith }: ReturnType<typeof setup>, histories: number, hasEdges = true) {
    const survey = surveyOf(model, inputs, new Map())
    explore(survey, survey.root)
    const search = searchWith({ histories })
    return { world: searchRaces(search, survey, hasEdges ? findLimits(survey) : []), search }
  }

  test('let all replicas compete for the last call that a guard allows', () => {
    const { world, search } = raced(
      setup({ book: count('x', ({ x }) => x < 3) }, ({ x }) => x < 5),
      0,
    )
    expect([callsOf(world).map(({ replica }) => replica), search.histories]).toEqual([[0, 0, 0, 1, 2], 1])
    expect(new Set(callsOf(world).map(({ id }) => id)).size).toBe(5)
    expect([...search.tally.values()]).toMatchObject([{ changed: 3 }])
  })

  test('let all replicas reach the limit offline, which beats a safety margin', () => {
    const { world } = raced(
      setup({ book: count('x', ({ x }) => x < 3) }, ({ x }) => x < 9),
      0,
    )
    expect(
      callsOf(world)
        .map(({ replica }) => replica)
        .join(''),
    ).toBe('000111222')
  })

  test('meet the last allowed call with rivals, one of which has it, and go offline only without strong fields', () => {
    const racesOf = (x: Guaranteed) => raced(setup({ book: count('x', ({ x }) => x < 2) }, undefined, x), 0).search
    const { histories, tally } = racesOf(counter)
    // Four races of three calls, two of two, one whose second call is refused, and three replicas that are offline.
    expect([histories, ...tally.values()]).toMatchObject([8, { changed: 4 * 3 + 2 * 2 + 1 + 3 * 2, unchanged: 1 }])
    expect(racesOf(strong(pnCounter())).histories).toBe(7)
  })

  test('race an operation against itself and against another one', () => {
    const once = (name: Name) => count(name, values => values[name] === 0)
    const either = (name: Name) => count(name, ({ x, y }) => x + y === 0)
    const self = raced(
      setup({ x: once('x') }, ({ x }) => x < 2),
      2,
      false,
    )
    expect([storyOf(self.world).slice(0, 5), self.search.histories]).toEqual(['A1 B2', 1])
    const { world } = raced(
      setup({ x: either('x'), y: either('y') }, ({ x, y }) => x * y === 0),
      16,
      false,
    )
    expect(new Set(callsOf(world).map(({ operation }) => operation.name))).toEqual(new Set(['x', 'y']))
  })

  test('are about as many as the random histories, and find nothing under a strong field', () => {
    const { world, search } = raced(
      setup({ book: count('x', ({ x }) => x < 1) }, ({ x }) => x < 2, strong(pnCounter())),
      12,
      false,
    )
    expect([world, search.histories]).toEqual([undefined, 12])
  })
})

describe('a setup', () => {
  function prepared(x: Guaranteed = counter, invariant?: (values: Values) => boolean) {
    let calls = 0
    const { play, run, model } = setup({ add: { run: ({ x }) => ++calls && x.increment() } }, invariant, x)
    const world = runEverywhere(runEverywhere(play(), run(4, 1)), run(0, 3, 0, { series: [run(0, 2), run(0, 3)] }))
    const runsAgain = (other: Model, replicas?: number) => {
      const before = calls
      expect(operationCount(afterSetup(world, other, replicas))).toBe(3)
      return calls > before
    }
    return { world, model, run, runsAgain }
  }

  test('holds all calls up to a series, and has one line for each in a story', () => {
    const { world, run } = prepared(counter, ({ x }) => x < 4)
    expect([storyOf(world), pendingAt(world, 2)]).toEqual(['', []])
    expect(
      historyText(applyStep(world, run(2, 4)))
        .split('\n')
        .slice(0, 4),
    ).toEqual(
      [/B runs add\(\)/, /A runs add 2 times\.$/, /^3\. All/, /^4\. Replica C/].map(line =>
        expect.stringMatching(line),
      ),
    )
    expect(storyOf(prepared(counter, ({ x }) => x < 3).world)).toMatch(/A3$/)
  })

  test('runs again only if its states depend on the guarantees or the replicas', () => {
    const { model, runsAgain, world } = prepared()
    const all = atLeast(model, 'strong')
    expect([runsAgain(model), runsAgain(all), runsAgain(model, 2)]).toEqual([false, false, true])
    const shared = afterSetup(world, all)
    expect(siteOf(shared, 2).copies[0]).toBe(siteOf(shared, 0).copies[0])
    expect(siteOf(afterSetup(world, model), 2).copies[0]).toBe(siteOf(world, 2).copies[0])
    const agreed = prepared(strong(pnCounter()))
    expect([agreed.runsAgain(agreed.model), agreed.runsAgain(withLevel(agreed.model, () => true, 'causal'))]).toEqual([
      false,
      true,
    ])
  })
})

describe('shrinking', () => {
  const seats = (limit: number) =>
    setup({ book: count('x', ({ x }) => x < limit), like: count('y') }, ({ x }) => x <= limit)

  test('drops other operations and needless deliveries', () => {
    const { play, run } = seats(1)
    const world = play(run(2, 1, 1), run(0, 2), receive(1, 1), run(1, 3), run(1, 4, 1), receive(2, 2), receive(2, 3))
    expect(storyOf(shrink(world))).toMatch(/^(\w)2 (\w)3 (\1<3|\2<2)$/)
  })

  test('lets one replica do all but the last operation', () => {
    const { play, run } = seats(2)
    const world = settle(play(run(0, 1), run(1, 2), run(2, 3)))
    expect(storyOf(shrink(world))).toBe('A1 A2 B3 A<3')
  })

  test('drops a pause that does not matter', () => {
    const { play, run } = setup({ add: count('x') }, ({ x }) => x === 0, quorum(pnCounter()))
    expect(callsOf(shrink(play(run(0, 1, 0, { pause: 1 }))))).toEqual([run(0, 1)])
  })

  test('looks for another violation with fewer operations', () => {
    const { play, run, model } = setup({ step: count('x'), jump: { run: ({ x }) => x.increment(3) } }, ({ x }) => x < 3)
    const world = shortest(play(run(2, 1), run(2, 2), run(2, 3)), inputs, { ...model.rule, histories: 8 })
    expect(callsOf(world)).toMatchObject([{ replica: 0, operation: { name: 'jump' } }])
  })

  test.each<[unknown[], unknown[]]>([
    [
      ['zebra', 'zebra', 'yak', 77],
      ['a', 'a', 'b', 3],
    ],
    [
      ['b', 'b', 'a', -9],
      ['b', 'b', 'a', 3],
    ],
    [
      ['a', 'a', 'yak', -3],
      ['a', 'a', 'b', -3],
    ],
  ])('turns the input %j into %j, and keeps equal parts equal', (input, expected) => {
    const check: Operation = {
      input: fc.tuple(fc.string(), fc.string(), fc.string(), fc.integer()),
      run: ({ x }, [a, b, c, n]: [string, string, string, number]) =>
        a === b && b !== c && Math.abs(n) > 2 && x.increment(),
    }
    const { play, run, model } = setup({ check }, ({ x }) => x === 0)
    expect(callsOf(shortest(play(run(2, 1, 0, { input })), inputs, model.rule))).toMatchObject([
      { replica: 0, input: expected },
    ])
  })

  test('keeps an input inside its arbitrary, and renames the writer of an expired value too', () => {
    const both: Operation = { input: fc.integer({ min: 5 }), run: ({ x, y }) => [x.set(1), y.increment()] }
    const { play, run, model } = setup({ both }, ({ x, y }) => x >= y, weak(lwwRegister(0), { repeat: false }))
    const world = play(run(2, 1, 0, { input: 77 }), { kind: 'expire', replica: 2, field: 0, writer: 'C' })
    expect(stepsOf(shortest(world, inputs, model.rule))).toMatchObject([{ replica: 0, input: 5 }, { replica: 0 }])
  })
})

describe('the weakest guarantees', () => {
  /** The search is faked: every model that is not `enough` has a violation that writes both fields. */
  function weakest(enough: (lanes: string) => boolean, x: Guaranteed = counter, y: Guaranteed = counter) {
    const { model, play, run } = setup({ none: count('x') }, undefined, x, y)
    const lanes = ({ fields }: Model) => fields.map(({ level, lane }) => (level === 'strong' ? lane : level)).join(' ')
    const broken = { ...play(), last: { step: run(0, 1), written: [0, 1], isWaiting: false, previous: undefined } }
    const found = weakestModel(model, each => (enough(lanes(each)) ? undefined : broken))
    return found && lanes(found)
  }
  const lww = lwwRegister(0)
  const grouped = strong(register(0), { group: 'g' })

  test.each<[string | undefined, RegExp, Guaranteed?, Guaranteed?]>([
    ['eventual causal', / causal/],
    ['eventual field/y', / (strong|field)/],
    ['causal field/y', /^causal (strong|field)/],
    ['field/x field/y', /^(strong|field\S+) (strong|field)/],
    ['strong strong', /strong strong/],
    ['weak eventual', / (eventual|causal)/, weak(lww), weak(lww)],
    ['causal causal', /causal causal/, causal(lww)],
    ['group/g group/g', /strong strong|g group/, grouped, grouped],
    [undefined, /^strong/, weak(presence())],
  ])('are %s if only %s is enough', (expected, enough, x, y) => {
    expect(weakest(lanes => enough.test(lanes), x, y)).toBe(expected)
  })

  test('take a search only for a new model that no known violation refutes', () => {
    const { model, play, run } = setup({ book: count('x', ({ x }) => x < 1) }, ({ x }) => x < 2)
    const broken = settle(play(run(0, 1), run(1, 2)))
    const searched: Model[] = []
    const refute = refuter(broken, each => void searched.push(each))
    const [ordered, agreed] = [atLeast(model, 'causal'), atLeast(model, 'strong')]
    expect(refute(model)).toBe(broken)
    expect(refute(ordered)?.model).toBe(ordered)
    expect([refute(agreed), refute(atLeast(model, 'strong')), searched.length]).toEqual([undefined, undefined, 1])
  })
})

describe('the parts of an input', () => {
  const drawOf = (input: fc.Arbitrary<unknown>, value?: unknown) =>
    generatorOf(input, inputs.seeds)(inputs.seeds.common[0]!, () => ({ value }))

  test('take a proposed value only if they can generate it', () => {
    const [text, digit] = drawOf(fc.tuple(fc.string(), fc.nat(9)), 'name').input as unknown[]
    expect([text, typeof digit]).toEqual(['name', 'number'])
  })

  test('count as an enum up to 24 values', () => {
    const cycling = (size: number) => {
      let next = 0
      return drawOf(fc.nat().map(() => next++ % size)).choices[0]!.part
    }
    expect([24, 25].map(size => isEnum(cycling(size)))).toEqual([true, false])
  })

  test('are chosen up to the sixteenth, and decide if two draws are the same', () => {
    const digits = (length: number, value: number) => drawOf(fc.tuple(...Array.from({ length }, () => fc.nat())), value)
    expect((digits(18, 777).input as number[]).map(each => each === 777).lastIndexOf(true)).toBe(15)
    expect([digits(2, 1), digits(2, 2), digits(3, 1)].map(draw => isSameDraw(digits(2, 1), draw))).toEqual([
      true,
      false,
      false,
    ])
  })
})

test('a story shortens a value of more than 2,000 characters', () => {
  const isShortened = (length: number) => breachText('A', { values: { x: 'x'.repeat(length - 2) } }).includes('…')
  expect([2000, 2001].map(isShortened)).toEqual([false, true])
})
