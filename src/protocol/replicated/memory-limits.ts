/**
 * Enforces the memory limits of a field and of a store, for local and incoming changes alike.
 *
 * The state, its tombstones and the history of writers all count. Measuring them takes longer than a keystroke, so the
 * latest version has an upper bound: the last measurement plus a high estimate for each change since. The state is
 * measured again only when that bound exceeds a limit.
 */

import { type CausalContext, emptyContext, type Runs } from '../../clocks/causal-context'
import { countReplicas, foldReplicasOnce } from '../../clocks/replica-map'
import { removesOnly } from '../../codec/size-writer'
import { show } from '../../core/base/error'
import { heapSize } from '../../core/base/heap-size'
import { memoByIdentity } from '../../core/base/memo'
import { diff } from '../../replica/diff'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import { carriedIn } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { StructState } from '../../types/struct'
import type { DataClass } from '../base/data-class'
import { shownOf } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import type { HeldLimits } from '../state/node-state'
import type { KnownVersion } from '../state/schema-state'
import { bytesOf, type Room } from '../sync/core/item-size'
import { carries, eachLeaf, fieldsAcross } from '../sync/core/leaf-fields'

/** A change of eventual or causal data. */
export interface Growth {
  readonly type: AnyCrdt
  readonly before: Delta<AnyCrdt>
  readonly after: Delta<AnyCrdt>
  readonly delta: Delta<AnyCrdt>
  /** The memory of the store's other data, in bytes. */
  readonly elsewhere: number
}

/**
 * The upper bound of each store's latest version, keyed by its change ids, which determine the state. The last one
 * stays outside the map, because writing a weak entry for each change would cost a twentieth of its time.
 */
const bounds = /* @__PURE__ */ new WeakMap<object, number>()
const last = { seen: /* @__PURE__ */ emptyContext(), bytes: Infinity }
/** Upper bounds on the memory for each byte of `bytesOf`, where a date is one, and on the overhead of a change. */
const bytesPerByte = 320
const bytesPerChange = 2048
/**
 * Removals leave tombstones until a compaction. So they may exceed a limit by this factor, and beyond that by
 * `removalSlackBytes` per removal.
 */
const removalFactor = 1.25
const removalSlackBytes = 4096
/** Decoding a message may always take this much memory, so that a full store can receive removals. */
const removalBytes = 4 * 1024 * 1024
/** Each unknown field outside maps and lists slows down every change, however small it is. */
const unknownFieldsMax = 2000

/** Returns the reason why a change exceeds a limit, or undefined. Removals have extra room. O(change). */
export function sizeProblem(limits: HeldLimits, growth: Growth): string | undefined {
  const { type, before, after, delta, elsewhere } = growth
  const { state, seen } = after
  if (
    carries(type, delta.state) &&
    countUnknown(type, after) > unknownFieldsMax &&
    countUnknown(type, after) > countUnknown(type, before)
  )
    return (
      `This store keeps at most ${unknownFieldsMax} fields that its schema does not declare. ` +
      'Nothing was changed. Upgrade it.'
    )
  const known = before.seen === last.seen ? last.bytes : bounds.get(before.seen)
  if (known !== undefined) {
    const added = bytesPerChange + bytesPerByte * bytesOf(type, delta.state) + historyBytes(delta.seen)
    const bytes = known + added
    if (fits(limits, bytes, bytes, seen, elsewhere)) return remember(growth, bytes)
  }
  const bytes = heapSize(state)
  const all = bytes + historyBytes(seen)
  return fits(limits, bytes, all, seen, elsewhere) ? remember(growth, all) : problemOf(limits, growth, bytes)
}

function countUnknown(type: AnyCrdt, { state }: Delta<AnyCrdt>): number {
  let count = 0
  eachLeaf(type, state, () => count++)
  eachLeaf(type, type.bottom, () => count--)
  return count
}

function remember({ before, after }: Growth, bytes: number): undefined {
  if (before.seen !== last.seen) bounds.set(last.seen, last.bytes).delete(before.seen)
  last.seen = after.seen
  last.bytes = bytes
}

/** Returns the memory of a version, including its history of writers. */
export const sizeOfVersion = ({ state, seen }: Delta<AnyCrdt>): number =>
  cachedHeapSize(state as object) + historyBytes(seen)

function fits(limits: HeldLimits, bytes: number, all: number, seen: CausalContext, elsewhere: number): boolean {
  return (
    bytes <= limits.fieldBytesMax && all + elsewhere <= limits.storeBytesMax && countReplicas(seen) <= limits.writersMax
  )
}

/** Estimates the memory of a causal context and of the writers' hash chains. */
const historyBytes = /* @__PURE__ */ foldReplicasOnce<Runs, number>(
  all => all.reduce((sum, runs) => sum + 200 + 50 * runs.length, 0),
  sizes => sizes.reduce((sum, bytes) => sum + bytes, 0),
)

function problemOf(limits: HeldLimits, growth: Growth, bytes: number): string | undefined {
  const { type, before, after, elsewhere } = growth
  const { writersMax } = limits
  const usages = fieldsAcross(type, before.state, after.state).map(
    ({ name, states }): Usage => [show(name), 'a field', 'fieldBytesMax', heapSize(states[0]), heapSize(states[1])],
  )
  const total = (stateBytes: number, { seen }: Delta<AnyCrdt>): number => stateBytes + historyBytes(seen) + elsewhere
  usages.push(['All data', 'this store', 'storeBytesMax', total(heapSize(before.state), before), total(bytes, after)])
  for (const [subject, holder, option, had, has] of usages) {
    const most = limits[option]
    if (has <= most || has <= had) continue
    const mayBeTombstones = has <= removalFactor * most || has <= had + removalSlackBytes
    if (mayBeTombstones && isRemoval(growth)) break
    return (
      `${subject} would take ${has} bytes of memory, and ${holder} holds at most ${most}. Nothing was changed. ` +
      `Remove something first, or raise limits.${option} in the options of this store.`
    )
  }
  const writers = countReplicas(after.seen)
  if (writers <= writersMax || writers <= countReplicas(before.seen)) return undefined
  return (
    `The history would name ${writers} writers, and this store allows at most ${writersMax}. Nothing was changed. ` +
    'Raise limits.writersMax in the options of this store.'
  )
}

/** The memory of a field or store before and after a change, and its limit. */
type Usage = readonly [subject: string, holder: string, option: keyof HeldLimits, before: number, after: number]

function isRemoval({ type, before, after }: Growth): boolean {
  const news = diff(type, after, before)
  return fieldsAcross(type, news.state).every(
    ({ type: child, states: [state] }) => state === child.bottom || removesOnly(writer => child.write(writer, state)),
  )
}

/**
 * Returns the memory of all data except the eventual or causal fields, as selected by `of`. Weak data has its own
 * limits.
 */
export function elsewhere(data: DataOf, of: DataClass): number {
  let bytes = sizeOfVersion(shownOf(data, of === 'eventual' ? 'causal' : 'eventual'))
  for (const part of data.parts) bytes += part.bytes?.(data) ?? 0
  return bytes
}

/** Returns the reason why imported causal data would exceed a limit, counting the eventual data of the same import. */
export function joinProblem(
  limits: HeldLimits,
  state: DataOf,
  { causal: type }: { readonly causal: AnyCrdt },
  causal: Delta<AnyCrdt>,
  eventual: Delta<AnyCrdt>,
): string | undefined {
  const before = shownOf(state, 'causal')
  const after = merge(type, before, causal)
  if (after === before) return undefined
  return sizeProblem(limits, {
    type,
    before,
    after,
    delta: causal,
    elsewhere: elsewhere(state, 'causal') + heapSize(eventual.state),
  })
}

/**
 * Returns the memory available for decoding a message, and the memory of the other data. The eventual or causal data
 * that the message is about is not subtracted, because the message may repeat it.
 */
export function memoryFor(
  { fieldBytesMax, storeBytesMax }: HeldLimits,
  data: StepContext,
  of: DataClass,
  type: AnyCrdt,
  version: KnownVersion | undefined,
): { readonly elsewhere: number; readonly room: Room } {
  const others = elsewhere(data, of)
  const held = type.children.length + carriedIn(type, data[of].sync.replica.state as StructState).length
  const announced =
    version === data.schema?.own ? undefined : version?.description.fields.filter(field => field[2] === of)
  const ofFields = fieldBytesMax * Math.max(1, held, announced?.length ?? 0)
  const ofStore = storeBytesMax - others
  const bytes = Math.max(removalBytes, Math.min(ofFields, ofStore))
  return {
    elsewhere: others,
    room: { bytes, option: ofFields < ofStore ? 'limits.fieldBytesMax' : 'limits.storeBytesMax' },
  }
}

/** The memory of an immutable value, counted once. */
export const cachedHeapSize: (value: object) => number = /* @__PURE__ */ memoByIdentity<object, number>(heapSize)

/** The data of a node, in a step or between two. */
type DataOf = Pick<StepContext, 'eventual' | 'causal' | 'outbox' | 'parts'>
