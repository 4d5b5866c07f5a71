/**
 * The kinds of content that a sequence can have: UTF-16 units, JSON values or nested CRDTs ("children").
 *
 * A *patch* is a delta for the nested CRDT (the *child*) of one list element.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import type { VersionVector } from '../../clocks/version-vector'
import type { Reader, Writer } from '../../codec/format'
import { packer } from '../../codec/pack'
import { type Gap, type Seen, touchesOnlyNamed } from '../contract'
import type { Editor } from './editor'
import type { Revivals } from './revival'
import type { Content, Span } from './span'
import type { Patch, Pending, SequenceState } from './state'

/** The codec and the merge rules for one kind of content. */
export interface ContentKind<C extends Content> {
  /** Null for text and JSON values, which never change after their insertion. */
  readonly rules: ElementRules<C> | null
  /** Concatenates contents. */
  join(contents: readonly C[]): C
  write(writer: Writer, content: C): void
  /** Reads the content of exactly `length` elements. */
  read(reader: Reader, length: number): C
}

export const textContent: ContentKind<string> = {
  rules: null,
  join: contents => contents.join(''),
  write: (writer, content) => writer.text(content, packer),
  read(reader, length) {
    const text = reader.text(packer)
    if (text.length !== length) reader.refuse(`text of ${length} units`, text.length)
    return text
  },
}

export const valueContent: ContentKind<readonly unknown[]> = {
  rules: null,
  join: contents => contents.flat(1),
  write: (writer, content) => writer.list(content, value => writer.value(value)),
  read(reader, length) {
    const values = reader.list(() => reader.value())
    if (values.length !== length) reader.refuse(`${length} values`, values.length)
    return values
  },
}

/** Collects patches while two versions are walked side by side. */
export interface PatchCollector<C> {
  /** Visits elements in the newer version's tree. `b` is null if the older tree lacks them. */
  placed(a: Span<C>, from: number, b: Span<C> | null, bFrom: number, length: number): void
  /** Visits elements that only the older tree has. */
  unplaced(span: Span<C>, from: number, to: number): void
  /** Returns all patches, ascending by element id. */
  finish(): readonly Patch[]
}

/**
 * The steps that only lists of nested CRDTs need; `list-patches.ts` describes them. Shared code calls them through this
 * interface, so that a program with only texts does not bundle them.
 */
export interface ElementRules<C extends Content> {
  joinEdits(
    a: SequenceState<C>,
    b: SequenceState<C>,
    seenByA: Seen,
    seenByB: Seen,
    owner: object | null,
  ): SequenceState<C> | null
  joinPendingPatches(
    editor: Editor<C>,
    b: Pending<C>,
    absentInA: CausalContext,
    absentInB: CausalContext,
    seenByA: Seen,
    seenByB: Seen,
  ): void
  joinRevivedChildren(a: Revivals<C>, b: Revivals<C>, floor: VersionVector, seenByA: Seen, seenByB: Seen): Revivals<C>
  joinedFresh(span: Span<C>, patches: readonly Patch[], seenByA: Seen, seenByB: Seen): Span<C>
  joinedAbsent(span: Span<C>, patches: readonly Patch[], seenByA: Seen, seenByB: Seen): Span<C> | null
  joinedBoth(span: Span<C>, theirs: C, from: number, seenByA: Seen, seenByB: Seen): Span<C> | null
  placePatches(editor: Editor<C>, id: ReplicaId, from: number, to: number): void
  keepAsPatches(span: Span<C>, patches: Patch[]): void
  takePatches(editor: Editor<C>, id: ReplicaId, from: number, to: number): readonly Patch[]
  replaceContent(editor: Editor<C>, span: Span<C>): void
  patchesSince(newer: SequenceState<C>, older: SequenceState<C>, gap: Gap): PatchCollector<C>
  /** Returns the delta between two contents of one element; undefined if it is empty. */
  since(newer: C, older: C | null | undefined, gap: Gap): C | undefined
  /** Returns `length` empty children. */
  blank(length: number): C
  /** Returns the patches that clear the content of `patches`, except in `deleted` elements. */
  clearPatches(patches: readonly Patch[], deleted: CausalContext): readonly Patch[]
  writePatches(writer: Writer, patches: readonly Patch[]): void
  readPatches(reader: Reader): readonly Patch[]
}

/** Returns true if a join may remove entries from one state because the other has seen them and lacks them. */
export function mayLose(seenByOther: Seen, seenBySide: Seen): boolean {
  return !touchesOnlyNamed(seenByOther) || seenBySide.names === true
}

/**
 * Writes a list of tuples. It avoids `writer.list`, which the check for removal-only changes takes for new elements.
 */
export function writeTuples<Row>(writer: Writer, rows: readonly Row[], write: (row: Row, index: number) => void): void {
  writer.beginList(rows.length)
  for (let i = 0; i < rows.length; i++) {
    writer.beginTuple()
    write(rows[i] as Row, i)
    writer.end()
  }
  writer.end()
}
