// Compares `levelOf` with simulated protocols. Each setup keeps its level under faults, and violates the next one. The
// same runs refute common misconceptions.

import { counts, type LevelOptions, levelOf, majorities, type QuorumLevel, type QuorumSystem, quorumsOf } from 'meldkit'
import { checkLinearizable, checkRegular, setModel, type Verdict } from 'meldkit/check'
import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { diceFrom, seed as diceSeed } from '../../lab/check/support/dice'
import { byDepth, isLong, slow } from '../../support/depth'
import { isKept } from '../support/keeps-level'
import { type Leveled, leveledScenario } from '../support/leveled'
import { randomRule } from '../support/rules'

const levels: readonly QuorumLevel[] = ['stale', 'regular', 'monotonic', 'linearizable']
const next = (level: QuorumLevel): QuorumLevel => levels[levels.indexOf(level) + 1] ?? 'linearizable'
const three = ['n1', 'n2', 'n3']
const versionings = ['client stamp', 'query phase', 'join'] as const
const repairs = ['none', 'background', 'awaited', 'until equal'] as const
const systems: Readonly<Record<string, QuorumSystem>> = {
  'R = W = 2 of 3': majorities(three),
  'R = 1, W = 3': counts(three, { read: 1, write: 3 }),
  'R = 3, W = 1': counts(three, { read: 3, write: 1 }),
  'R = 1, W = 2': counts(three, { read: 1, write: 2 }),
  'R = 2, W = 1': counts(three, { read: 2, write: 1 }),
}

/** Returns the number of schedules until a history violates the level, or undefined if none does. */
function gapOf(options: Leveled, level: QuorumLevel, seeds: number): number | undefined {
  const scenario = leveledScenario(options)
  for (let seed = 1; seed <= seeds; seed++) {
    const { history, problem } = runSchedule(scenario, scheduleOf(scenario, seed))
    if (problem !== undefined) throw new Error(`${scenario.name}, seed ${seed}: ${problem.text}`)
    if (!isKept(level, history)) return seed
  }
  return undefined
}

const cells = versionings.flatMap(versioning => repairs.map(repair => ({ versioning, repair })))

test('`levelOf` matches the documented table', () => {
  const rows = versionings.map(versioning =>
    repairs.map(repair => levelOf({ system: majorities(three), versioning, repair }).level),
  )
  expect(rows).toEqual([
    ['regular', 'regular', 'monotonic', 'monotonic'],
    ['regular', 'regular', 'linearizable', 'linearizable'],
    ['regular', 'regular', 'monotonic', 'linearizable'],
  ])
})

describe.each(Object.keys(systems))('%s', slow, name => {
  const system = systems[name] as QuorumSystem

  test.each(cells)('$versioning, repair $repair: the level is kept', cell => {
    const { level } = levelOf({ system, ...cell })
    expect(gapOf({ system, ...cell }, level, byDepth(6, 30, 6000))).toBe(undefined)
  })

  // With two of three, the next read usually finds the new value. Some setups need ten thousand schedules to miss it.
  const seeds = byDepth(400, 2000, 50_000)
  const below = cells.filter(cell => levelOf({ system, ...cell }).level !== 'linearizable')
  const shown = isLong || name !== 'R = W = 2 of 3' ? below : below.filter(cell => cell.repair.startsWith('awaited'))
  test.each(shown)('$versioning, repair $repair: the next level is violated', cell => {
    const { level, missing } = levelOf({ system, ...cell })
    const gap = gapOf({ system, ...cell }, next(level), seeds)
    if (isLong) console.log(`${name}, ${cell.versioning}, ${cell.repair}: not ${next(level)}, seed ${gap}`)
    expect(gap).toBeDefined()
    expect(missing).toMatch(/^.*\.$/)
  })
})

test('a system of any rule keeps the level that is computed for it', slow, () => {
  const reached = new Set<QuorumLevel>()
  for (let run = 0; run < byDepth(16, 80, 2000); run++) {
    const dice = diceFrom(diceSeed + run)
    const renamed = (): string =>
      JSON.stringify(randomRule(dice, 5))
        .replaceAll('__proto__', 'n1')
        .replaceAll('constructor', 'n2')
        .replaceAll(/"([a-c])"/g, (_, letter: string) => `"n${letter.charCodeAt(0) - 94}"`)
    const [reads, writes] = [quorumsOf(JSON.parse(renamed())), quorumsOf(JSON.parse(renamed()))]
    const system = { members: ['n1', 'n2', 'n3', 'n4', 'n5'], reads, writes }
    const cell = { versioning: versionings[dice(3)]!, repair: repairs[dice(4)]! }
    const { level } = levelOf({ system, ...cell })
    reached.add(level)
    expect(gapOf({ system, ...cell }, level, 4)).toBe(undefined)
  }
  expect([...reached].sort()).toEqual([...levels].sort())
})

test('the checkers of meldkit/check agree', slow, () => {
  const verdictsOf = (options: Leveled, check: (history: never) => Verdict, seeds: number) => {
    const scenario = leveledScenario(options)
    const verdicts = Array.from({ length: seeds }, (_, at) => runSchedule(scenario, scheduleOf(scenario, at + 1)))
    return verdicts.map(({ history }) => check(history as never).kind)
  }
  const system = majorities(three)
  const regular = (history: never) => checkRegular(history, 'write-order')
  expect(verdictsOf({ system, versioning: 'query phase', repair: 'none' }, regular, 100)).not.toContain('violation')
  // Clocks can order a write before an earlier one, so the register is regular by version but not by real time.
  expect(verdictsOf({ system, versioning: 'client stamp', repair: 'none' }, regular, 100)).toContain('violation')
  const linearizable = (history: never) => checkLinearizable(setModel(), history)
  expect(verdictsOf({ system, versioning: 'join', repair: 'until equal' }, linearizable, 100)).not.toContain(
    'violation',
  )
  const few = counts(three, { read: 1, write: 3 })
  expect(verdictsOf({ system: few, versioning: 'join', repair: 'awaited' }, linearizable, 1000)).toContain('violation')
})

describe('a common misconception is refuted', slow, () => {
  const few = counts(three, { read: 1, write: 3 })
  const believe = (belief: string, level: QuorumLevel, options: Leveled) => ({ belief, level, options })
  test.each([
    believe('R + W = N is enough', 'regular', {
      system: counts(three, { read: 1, write: 2 }),
      versioning: 'query phase',
      repair: 'awaited',
    }),
    believe('half of four is a majority', 'regular', {
      system: counts([...three, 'n4'], { read: 2, write: 2 }),
      versioning: 'query phase',
      repair: 'awaited',
    }),
    believe('R + W > N is linearizable', 'linearizable', { system: few, versioning: 'query phase', repair: 'none' }),
    believe('read repair makes reads monotonic, also in the background', 'monotonic', {
      system: few,
      versioning: 'query phase',
      repair: 'background',
    }),
    believe('clocks are as good as a query phase', 'linearizable', {
      system: majorities(three),
      versioning: 'client stamp',
      repair: 'awaited',
    }),
    believe('a write-back makes every read linearizable, of a set as of a register', 'linearizable', {
      system: few,
      versioning: 'join',
      repair: 'awaited',
    }),
    believe('a stand-in is as good as a member', 'regular', {
      system: majorities(three),
      versioning: 'query phase',
      repair: 'awaited',
      counting: 'sloppy',
    }),
  ])('$belief', ({ level, options }) => {
    expect(levels.indexOf(levelOf(options as LevelOptions).level)).toBeLessThan(levels.indexOf(level))
    expect(gapOf(options, level, 3000)).toBeDefined()
  })
})
