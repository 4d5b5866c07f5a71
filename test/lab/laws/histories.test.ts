// How the laws run histories: the effect of each step, the samples, the search for failures, and two schema versions.

import fc from 'fast-check'
import { addWinsSet, pnCounter, text } from 'meldkit'
import {
  type AnySubject,
  brokenLaws,
  checkLaws,
  exhaustive,
  type History,
  histories,
  interpret,
  issueText,
  type Law,
  lawTests,
  standardVerbs,
  timeline,
  trialOf,
  twoVersions,
  type Verbs,
} from 'meldkit/laws'
import { describe, expect, test } from 'vitest'

type Step = History<unknown>['steps'][number]

const counter: AnySubject = {
  name: 'counter',
  type: pnCounter(),
  edits: fc.constant(1),
  apply: (edit, by) => edit.increment(by),
}
const edit = (at: number, ...ops: unknown[]): Step => ({ kind: 'edit', at, ops })
const send = (to: number, deltas: number[], grouped = false): Step => ({ kind: 'send', to, deltas, grouped })
const meet: Step = { kind: 'meet' }
const play = (steps: Step[], subject = counter, more: Partial<History<unknown>> = {}) =>
  interpret(subject, { steps, delivery: 'any', seed: 0, ...more })
const views = ({ newest }: ReturnType<typeof play>) => newest.map(({ view }) => view).join(' ')
const crash = (): never => {
  throw new Error('crash')
}

describe('a step', () => {
  const three = [edit(0, 1), edit(0, 10), edit(0, 100)]

  test.each<[string, Step[], History<unknown>['delivery'], view: string, what: string, isCausal: boolean]>([
    ['sends deltas by their number, modulo the count', [send(1, [4, 0])], 'any', '11', 'change 2, 1', true],
    ['sends a group', [send(1, [2, 0], true)], 'any', '101', 'change 3+1', false],
    ['sends the causes first', [send(1, [2])], 'causal', '111', 'change 1, 2, 3', true],
    ['leaves out the causes that have arrived', [send(1, [0]), send(1, [2])], 'causal', '111', 'change 2, 3', true],
    ['leaves out a no-op', [edit(0), send(1, [0, 3])], 'any', '1', 'change 1', true],
  ])('%s', (_, steps, delivery, view, what, isCausal) => {
    const subject = {
      ...counter,
      type: addWinsSet(),
      apply: (edit, n) => edit.add(n),
      plain: set => [...set].reduce((a, b) => a + b, 0),
    } satisfies AnySubject
    expect(play([...three, ...steps], subject, { delivery }).happenings.at(-1)).toMatchObject({
      what: `receives ${what}`,
      version: { column: 1, view, isCausal },
    })
  })

  test('with nothing to send has no row', () => {
    const { happenings, failure } = play([send(1, [0]), edit(0), send(1, [0])])
    expect([happenings.map(({ step }) => step), failure]).toEqual([[2], undefined])
  })

  test('after a gap is not causal, even when the gap has closed, but a missing no-op is no gap', () => {
    const causal = (...steps: Step[]) => play(steps).newest.map(({ isCausal }) => isCausal)
    expect(causal(edit(0, 1), edit(0, 1), send(1, [1]), edit(1, 1), meet)).toEqual([false, false, false])
    expect(causal(edit(0), edit(0, 1), send(1, [1]))).toEqual([true, true, true])
  })

  test.each([
    ['load', 'decode'],
    ['diff', 'diff'],
    ['ask', 'changesSince'],
  ] as const)('of kind %s syncs through %s', (kind, verb) => {
    const steps: Step[] = [edit(0, 1), { kind, from: 0, to: 2 }]
    expect(views(play(steps))).toBe('1 0 1')
    expect(play(steps, { ...counter, verbs: { [verb]: crash } }).failure?.step).toBe(2)
  })

  test('restarts or branches under a new id', () => {
    const world = play([
      edit(0, 1),
      edit(0, 10),
      { kind: 'restart', at: 0 },
      { kind: 'branch', at: 1, version: 6 + 3 },
      { kind: 'restart', at: 1 },
    ])
    expect(views(world)).toBe('11 1 0')
    expect(new Set(world.versions.map(({ value }) => value.id)).size).toBe(6)
    expect(world.newest.map(({ knows }) => knows.size)).toEqual([2, 1, 0])
  })

  test('does not branch from before a compaction that has changed something', () => {
    const notes: AnySubject = {
      ...counter,
      type: text(),
      apply: (edit, isTyping) => (isTyping ? edit.insert(0, 'ab') : edit.delete(0, 1)),
    }
    const branched = (subject: AnySubject, ...steps: Step[]) =>
      play([...steps, meet, { kind: 'compact', at: 0 }, { kind: 'branch', at: 1, version: 0 }], subject).newest[1]?.view
    expect(branched(notes, edit(0, true), edit(0, false))).toBe('"b"')
    expect(branched(counter, edit(0, 1))).toBe('0')
  })

  test('compacts only what all replicas have seen, and no change in transit is concurrent with', () => {
    const stable = (...steps: Step[]) => {
      let text = ''
      const compact: Verbs['compact'] = (type, from, vector) => {
        text = JSON.stringify(vector)
        return standardVerbs.compact(type, from, vector)
      }
      play([...steps, { kind: 'compact', at: 0 }], { ...counter, verbs: { compact } })
      return text.includes('west')
    }
    const spread = [edit(0, 1), send(1, [0]), send(2, [0])]
    expect([stable(...spread), stable(...spread.slice(0, 2))]).toEqual([true, false])
    expect([
      stable(spread[0]!, edit(1, 1), ...spread.slice(1)),
      stable(spread[0]!, edit(1), ...spread.slice(1)),
    ]).toEqual([false, true])
  })

  test('freezes its results unless that is turned off', () => {
    const history = { steps: [edit(0, 1)], delivery: 'any', seed: 0 } as const
    const frozen = [{}, { freeze: false }].map(options =>
      Object.isFrozen(interpret(counter, history, options).newest[0]?.value.state),
    )
    expect(frozen).toEqual([true, false])
  })

  test('shows its clock in the timeline', () => {
    expect(timeline(play([edit(0, 1), { kind: 'edit', at: 0, ops: [2], now: 3 }]))).toMatch(
      / 1 → 1 .*\n.* 2 at 3 ms → 3 /,
    )
  })
})

test('the samples are distinct versions, their merge if it is new, and up to two deltas', () => {
  const labels = (...steps: Step[]) => trialOf(play(steps)).points.map(({ label }) => label.replace(/ after step/, ''))
  expect(labels()).toEqual(['west 0', 'central 0', 'east 0'])
  expect(labels(edit(0), edit(0, 1))).toEqual(['west 2', 'central 0', 'east 0', 'change 2'])
  expect(labels(edit(0, 1), edit(1, 1)).slice(3)).toEqual([
    'all merged',
    expect.stringMatching(/^change [12]$/),
    expect.stringMatching(/^changes (1\+2|2\+1)$/),
  ])
})

describe('the search', () => {
  const lawOf = (name: string, check: Law['check'], more: Partial<Law> = {}): Law => ({
    name,
    says: '',
    check,
    ...more,
  })
  const holds = lawOf('holds', () => undefined)
  const noEdits = lawOf('no edits', ({ changes }) => (changes.length > 0 ? `${changes.length} changes` : undefined))
  const small = { histories: 4, stepsMax: 3 }

  test('runs all histories, unless every law is broken', () => {
    const broken = lawOf('broken', () => 'always')
    const counts = [[holds, broken], [broken]].map(
      laws => checkLaws(counter, { ...small, laws, shrink: false }).histories,
    )
    expect(counts).toEqual([4, 1])
  })

  test('shrinks a failure unless that is turned off, and repeats it from its path', () => {
    let tried = 0
    const late = {
      ...noEdits,
      check: (trial => (++tried > 2 ? noEdits.check(trial) : undefined)) satisfies Law['check'],
    }
    const [whole] = checkLaws(counter, { seed: 3, stepsMax: 6, laws: [late], shrink: false }).issues
    expect([Number(whole!.path) >= 2, whole!.history.steps.length > 1]).toEqual([true, true])
    const again = checkLaws(counter, { seed: 3, stepsMax: 6, laws: [noEdits, holds], path: whole!.path })
    expect(again).toMatchObject({
      histories: 1,
      seed: 3,
      issues: [{ detail: '1 changes', history: { steps: [{ ops: [1] }] } }],
    })
    const [issue] = again.issues
    expect(issue!.path.startsWith(`${whole!.path}:`)).toBe(true)
    expect(issueText(again, issue!)).toMatch(/1 → 1.*seed: 3, path: '[\d:]+' \}\.$/s)
  })

  test('reports a law as skipped only if it never applied', () => {
    let tried = 0
    const laws = [
      holds,
      lawOf('never', () => undefined, { skips: () => 'No need.' }),
      lawOf('once', () => undefined, { skips: () => (++tried === 2 ? undefined : 'Not now.') }),
      lawOf('broken', () => 'always', { skips: () => 'No need.' }),
    ]
    const tests = lawTests(counter, { ...small, laws, shrink: false })
    expect(tests.map(each => each.skipped())).toEqual([undefined, 'No need.', undefined, undefined])
    expect(checkLaws({ ...counter, verbs: { merge: crash } }, { ...small, laws: laws.slice(1, 2) }).skipped).toEqual([])
  })

  test('draws edits with and without a clock, and syncs between different replicas', () => {
    const steps = fc.sample(histories(counter.edits), { numRuns: 15, seed: 1 }).flatMap(({ steps }) => steps)
    expect(new Set(steps.flatMap(step => (step.kind === 'edit' ? 'now' in step : [])))).toEqual(new Set([true, false]))
    expect(steps.filter(step => 'from' in step && step.from === step.to)).toEqual([])
  })
})

describe('an exhaustive run', () => {
  test('reports a step that throws, and a view that the oracle does not expect', () => {
    expect(exhaustive({ ...counter, apply: crash }, [1]).issue?.detail).toContain('step 1 throws')
    const oracle: AnySubject['oracle'] = writes => Math.min(1, writes.length)
    expect(exhaustive({ ...counter, oracle }, [1])).toMatchObject({
      executions: 2,
      issue: { detail: expect.stringContaining('2, expected 1') },
    })
  })

  test('reports a result that depends on the order of delivery', () => {
    const merge: Verbs['merge'] = (type, to, from) =>
      to.seen.ids.length > 0 ? to : standardVerbs.merge(type, to, from)
    expect(exhaustive({ ...counter, verbs: { merge } }, [1]).issue?.detail).toContain('two orders')
  })
})

describe('two versions', () => {
  const tags: AnySubject = { ...counter, type: addWinsSet(), apply: (edit, tag) => edit.add(tag) }
  const detailOf = (subject: AnySubject, steps: Step[], seed: number) =>
    brokenLaws(play(steps, subject, { seed }), [twoVersions])[0]?.detail ?? ''

  /**
   * Makes a last edit throw, so that the report lists all steps. After the plain run, each position of the field
   * applies it twice.
   */
  function storyOf(steps: Step[], seed: number, position = 1) {
    let runs = 0
    const apply: AnySubject['apply'] = (edit, tag) =>
      tag === 'last' && runs++ === 2 * position - 1 ? crash() : edit.add(tag)
    const [, change, log] = /^as an? (\w+) field .* after: (.*) \(\* lacks/.exec(
      detailOf({ ...tags, apply }, [...steps, edit(0, 'last')], seed),
    )!
    return { change, log: log!.split('; ') }
  }
  const bare = (line: string) => line.replaceAll('*', '')

  test.each([0, 1, 2, 3])('start with a write and a full sync, and one old replica upgrades: seed %i', seed => {
    const { change, log } = storyOf([], seed)
    const [old, upgrade] = change === 'added' ? [true, 'with'] : [false, 'without']
    const [first] = log[0]!.split(' ')
    const isOld = (line: string) => line.includes('*') === old
    expect(log.map(line => line.split(' ')[1])).toEqual([
      'writes',
      'receives',
      'receives',
      'receives',
      'receives',
      'restarts',
      '"last"',
    ])
    expect([isOld(first!), log[5]]).toEqual([true, `${first} restarts ${upgrade} the field`])
    expect([log[1], log[2]].map(line => line!.includes('the state of'))).toEqual([true, true])
    expect(log.slice(2, 5).filter(isOld)).toHaveLength(2)
    expect(log[6]).not.toContain('*')
  })

  test.each<[Step, RegExp]>([
    [{ kind: 'merge', from: 0, to: 1 }, /^central receives the state of west;/],
    [{ kind: 'load', from: 2, to: 1 }, /^central receives the state of east;/],
    [{ kind: 'diff', from: 0, to: 2 }, /^east receives the diff of west;/],
    [{ kind: 'ask', from: 1, to: 0 }, /^west receives the diff of central;/],
    [send(2, [5, 0]), /^(east receives change 1;){2}/],
    [send(2, [0], true), /^east receives change 1 through a relay;/],
    [meet, /^(\w+ receives the [^;]*;){4}/],
    [{ kind: 'compact', at: 1 }, /^(\w+ receives the [^;]*;){4}central compacts;/],
    [{ kind: 'branch', at: 2, version: 0 }, /^east restarts/],
  ])('take the step %j', (step, expected) => {
    const { log } = storyOf([step], 0)
    const upgraded = bare(log[0]!).replace(/ .*/, ' restarts')
    expect(
      log
        .slice(5)
        .map(bare)
        .filter(line => !line.startsWith(upgraded))
        .join(';'),
    ).toMatch(expected)
  })

  test('add writes, removals, deliveries and undos, which only a replica without the field makes', () => {
    const idle = Array.from({ length: 40 }, () => send(0, []))
    const { log } = storyOf(idle, 1, 2)
    const added = log.slice(5, -1).filter(line => !line.includes('restarts'))
    const kinds = added.map(line => /writes|removes|undoes|relay|change \d+$/.exec(line)?.[0].replace(/ \d+/, ''))
    expect(new Set(kinds)).toEqual(new Set(['writes', 'removes', 'undoes', 'relay', 'change']))
    expect(added.filter(line => /\w undoes|undefined/.test(line))).toEqual([])
  })

  test('report a change that has another effect without the field', () => {
    const change: Verbs['change'] = (type, from, recipe) =>
      standardVerbs.change(type, from, type.children.length === 2 ? () => {} : recipe)
    const seed = [0, 1, 2, 3].find(seed => storyOf([], seed).change === 'added')!
    expect(detailOf({ ...tags, verbs: { change } }, [], seed)).toMatch(
      /the view \[\[0,.* is not \[\[1,.* after: \w+\* writes at \w+ \(/,
    )
  })

  test('report a diff that throws, at the step that needs it', () => {
    expect(detailOf({ ...tags, verbs: { diff: crash } }, [{ kind: 'diff', from: 0, to: 1 }], 0)).toMatch(
      /crash.*the diff of \w+ \(/,
    )
  })

  test('report replicas that do not converge', () => {
    const merge: Verbs['merge'] = (type, to, from) => ('id' in to ? to : standardVerbs.merge(type, to, from))
    expect(detailOf({ ...tags, verbs: { merge } }, [], 0)).toMatch(
      /end with different bytes.*(receives [^;]*; .*){8}(restarts with the field.*){3}/,
    )
  })
})
