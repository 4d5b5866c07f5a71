// Faults of texts: in ordering, pending changes, deletions, deltas and compaction. Each mutant is the real type with
// one broken function.

import {
  addRange,
  type CausalContext,
  emptyContext,
  emptyReplicaMap,
  mapReplicas,
  type Scope,
  type Text,
  type TextEdit,
  type TextState,
} from 'meldkit'
import { dropElements } from '../../../src/types/sequences/drop'
import { deleteAt, edit, finish } from '../../../src/types/sequences/editor'
import { piecesOf } from '../../../src/types/sequences/pending'
import { makeSpan, partOf, type Span } from '../../../src/types/sequences/span'
import { eachSpan, treeOf } from '../../../src/types/sequences/span-tree'
import {
  deleteDelta,
  makePending,
  makePiece,
  makeState,
  noWriterLog,
  type Piece,
} from '../../../src/types/sequences/state'
import type { TextOp } from '../../types/sequences/naive-text'
import type { Fixture } from '../arbitraries/model'
import { textFixture } from '../arbitraries/text'
import { broken, brokenFacets, type Mutant, mutant } from './mutant'
import { textOf } from './sequences'
import { fugueRules, treeText } from './tree-text'

const nothing = emptyReplicaMap<never>()
const spansOf = ({ root }: TextState): readonly Span<string>[] => {
  const spans: Span<string>[] = []
  eachSpan(root, span => spans.push(span))
  return spans
}
const dotOf = ({ run, offset }: Span<string>, at = 0) => `${run.start + offset + at}@${run.id}`

/** The state with other pending pieces. */
function withPieces({ root, writerLogs, pending, floor }: TextState, pieces: readonly Piece<string>[]): TextState {
  const { gone, lost, dropped, patches } = pending
  return makeState(root, writerLogs, makePending<string>(null, pieces, gone, lost, dropped, patches), floor)
}

/** The fixture with a step added after each join. */
function joinThen(then: (joined: TextState, a: TextState, b: TextState, type: Text) => TextState) {
  return broken(textFixture, type => ({
    join: (a: TextState, b: TextState, seenByA, seenByB, owner) => {
      const joined = type.join(a, b, seenByA, seenByB, owner)
      return joined === a ? a : then(joined, a, b, type)
    },
  }))
}

/** The fixture with some mutators replaced. */
function editing(
  parts: (edit: TextEdit, scope: Scope<TextState>, type: Text) => Partial<TextEdit>,
): Fixture<Text, TextOp> {
  return broken(textFixture, type => ({
    edit(scope: Scope<TextState>) {
      const real = type.edit(scope)
      const { insert, delete: remove, replace, set, clear } = { ...bound(real), ...parts(real, scope, type) }
      return {
        get length() {
          return real.length
        },
        insert,
        delete: remove,
        replace,
        set,
        clear,
      }
    },
  }))
}

function bound(edit: TextEdit): Omit<TextEdit, 'length'> {
  return {
    insert: (index, text) => edit.insert(index, text),
    delete: (index, count) => edit.delete(index, count),
    replace: (index, count, text) => edit.replace(index, count, text),
    set: text => edit.set(text),
    clear: () => edit.clear(),
  }
}

/** Makes the elements that are visible in either state visible in the join. */
function revived(joined: TextState, a: TextState, b: TextState): TextState {
  const live = new Set(
    [a, b].flatMap(state =>
      spansOf(state).flatMap(span =>
        span.isLive ? Array.from({ length: span.length }, (_, i) => dotOf(span, i)) : [],
      ),
    ),
  )
  const spans = spansOf(joined).flatMap(span =>
    Array.from({ length: span.length }, (_, i) => {
      const part = partOf(span, i, i + 1)
      return live.has(dotOf(part)) ? makeSpan(part.run, part.offset, 1, true, part.content) : part
    }),
  )
  return makeState(treeOf(spans), joined.writerLogs, joined.pending, joined.floor)
}

/** Drops additional tombstones after a compaction: those without children, or all. */
function compactMore(areLeaves: boolean) {
  return broken(textFixture, type => ({
    compact(state: TextState, horizon: CausalContext) {
      const kept = type.compact(state, horizon)
      if (kept === state) return state
      const parents = new Set(
        spansOf(kept).flatMap(span => {
          const { run } = span
          const inner = Array.from({ length: span.length - 1 }, (_, i) => dotOf(span, i))
          if (span.offset > 0) return [dotOf(span, -1), ...inner]
          return [`${(run.parent?.start ?? 0) + run.parentOffset}@${run.parent?.id}`, ...inner]
        }),
      )
      let dots = emptyContext()
      for (const span of spansOf(kept)) {
        if (span.isLive || span.content !== null) continue
        for (let i = 0; i < span.length; i++) {
          const counter = span.run.start + span.offset + i
          if (!areLeaves || !parents.has(dotOf(span, i))) dots = addRange(dots, span.run.id, counter, counter)
        }
      }
      if (dots.ids.length === 0) return kept
      const editor = edit(kept, null)
      dropElements(editor, dots, dots, emptyContext())
      return finish(editor)
    },
  }))
}

const onRoot = ({ id, counter, length, content }: Piece<string>) =>
  makePiece(id, counter, length, '' as typeof id, 0, 1, content)

export const textMutants: readonly Mutant[] = [
  mutant(
    'siblings in reverse order',
    'Siblings are sorted by descending id, so two versions of the program disagree on the order.',
    'oracle',
    textOf(treeText({ ...fugueRules, siblings: (a, b) => -fugueRules.siblings(a, b) })),
  ),
  mutant(
    'always a right child',
    'A character is always a right child of the previous one, so its id decides where it lands among siblings.',
    'oracle',
    textOf(treeText({ ...fugueRules, hangsOnNext: () => false })),
  ),
  mutant(
    'always a left child',
    'A character is always a left child of the next one, so concurrent forward typing interleaves.',
    'oracle',
    textOf(treeText({ ...fugueRules, hangsOnNext: (_, hasNext) => hasNext })),
  ),
  mutant(
    'insert in front of tombstones',
    'New text goes before tombstones, so an undo restores a replaced word after text that was appended.',
    'oracle',
    textOf(treeText({ ...fugueRules, isBehindTombstones: false })),
  ),
  mutant(
    'live beats tombstone',
    'An element is visible if either state shows it, so every old copy resurrects deleted text.',
    'oracle',
    joinThen((joined, a, b) =>
      b.pending.pieces.length > 0 || spansOf(b).length === 0 ? joined : revived(joined, a, b),
    ),
  ),
  mutant(
    'early deletions are lost',
    'A deletion that arrives before its character is dropped, so one replica keeps the character.',
    'complete deltas',
    joinThen(joined => {
      const { byParent, pieces, gone, dropped, patches } = joined.pending
      if (gone === null || gone.ids.length === 0) return joined
      const pending = makePending<string>(byParent, pieces, nothing, nothing, dropped, patches)
      return makeState(joined.root, joined.writerLogs, pending, joined.floor)
    }),
  ),
  mutant(
    'piece without a parent dropped',
    'An insertion that arrives before its parent is dropped, although its dots count as seen.',
    'complete deltas',
    joinThen(joined =>
      spansOf(joined).length === 0 || joined.pending.pieces.length === 0 ? joined : withPieces(joined, []),
    ),
  ),
  mutant(
    'piece without a parent at the end',
    'An insertion that arrives before its parent is appended, and stays at the end.',
    'commutative',
    joinThen((joined, _a, _b, type) => {
      const pieces = piecesOf(joined.pending)
      if (spansOf(joined).length === 0 || pieces.length === 0) return joined
      return pieces.reduce<TextState>(
        (state, piece) =>
          type.join(state, withPieces(type.bottom, [onRoot(piece)]), emptyContext(), emptyContext(), null),
        withPieces(joined, []),
      )
    }),
  ),
  mutant(
    'difference without deletions',
    'A diff of a text holds what was typed and not what was deleted.',
    'diff suffices',
    broken(textFixture, type => ({
      since(newer: TextState, older: TextState, gap) {
        const { root, writerLogs, pending, floor } = type.since(newer, older, gap)
        const typed = mapReplicas(writerLogs, writerLog =>
          writerLog.runs.length === 0 ? undefined : { ...noWriterLog(), runs: writerLog.runs },
        )
        const { byParent, pieces, dropped, patches } = pending
        const gone = pending.gone === null ? null : nothing
        return makeState(root, typed, makePending<string>(byParent, pieces, gone, nothing, dropped, patches), floor)
      },
    })),
  ),
  mutant(
    'difference without pending insertions',
    'A diff has only the elements in the tree, so pending insertions are never forwarded.',
    'diff suffices',
    broken(textFixture, type => ({
      since: (newer: TextState, older: TextState, gap) =>
        type.since(newer.pending.pieces.length === 0 ? newer : withPieces(newer, []), older, gap),
    })),
  ),
  mutant(
    'compaction of the first tombstone of a range',
    'The tombstone after a visible character is dropped, although a peer may still use it as a parent.',
    'oracle',
    compactMore(true),
  ),
  mutant(
    'compaction of parents',
    'All stable tombstones are dropped, even the parents of visible characters.',
    'compaction',
    compactMore(false),
  ),
  mutant(
    'codec without the floor',
    'The compacted version is not encoded, so a copy requests history that was dropped.',
    'round trip',
    broken(textFixture, type => ({
      write: (writer, { root, writerLogs, pending }: TextState) =>
        type.write(writer, makeState(root, writerLogs, pending, nothing)),
    })),
  ),
  mutant(
    'reader that normalizes',
    'The decoder accepts a state with unapplied deletions or insertions, and applies them.',
    'strict reading',
    broken(textFixture, type => ({
      read: reader =>
        type.read({
          ...reader,
          refuse: (expected, got, code) =>
            code === 'non-canonical' ? (undefined as never) : reader.refuse(expected, got, code),
        }),
    })),
  ),
  mutant(
    'undo at the end',
    'An undo restores text at the end, because its index is no longer known.',
    'inverse',
    brokenFacets(textFixture, type => ({
      inverse(scope, before, after) {
        const [old, now] = [type.view(before), type.view(after)]
        const edit = type.edit(scope)
        if (old.length < now.length) edit.delete(old.length, Math.max(0, edit.length - old.length))
        else edit.insert(edit.length, old.slice(now.length))
      },
    })),
  ),
  mutant(
    'half of a surrogate pair deleted',
    'A delete removes exactly the given units, and leaves a lone surrogate.',
    'oracle',
    editing((real, scope) => {
      const cut = (index: number, count: number) => {
        if (count === 0) return
        const editor = edit(scope.peek(), scope.owner())
        const deletions = deleteAt(editor, scope.writer, index, count, scope)
        scope.emit(deleteDelta(scope.writer, deletions), finish(editor))
      }
      return { delete: (index, count = 1) => cut(index, count), clear: () => cut(0, real.length) }
    }),
  ),
  mutant(
    'deletion without a dot',
    'A deletion reuses its author’s last dot, so a replica that has seen that dot never receives it.',
    'convergence',
    editing((real, scope, type) => {
      const silent = type.edit(Object.assign(Object.create(scope) as typeof scope, { take: () => 1 }))
      return {
        delete: (index, count) => silent.delete(index, count),
        replace(index, count, text) {
          silent.delete(index, count)
          real.insert(index, text)
        },
        clear: () => silent.clear(),
      }
    }),
  ),
  mutant(
    'indices that count tombstones',
    'An insert counts deleted characters too, so it lands too early.',
    'oracle',
    editing((real, scope) => ({
      insert(index, text) {
        let [rest, dead] = [index, 0]
        for (const span of spansOf(scope.read())) {
          if (rest <= 0) break
          rest -= span.length
          if (!span.isLive) dead += span.length
        }
        real.insert(Math.max(0, index - dead), text)
      },
    })),
  ),
]
