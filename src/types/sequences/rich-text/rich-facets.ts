/** Implements `reconcile` (edit to match a plain value) and `why` (which writes won) for rich texts. */

import { checkValue } from '../../../codec/check-value'
import { isPlainObject, type Json, valuesEqual } from '../../../codec/value'
import { show } from '../../../core/base/error'
import type { Facets, KeyOf, Scope } from '../../contract'
import { contribution } from '../../dot-fun'
import type { Contribution } from '../../explanation'
import { readStruct, reconcilePart, refuse, storedValue } from '../../plain'
import { pushTo } from '../arrays'
import { whySequence } from '../sequence-parts'
import { reconcileText } from '../text/text'
import { activeOps } from './mark-layout'
import { formatsIn, type Marks, marksFrom, valueIn } from './mark-lookup'
import { labelDot, labelOf, type MarkOp, type MarkRule, opsOf } from './mark-op'
import { difference } from './rich-changes'
import { richEdit, writeRange } from './rich-edit'
import { type RichKind, type RichTextState, ruleFor, textScope } from './rich-state'
import type { RichSpan, RichValue } from './rich-view'

type Range = [from: number, to: number]

/**
 * Edits a rich text until it equals `next`: an array of spans, a rich text value, or a string. A string leaves the
 * marks alone. Overlapping marks with unknown ids get new ones.
 */
export function reconcileRich(
  scope: Scope<RichTextState>,
  next: unknown,
  keyOf: KeyOf,
  kind: RichKind,
  view: (state: RichTextState) => RichValue,
): void {
  const now = view(scope.read())
  if (next === now) return
  const isValue = isPlainObject(next)
  const { text, spans } = (isValue ? readStruct(next, new Set(['text', 'spans'])) : {}) as Partial<RichValue>
  const plain = typeof next === 'string' ? next : isValue && (spans === undefined || spans === now.spans) ? text : null
  if (typeof plain === 'string') return void reconcileText(textScope(scope, kind), plain)
  const given = isValue ? spans : next
  if (!Array.isArray(given)) refuse('a string, an array of spans { text, marks }, or a rich text value', given)
  const wanted: RichSpan[] = []
  for (const [i, span] of given.entries()) reconcilePart(keyOf, i, () => void wanted.push(readSpan(span, kind, keyOf)))
  const joined = wanted.map(span => span.text).join('')
  // A caller that edits only `spans` passes the old `text` along, which is not a contradiction.
  if (text !== undefined && text !== joined && text !== now.text)
    refuse('"text" to equal the text of "spans" (or pass only one of them)', text)
  reconcileText(textScope(scope, kind), joined)
  const before = view(scope.read()).spans
  reconcileValues(scope, wanted, kind)
  reconcileSets(scope, before, wanted, kind)
}

function readSpan(span: unknown, kind: RichKind, keyOf: KeyOf): RichSpan {
  const { rules } = kind
  const { text, marks } = isPlainObject(span) ? readStruct(span, new Set(['text', 'marks'])) : ({} as Partial<RichSpan>)
  if (typeof text !== 'string' || !isPlainObject(marks ?? {})) return refuse('spans { text, marks }', span)
  const checked = checkValue(storedValue(keyOf, marks ?? {})) as Marks
  for (const [name, value] of Object.entries(checked)) {
    if (ruleFor(kind, name) === undefined)
      refuse(kind.isOpen ? 'a mark name other than __proto__' : `only the marks ${Object.keys(rules).join(', ')}`, name)
    if (rules[name]?.overlaps === true && value !== null && !isPlainObject(value))
      refuse(`the marks of ${name} as a record of values by id`, value)
  }
  return { text, marks: checked }
}

/** Reconciles the marks that do not overlap. */
function reconcileValues(scope: Scope<RichTextState>, wanted: readonly RichSpan[], kind: RichKind): void {
  const state = scope.read()
  const edits = new Map<string, { from: number; to: number; readonly value: Json }[]>()
  let at = 0
  for (const { text, marks } of wanted) {
    for (const { from, to, winners } of formatsIn(state, at, at + text.length))
      for (const [name, value] of Object.entries(difference(marksFrom(winners), marks))) {
        const last = edits.get(name)?.at(-1)
        if (last?.to === from && valuesEqual(last.value, value)) last.to = to
        else pushTo(edits, name, { from, to, value })
      }
    at += text.length
  }
  for (const name of [...edits.keys()].sort()) {
    const rule = ruleFor(kind, name) as MarkRule
    for (const { from, to, value } of rule.overlaps ? [] : (edits.get(name) ?? []))
      writeRange(scope, [from, to], rule, name, value, null)
  }
}

interface Overlapping {
  readonly value: Json
  readonly ranges: readonly Range[]
}

/** Removes, adds and moves marks that overlap. */
function reconcileSets(
  scope: Scope<RichTextState>,
  before: readonly RichSpan[],
  wanted: readonly RichSpan[],
  kind: RichKind,
): void {
  for (const [name, rule] of Object.entries(kind.rules)) {
    if (rule.overlaps !== true) continue
    const ours = setsIn(before, name)
    const theirs = setsIn(wanted, name)
    const labels = new Map(activeOps(scope.read()[1]).map(entry => [labelOf(entry), labelDot(entry)]))
    const edit = richEdit(scope, kind)
    dropTwins(ours, theirs)
    for (const [id, now] of ours) if (!valuesEqual(now, theirs.get(id))) edit.removeMark(id)
    for (const [id, next] of theirs) {
      let of = labels.get(id) ?? null
      if (!valuesEqual(next, ours.get(id)))
        for (const range of next.ranges) of = labelDot(writeRange(scope, range, rule, name, next.value, of))
    }
  }
}

/** Skips marks that already exist under another id. Ids cannot be chosen, so rewriting them would gain nothing. */
function dropTwins(ours: Map<string, Overlapping>, theirs: Map<string, Overlapping>): void {
  for (const [id, next] of theirs) {
    const twin = !ours.has(id) && [...ours].find(([known, now]) => !theirs.has(known) && valuesEqual(now, next))
    if (!twin) continue
    ours.delete(twin[0])
    theirs.delete(id)
  }
}

function setsIn(spans: readonly RichSpan[], name: string): Map<string, Overlapping> {
  const sets = new Map<string, { value: Json; ranges: Range[] }>()
  let at = 0
  for (const { text, marks } of spans) {
    for (const [id, value] of Object.entries((valueIn(marks, name) ?? {}) as Marks)) {
      const set = sets.get(id) ?? { value, ranges: [] }
      if (!valuesEqual(set.value, value))
        refuse(`one value for the ${name} with the id ${show(id)} in all spans`, value)
      const last = set.ranges.at(-1)
      if (last?.[1] === at) last[1] += text.length
      else if (text) set.ranges.push([at, at + text.length])
      sets.set(id, set)
    }
    at += text.length
  }
  return sets
}

/** The winners are the visible characters and the operations that format them. */
export function whyRich(state: RichTextState): ReturnType<Facets<unknown>['why']> {
  const [text, marks] = state
  const shown = new Set(formatsIn(state, 0, text.root.visible).flatMap(format => format.winners))
  const winners: Contribution[] = [...whySequence(text).winners]
  const losers: Contribution[] = []
  for (const entry of opsOf(marks)) {
    const { name, value } = entry.value as MarkOp
    const { dot, stamp } = contribution(entry)
    ;(shown.has(entry) ? winners : losers).push({ dot, value, key: name, ...(stamp !== undefined && { stamp }) })
  }
  return { winners, losers }
}
