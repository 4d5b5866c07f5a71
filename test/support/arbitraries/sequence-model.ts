// The shared model of sequences: each edit runs once, on the naive sequence that its author had seen.

import type { Write } from 'meldkit/laws'
import {
  type Author,
  emptySequence,
  type Sequence,
  type SequenceEdit,
  withEdits,
} from '../../types/sequences/naive-fugue'
import { type Past, pastSeenBy, seenBy } from './model'

/** More than the elements that one edit inserts. */
const elementsPerEdit = 1000

export interface SequenceModel<Op, Value> {
  /** Returns the naive sequence of a replica that has seen these edits. */
  readonly sequenceOf: (writes: readonly Write<Op>[], past?: Past<Op>) => Sequence<Value>
  /** Returns the effect of one edit. */
  readonly editOf: (write: Write<Op>, past: Past<Op>) => SequenceEdit<Value>
}

/**
 * Runs edits on naive sequences, and caches each effect by the edit's own `saw`. Removing the whole sequence deletes
 * the elements of all edits that the removal has seen.
 */
export function sequenceModel<Op, Value>(
  run: (sequence: Sequence<Value>, op: Op, author: Author) => SequenceEdit<Value>,
): SequenceModel<Op, Value> {
  const known = new WeakMap<ReadonlySet<number>, SequenceEdit<Value>>()
  const model: SequenceModel<Op, Value> = {
    editOf(write, past) {
      const author = { by: write.by, counter: write.number * elementsPerEdit }
      const seen = () => model.sequenceOf(seenBy(write, past.writes), pastSeenBy(write, past))
      const edit = known.get(write.saw) ?? run(seen(), write.op, author)
      known.set(write.saw, edit)
      return edit
    },
    sequenceOf(writes, past = { writes, removals: [] }) {
      const edits = past.writes.map(write => {
        const edit = model.editOf(write, past)
        const isGone = past.removals.some(removal => removal.saw.has(write.number))
        return isGone ? { ...edit, deleted: edit.inserted } : edit
      })
      return withEdits<Value>(emptySequence, ...edits)
    },
  }
  return model
}
