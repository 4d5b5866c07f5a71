/** The kinds of content that a sequence can have: UTF-16 units, JSON values or nested CRDTs ("children"). */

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
  /** Returns all patches, ascending by dot. */
  finish(): readonly Patch[]
}

/**
 * The steps of join and since that only lists of children need; `list-patches.ts` describes each. Shared code calls
 * them through the rules, so that a program with only texts does not ship them.
 */
interface PatchSteps<C extends Content> {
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
  patchPlaced(editor: Editor<C>, patch: Patch, seenByA: Seen, seenByB: Seen): boolean
  placePatches(editor: Editor<C>, id: ReplicaId, from: number, to: number): void
  keepAsPatches(span: Span<C>, patches: Patch[]): void
  forgetPatches(editor: Editor<C>, span: Span<C>): void
  replaceContent(editor: Editor<C>, span: Span<C>): void
  patchesSince(newer: SequenceState<C>, older: SequenceState<C>, gap: Gap): PatchCollector<C>
}

/** The merge rules for elements that contain nested CRDTs. */
export interface ElementRules<C extends Content> extends PatchSteps<C> {
  /** The content with a delta joined into one of its entries; the same when it adds nothing. */
  patch(content: C, at: number, delta: unknown, seenByA: Seen, seenByB: Seen): C
  /** The join of two deltas of one element. */
  joinPatches(a: unknown, b: unknown, seenByA: Seen, seenByB: Seen): unknown
  /** What `length` entries of `a` are with those of `b`; null where these add nothing. */
  join(a: C, from: number, b: C, bFrom: number, length: number, seenByA: Seen, seenByB: Seen): C | null
  /** What a reader lacks of one entry, which it holds as `older` or not at all; undefined for nothing. */
  since(newer: C, at: number, older: C | null, olderAt: number, gap: Gap): unknown
  /** The content of one element that holds a state. */
  holding(state: unknown): C
  /** So many entries that hold nothing. */
  blank(length: number): C
  /** The patches that remove what these wrote, but for the elements that are `deleted` anyway. */
  clearPatches(patches: readonly Patch[], deleted: CausalContext): readonly Patch[]
  writePatches(writer: Writer, patches: readonly Patch[]): void
  readPatches(reader: Reader): readonly Patch[]
  /** What an entry holds of which nothing is known, and a delta that says nothing. */
  readonly nothing: unknown
}

/** Returns true if a join may remove entries from one state because the other has seen them and lacks them. */
export function mayLose(seenByOther: Seen, seenBySide: Seen): boolean {
  return !touchesOnlyNamed(seenByOther) || seenBySide.names === true
}
