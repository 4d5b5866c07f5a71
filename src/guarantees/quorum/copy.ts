/**
 * A member's copy of a quorum field: the latest versioned write for a register, and the join of all changes for any
 * other type.
 */

import { highestOf } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { concatBytes } from '../../codec/byte-values'
import { isWhole } from '../../codec/envelope'
import { DecodeError, type Limits } from '../../codec/format'
import { holdsBytes, holdsDate } from '../../codec/json-bytes'
import type { Json } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { OperationId } from '../../core/base/outcome'
import type { StoredChange } from '../../protocol/base/change-filter'
import { readBlobs, readText, withBlobs, writeText } from '../../protocol/wire/blobs'
import { firstTag, isLargerTag, type Tag, type Versioned, type Versioning } from '../../quorum/protocols/versioning'
import { change } from '../../replica/change'
import { decode, encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { type Delta, emptyDelta, emptyDeltaLog, replicaOf } from '../../replica/replica'
import { type AnyCrdt, type Edit, type Schemas, shownState } from '../../types/contract'
import { namedForm } from '../../types/named-fields'
import { view } from '../../views/view'
import { hasRecords } from '../membership/field-types'
import { isPlainType, plainChange, plainView, plainWrite } from '../strong/register/register-value'

export type Copy = object

/** The identity and time of a change. */
export interface Author {
  readonly operation: OperationId
  /** The dot (writer id and counter) of this node's last change of the field. */
  readonly last: Dot | undefined
  /** A writer id that has never been used. */
  readonly fresh: ReplicaId
  readonly nowMs: number
}

/** The result of a recipe. */
export interface PreparedWrite {
  /** The versioned value or the delta to store. */
  readonly copy: Copy
  /** The field's value after the change. */
  readonly shown: unknown
  readonly last: Dot | undefined
}

/** The operations on the copies of one field. */
export interface Copies<C extends Copy = Copy> {
  readonly join: Versioning<C>
  /** Returns true if a version is implausibly far ahead. A forged maximum version would block all later writes. */
  readonly isForged: (held: C | undefined, offered: C) => boolean
  readonly shown: (copy: C | undefined) => unknown
  /** Describes a write for the change filter. */
  readonly stored: (before: C | undefined, after: C | undefined) => StoredChange
  /** Returns the value to report for a retried change, given the copy that the retry has read. */
  readonly shownAfter: (found: C | undefined, made: C) => unknown
  /** Returns undefined if the recipe changes nothing. Its errors propagate. */
  readonly change: (found: C | undefined, recipe: QuorumRecipe, author: Author) => PreparedWrite | undefined
  /** Finds the write of an operation that began before a restart or on another node, if the copy identifies it. */
  readonly writtenBy: (found: C | undefined, operation: OperationId) => C | undefined
  /** Equal copies have equal bytes. */
  readonly encode: (copy: C) => Uint8Array
  /** Throws `DecodeError`, with the code `type` for an intact copy of another type. */
  readonly decode: (bytes: Uint8Array, limits?: Limits, schemas?: Schemas) => C
}

/**
 * A hosted field is one that this member's schema lacks. Its copies are encoded with the names of record properties,
 * since no schema describes them.
 */
export function copiesOf(type: AnyCrdt, isHosted = false): Copies {
  return (isPlainType(type) ? taggedCopies(type) : joinedCopies(type, isHosted)) as unknown as Copies
}

type Tagged = Versioned<Tag, Json>
/** The number of writes that a member can plausibly have missed. */
const aheadMax = 1_048_576

/** A version is one more than the newest that was found; so a write that has seen another always wins over it. */
function taggedCopies(type: AnyCrdt): Copies<Tagged> {
  const shown = (copy: Tagged | undefined): unknown => plainView(type, copy?.value)
  return {
    // A store's operation ids are unique, so equal tags have equal values.
    join: (held, offered) => (isLargerTag(offered.version, held.version) ? offered : held),
    isForged: (held, { version }) => version.seq > (held?.version.seq ?? 0) + aheadMax,
    shown,
    stored: (before, after) => plainWrite(type, before?.value, after?.value),
    shownAfter: (_, made) => shown(made),
    change(found, recipe, { operation }) {
      const value = plainChange(type, found?.value, edit => recipe(edit, shown(found) as never))
      if (value === undefined) return undefined
      const version = { seq: (found?.version ?? firstTag).seq + 1, writer: operation }
      return { copy: { version, value }, shown: plainView(type, value), last: undefined }
    },
    writtenBy: (found, operation) => (found?.version.writer === operation ? found : undefined),
    encode: memoByIdentity(({ version, value }) => {
      const bytes = withBlobs(to => {
        to.head.uint(version.seq)
        writeText(to, version.writer)
        to.head.value(value)
      })
      const zeros = zerosFor(value)
      return zeros === 0 ? bytes : concatBytes([new Uint8Array(zeros), bytes])
    }),
    decode(bytes, limits = {}) {
      if (isWhole(bytes)) throw new DecodeError('type', 0, 'a register', 'another type')
      return decodeTagged(bytes, limits)
    },
  }
}

/**
 * One leading 0 marks a value that contains bytes, and two mark a date. Earlier releases cannot read those
 * (`MessageCodec.forEarlier`).
 */
const zerosFor = (value: unknown): number => (holdsBytes(value) ? (holdsDate(value) ? 2 : 1) : 0)

function decodeTagged(bytes: Uint8Array, limits: Limits): Tagged {
  const zeros = bytes[0] === 0 ? (bytes[1] === 0 ? 2 : 1) : 0
  return readBlobs(zeros === 0 ? bytes : bytes.subarray(zeros), limits, from => {
    const version = { seq: from.head.uint(), writer: readText(from) }
    if (!isLargerTag(version, firstTag)) from.head.refuse('the version of a write', version.seq)
    const value = from.head.value() as Json
    if (zerosFor(value) !== zeros) from.head.refuse('zeros in front of bytes and dates only', zeros)
    return { version, value }
  })
}

function isTagged(bytes: Uint8Array, limits: Limits): boolean {
  return ifReadable(() => decodeTagged(bytes, limits)) !== undefined
}

/** Returns undefined in place of a `DecodeError`. */
export function ifReadable<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

/**
 * A change is stored as a delta, so its writer's earlier changes must all have been read. If one is missing, it may
 * still appear later, and a fresh writer id avoids reusing its counter.
 */
function joinedCopies<T extends AnyCrdt>(type: T, isHosted: boolean): Copies<Delta<T>> {
  // With `names: false`, a merged copy represents removals by absence, and keeps no tombstones for changes it has seen.
  const empty: Delta<T> = { ...emptyDelta(type), names: false }
  const shown = (copy: Delta<T> = empty) => view(type, copy)
  return {
    join: (held, offered) => merge(type, held, offered),
    isForged: () => false,
    shown,
    stored: (before = empty, after = empty) => ({
      type,
      before: shownState(type, before.state),
      after: shownState(type, after.state),
      mayBeCopies: true,
    }),
    shownAfter: (found = empty, made) => shown(merge(type, found, made)),
    change(found = empty, recipe, { last, fresh, nowMs }) {
      const writer = last !== undefined && highestOf(found.seen, last.id) === last.counter ? last.id : fresh
      const before = replicaOf(writer, found, emptyDeltaLog())
      const [after, delta] = change(type, before, edit => recipe(edit as Edit<T> as never, shown(found) as never), {
        now: nowMs,
      })
      if (after === before) return undefined
      const made = { id: writer, counter: highestOf(after.seen, writer) }
      return { copy: merge(type, empty, delta), shown: shown(after), last: made }
    },
    writtenBy: () => undefined,
    encode: memoByIdentity(copy => encode(isHosted && hasRecords(type) ? (namedForm(type) as T) : type, copy)),
    decode(bytes, limits = {}, schemas) {
      if (!isWhole(bytes) && isTagged(bytes, limits)) throw new DecodeError('type', 0, 'an encoded replica', 'register')
      return decode(type, bytes, schemas && hasRecords(type) ? { ...limits, schemas } : limits)
    },
  }
}

/** Changes a quorum field through `edit`. `value` is the field's value before the change. */
export type QuorumRecipe = (edit: never, value: never) => unknown
