/**
 * Repairs versions that were copied by JSON, `structuredClone` or a proxy.
 *
 * Types compare parts of their states by identity, which a copy loses. Every version therefore points to one shared
 * object, and a version that points elsewhere is a copy. Its state is rebuilt by replaying the type's `write` into the
 * type's `read`.
 */

import { copyBytes, isBytes } from '../codec/byte-values'
import { fromCaller } from '../codec/caller-stack'
import type { DotWithStamp, Reader, Writer } from '../codec/format'
import { frozenArray, frozenDate, isDate, recordOf } from '../codec/value'
import { InvariantError } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { checkSameBuild } from '../core/base/package-copy'
import type { AnyCrdt } from '../types/contract'

/**
 * The shared object. It survives spreading and freezing. A copy of it reveals what happened to stored bytes:
 *
 * - A structured clone keeps `keepsBytes`, and JSON drops it.
 * - JSON of the original is a number. JSON of a clone is an object, and its bytes look like `{ 0: 1, 1: 255 }`.
 */
export const origin: object = /* @__PURE__ */ Object.defineProperty({ keepsBytes: undefined }, 'toJSON', {
  value: () => 1,
})

/** A value whose copies can be detected. */
interface Marked {
  /** Differs from the shared `origin` in a copy. @internal */
  readonly origin?: object
}

/**
 * Returns the version itself, or a working version if it is a copy. O(1), and O(n) at the first use of a copy.
 *
 * @throws InvariantError `argument` if the copy has lost data.
 */
export function usable<Version extends Marked & { readonly state: unknown }>(type: AnyCrdt, version: Version): Version {
  if (version.origin === origin) return version
  checkSameBuild('The type', type)
  const { state } = version
  // A scalar cannot be the key of a cache, and has no identity to lose.
  const cache = Object(state) === state ? cacheOf(type)(state as object) : {}
  cache.state ??= rebuiltState(type, state, version)
  return { ...version, state: cache.state, origin }
}

/** True if `usable` accepts the version. */
export function isUsable(type: AnyCrdt, version: Marked & { readonly state: unknown }): boolean {
  try {
    usable(type, version)
    return true
  } catch {
    return false
  }
}

const cacheOf = /* @__PURE__ */ memoByIdentity(() => memoByIdentity((): { state?: unknown } => ({})))

/**
 * Rebuilds a state that was copied with `holder`. Uses an array instead of bytes, so that `merge` does not bundle the
 * codec.
 */
export function rebuiltState(type: AnyCrdt, state: unknown, holder: Marked): unknown {
  const tape: unknown[] = []
  let at = 0
  const put = (item: unknown): unknown => tape.push(item)
  const next = (): never => tape[at++] as never
  const skip = (): true => true
  const call = <Result>(run: () => Result): Result => run()
  const refuse = (): never => {
    const error = new InvariantError(
      'argument',
      'This replica or delta is a damaged copy. Copy it with encode and decode, or with toJson and fromJson.',
    )
    throw fromCaller(error, rebuiltState)
  }
  // Stored values are frozen, and stored bytes have a `toJSON`.
  const stored = (value: unknown): unknown => {
    if (Object(value) !== value) return value
    if (isBytes(value)) return copyBytes(value)
    if (isDate(value)) return frozenDate(+value)
    if (Array.isArray(value)) return frozenArray(value.map(stored))
    // After JSON, this may have been bytes or a record of the application.
    const [first = '0'] = Object.keys(value as object)
    if (!('keepsBytes' in { ...holder.origin }) && first === (typeof holder.origin === 'object' ? '0' : '$bytes'))
      refuse()
    return recordOf(Object.keys(value as object), Object.values(value as object).map(stored))
  }
  const nextValue = (): unknown => stored(next())
  const writer: Writer = {
    isCopy: true,
    uint: put,
    stamp: put,
    id: put,
    key: put,
    numbers: put,
    text: put,
    value: put,
    optional: put,
    beginList: put,
    after: (_, n) => put(n),
    dot: (id, counter, gone) => put({ id, counter, gone }),
    list(items, write) {
      put(items.length)
      items.forEach(write)
    },
    dots: (entries, _, write) =>
      writer.list(entries, entry => {
        put(entry)
        if (entry.stamp >= 0) write(entry, writer)
      }),
    extension: () => put(tape),
    tuple: call,
    gone: skip,
    beginTuple: skip,
    end: skip,
  }
  const reader: Reader = {
    uint: next,
    stamp: next,
    id: next,
    key: next,
    numbers: next,
    text: next,
    value: nextValue,
    optional: nextValue,
    after: next,
    dot: next,
    list: read => Array.from({ length: next() }, (_, i) => read(i)),
    dots: (_, read) =>
      reader.list(() => {
        const { id, counter, stamp }: DotWithStamp = next()
        return read(id, counter, stamp)
      }),
    extension: () => tape[at] === tape && !!next(),
    tuple: call,
    gone: skip,
    unfold: skip,
    hasSeen: skip,
    hasSeenAll: skip,
    stampMax: Infinity,
    // An `openStruct` cannot recognize its empty fields in a copy, and writes them too.
    refuse: (_, __, code) => (code === 'non-canonical' ? undefined : refuse()) as never,
  }
  try {
    type.write(writer, state)
    return writer.needsForm ? refuse() : type.read(reader)
  } catch {
    return refuse()
  }
}
