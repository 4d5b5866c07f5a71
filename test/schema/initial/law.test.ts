// The law of initial content: replicas show what they would if all of them had started from one change that wrote it.
// @module-tag slow

import fc from 'fast-check'
import {
  type AnyCrdt,
  change,
  changesSince,
  compact,
  type Delta,
  decode,
  diff,
  encode,
  merge,
  type Replica,
  reconcile,
  record,
  replica,
  struct,
  undo,
  undoHistory,
  versionOf,
  view,
  withInitial,
} from 'meldkit'
import { plainOf } from 'meldkit/laws'
import { expect, test } from 'vitest'
import type { Seeding } from '../../../src/replica/replica'
import { seeding } from '../../../src/schema/initial/seeding'
import { shownState } from '../../../src/types/contract'
import { shapeOf } from '../../../src/types/shape'
import { fixtures } from '../../support/arbitraries'
import { byDepth } from '../../support/depth'

type Subject = (typeof fixtures)[number]
type Step = ReturnType<typeof stepsOf> extends fc.Arbitrary<infer S> ? S : never

const stepsOf = ({ edits }: Subject) =>
  fc.record({
    kind: fc.constantFrom('edit', 'edit', 'edit', 'clear', 'undo', 'state', 'diff', 'since', 'deltas', 'compact'),
    at: fc.nat(2),
    field: fc.constantFrom('one', 'two'),
    op: edits,
  })

/** Runs steps on three replicas, and returns the view after each. */
function run(subject: Subject, type: AnyCrdt, start: readonly Delta<AnyCrdt>[], steps: readonly Step[]): unknown[] {
  const receive = (target: Replica<AnyCrdt>, sent: Delta<AnyCrdt>, history = true) => {
    const merged = merge(type, target, decode(type, encode(type, sent, { history })))
    expect(seeding.forgery(type, sent, merged)).toBeUndefined()
    return merged
  }
  const fresh = (name: string) => start.reduce<Replica<AnyCrdt>>((all, seed) => receive(all, seed), replica(type, name))
  const sites = ['a', 'b', 'c'].map(name => ({ now: fresh(name), history: undoHistory(type) }))
  const sent: Delta<AnyCrdt>[] = []
  return steps.map(({ kind, at, field, op }) => {
    const [site, other] = [sites[at]!, sites[(at + 1) % 3]!.now]
    const before = site.now
    const made = ([next, delta]: readonly [Replica<AnyCrdt>, Delta<AnyCrdt>]) => {
      site.now = next
      sent.push(delta)
    }
    if (kind === 'edit') {
      made(change(type, before, edit => subject.apply(edit[field], op)))
      site.history = record(type, site.history, before, site.now)
    } else if (kind === 'undo') {
      const undone = undo(type, before, site.history)
      made([undone.replica, undone.delta])
      site.history = undone.history
    } else if (kind === 'deltas') for (const delta of sent) site.now = receive(site.now, delta)
    else if (kind === 'clear') made(change(type, before, edit => [edit.one.clear?.(), edit.two.clear?.()]))
    else if (kind === 'compact') site.now = compact(type, before, versionOf(before.seen))[0]
    else if (kind === 'since') site.now = receive(before, changesSince(type, other, before.seen).delta)
    else site.now = receive(before, kind === 'diff' ? diff(type, other, before) : other)
    const views = [site.now, receive(fresh('late'), site.now, false)].map(each => plainOf(view(type, each)))
    // The two runs may compact at different times, which would change their later dots.
    if (kind === 'compact') site.now = before
    return views
  })
}

function checkLaw(subject: Subject, numRuns: number, code: Seeding = seeding): void {
  const { type, edits } = subject
  const steps = fc.array(stepsOf(subject), { minLength: 4, maxLength: 12 })
  const property = fc.property(fc.array(edits, { minLength: 2, maxLength: 5 }), steps, (ops, steps) => {
    const [author] = change(type, replica(type, 'author'), edit => ops.map(op => subject.apply(edit, op)))
    const field = withInitial(struct({ one: type, two: type }), { one: view(type, author), two: view(type, author) })
    const declared: AnyCrdt = { ...field, seeding: code }
    const start = seeding.seeds(declared).map(seed => seed.delta)
    const withoutIds = (value: unknown) => JSON.stringify(plainOf(value))?.replace(/\d+@[^"]+/g, '')
    const [written] = reconcile(type, replica(type, 'author'), view(type, author))
    expect(withoutIds(view(declared, replica(declared, 'new')).one)).toEqual(withoutIds(view(type, written)))
    expect(run(subject, declared, [], steps)).toEqual(run(subject, { ...field, seeding: undefined }, start, steps))
  })
  fc.assert(property, { numRuns, endOnFailure: code !== seeding })
}

const subjects = fixtures.filter(({ type }) => !/presence|boundedCounter|removeWinsFlag/.test(shapeOf(type)))

test.each(subjects)('$name', subject => checkLaw(subject, byDepth(4, 30, 600)))

const mutants: Record<string, Partial<Seeding>> = {
  'the first edit lacks its seed': {
    change(type, replica, make) {
      const [, edit] = make({ ...replica, state: shownState(type, replica.state) })
      return [merge(type, replica, edit), edit]
    },
  },
  'emptied fields start again': {
    shown: (type, state) => seeding.shown(type, type.alive(state) ? state : type.bottom),
  },
}

test.each(Object.entries(mutants))('the law fails if %s', (_, broken) => {
  const set = subjects.find(({ type }) => type.tag === 'addWinsSet')!
  expect(() => checkLaw(set, 200, { ...seeding, ...broken })).toThrow(/Property failed/)
})
