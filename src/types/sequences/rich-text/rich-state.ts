/** The state of a rich text: a plain text and a set of mark operations. */

import { dotText } from '../../../clocks/dot'
import { champSingle } from '../../../core/collections/champ'
import type { Crdt, Scope } from '../../contract'
import { type DotEntry, dotEntry } from '../../dot-fun'
import { emptyState } from '../state'
import type { TextState } from '../text/text'
import { isMarkName, type MarkOp, type MarkState, opsOf, type Rule } from './mark-op'

// Caches what is computed from a rich text, so that the next version only has to update it.
//
// Edits and joins pass the results of a state on to its successor. Only ancestors qualify: two branches of one replica
// may use the same dots for different text. A state keeps at most one ancestor alive for each kind of result.

type State = readonly [TextState, MarkState]

/** A result and the state that it belongs to. */
export interface Cached<Value> {
  readonly state: State
  readonly value: Value
}

type Slot = 'layout' | 'spans'

const caches = /* @__PURE__ */ new WeakMap<State, { readonly [slot in Slot]?: Cached<unknown> }>()

/** Records that a newly made state follows another one, and returns it. */
export function succeeding(previous: State, next: State): State {
  const cache = caches.get(previous)
  if (cache !== undefined) caches.set(next, cache)
  return next
}

/**
 * Computes a result once, given that of an ancestor if there is one. The state must come from `scope.read()`, because
 * the result of `scope.peek()` may still be mutated.
 */
export function cached<Value>(
  state: State,
  slot: Slot,
  compute: (state: State, base: Cached<Value> | undefined) => Value,
): Value {
  const base = caches.get(state)?.[slot] as Cached<Value> | undefined
  if (base?.state === state) return base.value
  const value = compute(state, base)
  caches.set(state, { ...caches.get(state), [slot]: { state, value } })
  return value
}

/** The internal state of a rich text. Treat it as opaque. */
export type RichTextState = readonly [text: TextState, marks: MarkState]

/** The configuration of one rich text type. */
export interface RichKind {
  readonly rules: Readonly<Record<string, Rule>>
  /** True if mark names without a rule are accepted. */
  readonly isOpen: boolean
  readonly marks: Crdt<MarkState, null, null, 'causal'>
}

/** The rule of a name; undefined if the name is not accepted. */
export function ruleFor({ rules, isOpen }: RichKind, name: string): Rule | undefined {
  return rules[name] ?? (isOpen && isMarkName(name) ? {} : undefined)
}

/** Returns the configuration, extended by a rule for every mark name that a state uses. */
export function withNamesOf(kind: RichKind, state: RichTextState): RichKind {
  if (!kind.isOpen) return kind
  const rules = { __proto__: null, ...kind.rules } as unknown as Record<string, Rule>
  for (const { value } of opsOf(state[1])) if (value) rules[value.name] ??= { overlaps: value.overlaps }
  return { ...kind, rules }
}

/** Returns the scope of the plain text. It forwards precomputed states, so that edits need no join. */
export function textScope(scope: Scope<RichTextState>, { marks }: RichKind): Scope<TextState> {
  return {
    writer: scope.writer,
    stamp: scope.stamp,
    read: () => scope.read()[0],
    peek: () => scope.peek()[0],
    take: count => scope.take(count),
    emit: (delta, next) => scope.emit([delta, marks.bottom], next && succeeding(scope.peek(), [next, scope.peek()[1]])),
    owner: () => scope.owner(),
    needsDelta: () => scope.needsDelta(),
  }
}

/** Writes an operation, and returns its entry. O(log m). */
export function writeOp(scope: Scope<RichTextState>, op: MarkOp, stamp: number = scope.stamp): DotEntry<MarkOp> {
  const entry = dotEntry(scope.writer, scope.take(), stamp, op)
  scope.emit([emptyState(), champSingle(dotText(entry), [entry])])
  return entry
}
