/**
 * The adapter interface. Each library has one small adapter, which calls the API that its users would.
 *
 * Mutable libraries return the same document, and persistent ones return the next version.
 */

/** A document type of a library: how its replicas are made, read, sent and merged. */
export interface Replicated<Doc> {
  /** An empty replica. `id` is 0, 1, 2, …, and no two live replicas share it. */
  create(id: number): Doc
  /** Plain JSON that is equal for equal content. */
  view(doc: Doc): unknown
  /** The whole document as one stores or sends it. */
  encode?(doc: Doc): Uint8Array
  decode?(bytes: Uint8Array, id: number): Doc
  /** Copies a replica, if the library can do that faster than by encoding. */
  fork?(doc: Doc, id: number): Doc
  /** Returns the update for this replica's newest edit. */
  edit?(doc: Doc): Uint8Array
  /** Returns the changes of `source` that `target` lacks, given the target's version. */
  since?(source: Doc, target: Doc): Uint8Array
  /** Returns the size of the target's sync request, if that grows with the document. */
  requestBytes?(target: Doc): number
  /** Merges the result of `edit` or `since`. */
  apply?(target: Doc, update: Uint8Array): Doc
  /** Merges the result of `since`, if its format differs from that of `edit`. */
  applySince?(target: Doc, update: Uint8Array): Doc
  /** Merges a whole replica of the same process, where the library can do so without bytes. */
  merge?(target: Doc, source: Doc): Doc
  /** Merges the newest edit of a replica of the same process, likewise. */
  mergeEdit?(target: Doc, source: Doc): Doc
  /** The protocol takes updates in causal order only. */
  readonly causalOrder?: true
}

/** A map from text to numbers. */
export interface MapShape<Doc> extends Replicated<Doc> {
  /** One transaction that sets one entry. */
  set(doc: Doc, key: string, value: number): Doc
  /** One transaction that sets all entries. */
  setAll(doc: Doc, entries: Entries): Doc
  get(doc: Doc, key: string): unknown
  delete?(doc: Doc, key: string): Doc
  /** Sets one entry by assignment to a draft of the plain value. */
  draft?(doc: Doc, key: string, value: number): Doc
  /** Returns a value that later edits do not change. */
  snapshot?(doc: Doc): unknown
  read?(snapshot: unknown, key: string): unknown
}

export interface Entries {
  readonly keys: readonly string[]
  readonly values: readonly number[]
}

/** A set of texts. */
export interface SetShape<Doc> extends Replicated<Doc> {
  add(doc: Doc, element: string): Doc
  remove(doc: Doc, element: string): Doc
  size(doc: Doc): number
}

/** A number that replicas add to. */
export interface CounterShape<Doc> extends Replicated<Doc> {
  increment(doc: Doc): Doc
  value(doc: Doc): number
}

/** Replaces `count` UTF-16 units at `index` by `text`. */
export type Patch = readonly [index: number, count: number, text: string]

/** A replicated text. A replica from `create` or `decode` can return the update of its newest edit. */
export interface TextShape<Doc> extends Replicated<Doc> {
  /** Creates a replica without an update listener, if listening has a cost. */
  createAlone?(id: number): Doc
  /** One transaction of one patch. */
  splice(doc: Doc, index: number, count: number, text: string): Doc
  /** One transaction of all patches. */
  spliceAll(doc: Doc, patches: readonly Patch[]): Doc
  view(doc: Doc): string
  /** The whole document in the densest format that the library has, where that is not what `encode` gives. */
  encodeDense?(doc: Doc): Uint8Array
  /** Encodes a snapshot without deleted text and history, if the library offers one. */
  encodeShort?(doc: Doc): Uint8Array
  /** A variant with self-contained updates, if `edit` and `apply` are the two ends of a stream. */
  readonly standingAlone?: TextShape<Doc>
  /** Every version stays readable, so that one may keep them. */
  readonly persistent?: true
  /** True if it stores only the ids of characters, so that only lengths can be checked. */
  readonly idsOnly?: true
  /** A note for all figures of this text. */
  readonly note?: string
}

/** A list of objects `{ name: string, n: number }`. */
export interface ListShape<Doc> {
  /** A document whose object `i` is `{ name: 'item<i>', n: i }`. */
  filled(count: number): Doc
  /** One transaction that writes `n` of one object. */
  set(doc: Doc, index: number, n: number): Doc
  /** The same by assignment to a draft of the plain value. */
  draft?(doc: Doc, index: number, n: number): Doc
  /** Returns a value of the whole list that later edits do not change. */
  snapshot(doc: Doc): unknown
  /** `n` of one object. */
  read(snapshot: unknown, index: number): unknown
}

/** The exports of an adapter. Methods are bivariant, so the document's type can be erased here. */
export interface Library {
  readonly map?: MapShape<unknown>
  readonly set?: SetShape<unknown>
  readonly counter?: CounterShape<unknown>
  readonly text?: TextShape<unknown> | undefined
  readonly list?: ListShape<unknown> | undefined
}

/** The bytes of JSON text, for libraries that leave the encoding to JSON. */
export function jsonBytes(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value))
}

/** The inverse of `jsonBytes`. */
export function parseBytes<T>(bytes: Uint8Array): T {
  return JSON.parse(new TextDecoder().decode(bytes)) as T
}
