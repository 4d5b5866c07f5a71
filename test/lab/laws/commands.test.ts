// Replicas driven by commands: every type passes, and what is broken is found.

import fc from 'fast-check'
import { InvariantError, pnCounter } from 'meldkit'
import {
  type AnySubject,
  assertReplicas,
  healReplicas,
  replicaCommands,
  replicaSetup,
  standardVerbs,
  type Verbs,
} from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../../support/arbitraries'
import { setFixture } from '../../support/arbitraries/add-wins-set'
import { byDepth, slow } from '../../support/depth'
import { mutants } from '../../support/mutants'
import { errorNaming } from '../../support/naming'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const runs = byDepth(1, 5, 100)

test.each(fixtures.map(fixture => [fixture.name, fixture as unknown as AnySubject] as const))(
  '%s',
  slow,
  (_, subject) => {
    assertReplicas(subject, { runs, seed })
  },
)

describe('finds broken types', slow, () => {
  const find = (name: string) => {
    const { subject } = mutants.find(mutant => mutant.name === name)!
    expect(() => assertReplicas(subject, { runs: 200 })).toThrow(InvariantError)
  }
  test.each([
    'context compacted over a gap',
    'remove delta that removes nothing',
    're-add impossible',
    'register joined by last',
    'struct that drops a field',
    'join that throws on a conflict',
  ])('%s', find)
})

describe('a failure', slow, () => {
  const { subject } = mutants.find(({ name }) => name === 'remove delta that removes nothing')!
  const message = () => {
    try {
      assertReplicas(subject, { runs: 100, seed: 3 })
    } catch (error) {
      return (error as InvariantError).message
    }
    throw new Error('Nothing was found.')
  }

  test('shows a short run, what each step led to, and how to repeat it', () => {
    const text = message()
    expect(text).toMatch(/^enableWinsFlag: \w+ /)
    expect(text.split('\n').length).toBeLessThan(12)
    const [, path] = /Repeat them with \{ seed: 3, path: '([0-9:]+)' \}/.exec(text) as unknown as [string, string]
    expect(() => assertReplicas(subject, { seed: 3, path })).toThrow(InvariantError)
  })
})

test('replicas may be more than three', () => {
  assertReplicas(setFixture as unknown as AnySubject, { runs: 10, names: ['a', 'b', 'c', 'd', 'e'], commandsMax: 60 })
})

describe('single commands', () => {
  const names = ['a', 'b']
  const counter: AnySubject = {
    name: 'sum',
    type: pnCounter(),
    edits: fc.nat(2),
    apply: (edit, by) => edit.increment(by),
  }
  const drawn = fc.sample(fc.oneof(...replicaCommands(counter, names)), { seed: 1, numRuns: 400 })

  /** Finds a command by its text. The number of a message counts modulo those sent. */
  const commandOf = (text: string, sent = 1) =>
    drawn.find(each => String(each).replace(/(?<=^message )\d+/, number => String(+number % sent)) === text)!

  function played(texts: readonly string[], changed: Partial<AnySubject> = {}) {
    const setup = replicaSetup({ ...counter, ...changed }, names)
    const { model, real } = setup
    for (const text of texts) commandOf(text, real.sent.length).run(model, real)
    const shown = () => real.replicas.map(replica => standardVerbs.view(counter.type, replica))
    return { ...setup, shown, allows: (text: string) => commandOf(text).check(model) }
  }

  test.each(['state', 'bytes', 'diff'])('a replica receives the %s of another', how => {
    const { shown, model } = played([
      'b edits 2',
      `a receives the ${how} of b`,
      'a edits 1',
      `b receives the ${how} of a`,
    ])
    expect(shown()).toEqual([3, 3])
    expect([...model.sent.at(-1)!].sort()).toEqual(how === 'diff' ? [1] : [0, 1])
  })

  test('only different replicas in one partition sync, and only a sent message arrives', () => {
    const allowed = (...texts: string[]) =>
      ['a receives the state of b', 'a receives the state of a', 'message 0 at b', 'heal'].map(played(texts).allows)
    expect(allowed('a edits 0')).toEqual([true, false, false, true])
    expect(allowed('a edits 1', 'partition into 01')).toEqual([false, false, true, true])
    expect(allowed('partition into 01', 'heal')).toEqual([true, false, false, true])
  })

  test('a crash loses what was not saved, a restart loses nothing, and both change the id', () => {
    const edits = ['a edits 1', 'a saves', 'a edits 2']
    const { shown, real, model } = played([...edits, 'a crashes', 'b edits 2', 'b restarts', 'b restarts'])
    expect([shown(), real.replicas.map(({ id }) => id)]).toEqual([
      [1, 2],
      ['a#1', 'b#2'],
    ])
    expect(model.knows).toEqual([new Set([0]), new Set([2])])
  })

  test('healing ends the partition and syncs all replicas', () => {
    const setup = played(['partition into 01', 'a edits 1', 'b edits 2'])
    healReplicas(setup)
    expect([setup.shown(), setup.allows('a receives the state of b')]).toEqual([[3, 3], true])
  })

  test('the oracle gets stamps and causes, and is not asked while a cause is missing', () => {
    const asked: string[] = []
    const oracle: AnySubject['oracle'] = writes => {
      asked.push(writes.map(({ number }) => number).join(''))
      return writes.reduce((sum, { op }) => sum + Number(op), 0)
    }
    const texts = ['a edits 0', 'a edits 1', 'a edits 2', 'message 1 at b', 'b edits 1', 'message 0 at b']
    const { writes } = played(texts, { oracle }).model
    expect(asked).toEqual(['0', '01', '012'])
    expect(writes.map(({ by, stamp, saw }) => `${by} ${stamp} ${[...saw]}`)).toEqual([
      'a 1 ',
      'a 1 0',
      'a 2 0,1',
      'b 3 2',
    ])
    asked.length = 0
    played(['a edits 0', 'a edits 1', 'message 0 at b'], { oracle })
    expect(asked).toEqual(['0', '01', '1'])
  })

  const idOf = (value: object) => ('id' in value ? String(value.id) : '')
  const encode: Verbs['encode'] = (_, value) => new TextEncoder().encode(idOf(value))
  test.each<[string, Partial<AnySubject>]>([
    ['show 0 and 1', { verbs: { merge: (_, target) => target } }],
    ['different bytes', { verbs: { encode } }],
    ['shows 1, expected 0', { oracle: () => 0 }],
  ])('a failure names "%s", and lists the steps', (cause, changed) => {
    const texts = ['partition into 01', 'heal', 'a edits 1', 'message 0 at b']
    expect(() => played(texts, changed)).toThrow(errorNaming('law', 'sum', cause, 'b in 1', 'heals', 'a: 1 → 1'))
  })
})
