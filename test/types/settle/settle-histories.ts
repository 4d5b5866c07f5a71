// Histories of one writer with rejected changes. Settling empties those and rebases the later ones. The result is
// compared with a run of only the allowed changes.

import fc, { type Arbitrary } from 'fast-check'
import {
  type AnyCrdt,
  at,
  compact,
  type Delta,
  decode,
  diff,
  encode,
  merge,
  type Replica,
  record,
  replica,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { expect } from 'vitest'
import { subtractContexts } from '../../../src/clocks/causal-context'
import { textOf } from '../../../src/codec/plain'
import { changeInScope } from '../../../src/replica/change'
import { storedChanges } from '../../../src/replica/changes-since'
import { nextChangeOf } from '../../../src/replica/next-change'
import { deltaOf } from '../../../src/replica/replica'
import { blankDelta, rebaseDelta } from './all-rules'

type Version = Delta<AnyCrdt>
type Work = Parameters<typeof changeInScope<AnyCrdt>>[2]

/** A type with edits that name their targets, so that they mean the same with and without the rejected changes. */
export interface Settled<Op = unknown, Intent = unknown> {
  readonly name: string
  readonly type: AnyCrdt
  readonly edits: Arbitrary<Op>
  /** Picks the targets of an edit in the view of its author. `label` is unique. */
  resolve(op: Op, shown: never, label: number): Intent
  /** Returns false if a target is missing. */
  apply(edit: never, intent: Intent, shown: never): unknown
  plain?(shown: never): unknown
  /** Returns true if a change means something else in a different view, which ends the comparison. */
  dependsOnView?(intents: readonly Intent[]): boolean
  /** True if edits name their targets by index, so that views cannot be compared at all. */
  readonly isPositional?: boolean
  /** True if `apply` does not report impossible changes. */
  readonly mayVeto?: boolean
}

/** A change without edits is an undo. */
interface Step<Op> {
  readonly ops: readonly Op[]
  readonly isRejected: boolean
}

export interface History<Op = unknown> {
  /** The edits of the base version, made alternately by the writer and two concurrent replicas. */
  readonly base: readonly Op[]
  readonly changes: readonly Step<Op>[]
  /** Edits of another writer on the base. They arrive after the changes were made, and before they are settled. */
  readonly late: readonly Op[]
  /** True if the first rejection is settled before the later ones are known. */
  readonly isTwice: boolean
}

/** With `isMixed`, histories have undos and late edits, and only their deltas are checked. */
export function histories<Op>(edits: Arbitrary<Op>, isMixed = false): Arbitrary<History<Op>> {
  const ops = fc.oneof(
    { weight: 6, arbitrary: edits.map(op => [op]) },
    { weight: 2, arbitrary: fc.array(edits, { minLength: 2, maxLength: 3 }) },
    { weight: isMixed ? 3 : 0, arbitrary: fc.constant<Op[]>([]) },
  )
  return fc.record({
    base: fc.array(edits, { maxLength: 6, size: 'max' }),
    changes: fc.array(fc.record({ ops, isRejected: fc.nat(2).map(n => n === 0) }), { maxLength: 9, size: 'max' }),
    late: fc.array(edits, { maxLength: isMixed ? 2 : 0 }),
    isTwice: fc.boolean(),
  })
}

export const settling = { blankDelta, rebaseDelta }

/** Makes a change, and returns the intents of the edits that did something. */
function make({ type, ...subject }: Settled, from: Replica<AnyCrdt>, ops: readonly unknown[], now: number) {
  const intents: unknown[] = []
  const work: Work = scope =>
    ops.forEach((op, i) => {
      const before = scope.read()
      const intent = subject.resolve(op, type.view(before) as never, 4 * now + i)
      subject.apply(type.edit(scope) as never, intent, type.view(before) as never)
      if (scope.read() !== before) intents.push(intent)
    })
  const [next, delta] = changeInScope(type, from, work, { now })
  return { next, delta, intents }
}

/** Skips the edits whose targets are missing. */
function rerun({ type, apply }: Settled, from: Replica<AnyCrdt>, intents: readonly unknown[], now: number) {
  let isPossible = true
  const work: Work = scope => {
    for (const intent of intents)
      if (apply(type.edit(scope) as never, intent, type.view(scope.read()) as never) === false) isPossible = false
  }
  const [next] = changeInScope(type, from, work, { now })
  return { next, isPossible }
}

interface Pending {
  readonly delta: Version
  /** Undefined for an undo. */
  readonly intents?: readonly unknown[]
  readonly undoes: readonly Pending[]
  readonly isRejected: boolean
  readonly time: number
}

function pendingChanges(subject: Settled, start: Replica<AnyCrdt>, steps: readonly Step<unknown>[]): Pending[] {
  const { type } = subject
  let [current, history] = [start, undoHistory(type)]
  const stack: Pending[] = []
  return steps.flatMap(({ ops, isRejected }, i): Pending[] => {
    const [before, time] = [current, 10 + i]
    if (ops.length === 0) {
      const undone = undo(type, before, history, { now: time })
      current = undone.replica
      history = undone.history
      const undoes = stack.splice(history.undos.length)
      return undone.changed ? [{ delta: undone.delta, undoes, isRejected, time }] : []
    }
    const { next, delta, intents } = make(subject, before, ops, time)
    if (next === before) return []
    current = next
    history = record(type, history, before, next)
    stack.push({ delta, intents, undoes: [], isRejected, time })
    return stack.slice(-1)
  })
}

/** Settles only the first rejection. */
function settledOnce(type: AnyCrdt, confirmed: Version, made: readonly Pending[]): Pending[] {
  const voids = new Set(made.filter(({ isRejected }) => isRejected).slice(0, 1))
  let [was, now] = [confirmed, confirmed]
  return made.map(pending => {
    const isVoid = voids.has(pending) || pending.undoes.some(undone => voids.has(undone))
    const rebased = isVoid ? undefined : rebaseDelta(type, pending.delta, was, now)
    if (rebased === undefined) voids.add(pending)
    const delta = rebased ?? blankDelta(type, pending.delta)
    was = merge(type, was, pending.delta)
    now = merge(type, now, delta)
    return { ...pending, delta, isRejected: pending.isRejected || rebased === undefined }
  })
}

/** Settles a history, and checks each step. */
export function checkSettling(subject: Settled, { base, changes, late, isTwice }: History, verbs = settling): void {
  const { type } = subject
  const shown = (version: Version): string => {
    const value = view(type, version) as never
    return textOf(subject.plain ? subject.plain(value) : value)
  }
  const writers = ['west', 'central', 'east'].map(name => replica(type, name))
  base.forEach((op, i) => {
    writers[i % 3] = make(subject, writers[i % 3]!, [op], 1 + i).next
  })
  const start = writers.reduce((all, other) => merge(type, all, other))
  const confirmed = merge(type, deltaOf(start), make(subject, replica(type, 'north', start), late, 9).delta)
  let [was, now, allowed] = [confirmed, confirmed, start]
  let isComparable = subject.isPositional !== true && late.length === 0
  const settled: Version[] = []
  const voids = new Set<number>()
  let isRebased = isTwice
  const made = pendingChanges(subject, start, changes)
  for (const pending of isTwice ? settledOnce(type, confirmed, made) : made) {
    const { delta, intents, time } = pending
    const isRejected = pending.isRejected || pending.undoes.some(undone => voids.has(undone.time))
    const rebased = isRejected ? undefined : verbs.rebaseDelta(type, delta, was, now)
    const result = rebased ?? verbs.blankDelta(type, delta)
    const after = merge(type, now, result)
    const copy = checkedCopy(type, result, made.find(each => each.time === time)!.delta)
    isRebased ||= rebased !== undefined && rebased !== delta
    if (rebased === undefined) {
      voids.add(time)
      expect(textOf(view(type, after)), 'a blank changes no view').toBe(textOf(view(type, now)))
      expect(encode(type, verbs.blankDelta(type, copy)), 'the blank of a blank').toEqual(encode(type, result))
      // Another writer has edited the rejected content, and that edit arrives before the blank.
      const early = make(subject, replica(type, 'south', merge(type, was, delta)), [...late, ...base], 1000).delta
      const waiting = merge(type, replica(type, 'reader', now), early)
      expect(
        () => decode(type, encode(type, merge(type, waiting, copy))),
        'a blank ends a waiting removal',
      ).not.toThrow()
    } else expect(rebased.names, 'a rebased change lists its keys').toBe(delta.names)
    isComparable &&= intents !== undefined
    if (intents && !isRejected)
      isComparable &&= !subject.dependsOnView?.(intents) || (!isTwice && shown(was) === shown(now))
    if (intents && !isRejected && isComparable) {
      const { next, isPossible } = rerun(subject, allowed, intents, time)
      // A transaction may edit a rejected item and then delete it.
      if (!subject.mayVeto && (isPossible || intents.length === 1))
        expect(rebased !== undefined, 'it can be rebased').toBe(isPossible)
      if (rebased !== undefined) allowed = next
      expect(shown(after), 'the view of only the allowed changes').toBe(shown(allowed))
    }
    settled.push(copy)
    was = merge(type, was, delta)
    now = after
  }
  checkConvergence(type, confirmed, settled, isRebased)
}

/** Checks the identity of a settled delta, and returns it as a peer decodes it. */
function checkedCopy(type: AnyCrdt, result: Version, original: Version): Version {
  const identity = ({ seen, chains, stamp }: Version): string => JSON.stringify([seen, chains, stamp])
  expect(identity(result)).toBe(identity(original))
  const bytes = encode(type, result)
  const copy = decode(type, bytes)
  expect(encode(type, copy)).toEqual(bytes)
  expect(JSON.stringify(copy.ahead), 'ahead').toBe(JSON.stringify(result.ahead))
  if (nextChangeOf(type, result)) expect(bytes, 'only an unchanged delta is brief').toEqual(encode(type, original))
  return copy
}

function checkConvergence(type: AnyCrdt, confirmed: Version, settled: readonly Version[], isRebased: boolean): void {
  const mergeAll = <V extends Version>(first: V, deltas: readonly Version[]): V =>
    deltas.reduce<V>((all, delta) => merge(type, all, delta) as V, first)
  const start = replica(type, 'reader', confirmed)
  const forwards = mergeAll(start, settled)
  const bytes = encode(type, forwards)
  const backwards = mergeAll(replica(type, 'reader'), [...settled.toReversed(), confirmed])
  expect(encode(type, backwards), 'merged backwards').toEqual(bytes)
  const group = decode(type, encode(type, mergeAll(settled[0] ?? confirmed, settled)))
  expect(encode(type, merge(type, start, group)), 'merged as one').toEqual(bytes)
  expect(textOf(view(type, decode(type, bytes)))).toBe(textOf(view(type, forwards)))
  const half = mergeAll(start, settled.slice(0, settled.length >> 1))
  const missing = decode(type, encode(type, diff(type, forwards, half)))
  expect(encode(type, merge(type, half, missing)), 'merged as a diff').toEqual(bytes)
  // `storedChanges` takes a matching hash as proof that a change removed nothing, so it only supports blanks.
  const stored = (!isRebased && storedChanges(type, forwards, subtractContexts(forwards.seen, half.seen))) || forwards
  expect(encode(type, merge(type, half, decode(type, encode(type, stored)))), 'merged from storage').toEqual(bytes)
  const compacted = decode(type, encode(type, compact(type, forwards, versionOf(forwards.seen))[0]))
  expect(textOf(view(type, compacted)), 'compacted').toBe(textOf(view(type, forwards)))
  if (type.remembersAll?.(forwards.state))
    expect(textOf(view(type, at(type, forwards, versionOf(half.seen)))), 'the past').toBe(textOf(view(type, half)))
}
