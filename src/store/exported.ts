/**
 * Exports all eventual and causal data as bytes, and imports them.
 *
 * Format: `MX`, the version, and the length of the first part (4 bytes). The canonical bytes of the eventual and the causal data
 * follow, each in a frame with a checksum. A store that cannot read some fields writes version 2. That version also has the length
 * of the second part, and the list of those fields after it. A part may be in the named form (`types/named-fields.ts`).
 * Strong data is excluded, because only a majority knows its current value.
 */

import { invariant } from '../core/base/error'
import { joinContexts } from '../core/clock/causal-context'
import { countReplicas } from '../core/clock/replica-map'
import { DecodeError } from '../core/codec/decode-error'
import { incomingOf } from '../node/change-filter'
import { covers, parseList } from '../node/field-set'
import type { DataClass } from '../node/node-message'
import { classes } from '../node/node-message'
import { heldLimits, type StoreLimits } from '../node/node-state'
import { offerAgain } from '../node/replicated/class-data'
import { joinProblem } from '../node/replicated/memory-limits'
import { fieldsOf, lacksOf } from '../node/replicated/partial-state'
import { schemasOf } from '../node/schema/state'
import { encodePartial, readRecord } from '../node/wire/partial-codec'
import { joinChains } from '../replica/chain'
import { decode, encode } from '../replica/encode'
import { merge } from '../replica/merge'
import type { Delta } from '../replica/replica'
import type { AnyCrdt } from '../types/contract'
import { namedForm } from '../types/named-fields'
import type { StoreContext } from './context'

const header = [0x4d, 0x58]
/** With the version and the length of the first part. */
const headerSize = 7

/** Options of `store.export`. */
export interface ExportOptions {
  /**
   * Includes field and type names where needed, so that any schema version can import the export.
   *
   * Default: true. Meldkit 0.1 may need false: see docs/upgrading.md#other-differences.
   */
  readonly fieldNames?: boolean
}

/** The bytes of all data of a store. Equal content gives equal bytes. */
export function exported(context: StoreContext, options?: ExportOptions): Uint8Array {
  const { eventual, causal, partial } = context.state()
  const formOf = (type: AnyCrdt): AnyCrdt =>
    options?.fieldNames !== false && needsNames(type) ? namedForm(type) : type
  const first = encode(formOf(context.plan.eventual), eventual.sync.replica)
  const second = encode(formOf(context.plan.causal), causal.sync.replica)
  if (partial.lacks.length === 0) return joined([...header, 1], [first.length], [first, second])
  const third = encodePartial(partial)
  return joined([...header, 2], [first.length, second.length], [first, second, third])
}

/** Returns true if another version could not find a type from its identity alone (`types/versions/identities.ts`). */
function needsNames({ tag, children }: AnyCrdt, depth = 0): boolean {
  return (
    depth > 4 ||
    /^(struct$|richText|richDocument|latticeRegister)/.test(tag) ||
    children.some(([, child]) => needsNames(child, depth + 1))
  )
}

function joined(start: readonly number[], lengths: readonly number[], parts: readonly Uint8Array[]): Uint8Array {
  const head = new Uint8Array(start.length + 4 * lengths.length)
  head.set(start)
  lengths.forEach((length, i) => new DataView(head.buffer).setUint32(start.length + 4 * i, length))
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, head.length))
  let at = 0
  for (const part of [head, ...parts]) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

/**
 * Joins exported bytes, or makes what only they hold anew. Throws before anything is changed: `DecodeError` for what is no export,
 * another error for a fork, and for fields that this store can only read.
 */
export function imported(context: StoreContext, bytes: Uint8Array, limits: StoreLimits, how: 'join' | 'offer'): void {
  context.assertOpen()
  const [first, second, third] = partsOf(bytes)
  const { plan } = context
  const { lacks: without = [] } = readRecord(third)
  checkFields(context, without)
  const within = { ...limits, schemas: schemasOf(context.state()) }
  const eventual: Delta<AnyCrdt> = decode(plan.eventual, first, within)
  const causal: Delta<AnyCrdt> = decode(plan.causal, second, within)
  // A fork in the second part, and what does not fit, is found before the first is joined.
  const { chains, seen } = context.state().causal.sync.replica
  if (how === 'join') {
    joinChains(chains, causal.chains, joinContexts(seen, causal.seen))
    const problem = joinProblem(
      heldLimits(limits),
      { ...context.state(), parts: context.currentNode().shell.parts() },
      plan,
      causal,
      eventual,
    )
    invariant(problem === undefined, 'argument', () => problem as string)
  }
  const parts = [['eventual', eventual] as const, ['causal', causal] as const]
  for (const [of, delta] of parts) checkRights(context, of, delta, how)
  for (const [of, delta] of parts)
    context.take(how === 'join' ? { kind: 'join', of, delta, without } : { kind: 'offer', of, ghost: delta })
}

/** A store that has more fields than an export would take them for emptied. */
function checkFields(context: StoreContext, without: readonly string[]): void {
  const state = context.state()
  const { eventual, causal } = state
  const lacksAll = classes
    .map(of => ({ of, type: context.plan[of] }))
    .every(part => covers(lacksOf(state, part), fieldsOf(state, part, without)))
  const isEmpty = countReplicas(eventual.sync.replica.seen) + countReplicas(causal.sync.replica.seen) === 0
  invariant(isEmpty || lacksAll, 'permission', () => {
    return `Import: this export comes from a store that could not read ${parseList(without).names.join(', ') || 'some fields of another schema version'}, which would be emptied here. Import it into an empty store, or sync with the store that exported it.`
  })
}

/** What it would change is only known from trying. */
function checkRights(context: StoreContext, of: DataClass, delta: Delta<AnyCrdt>, how: 'join' | 'offer'): void {
  if (context.rights.readOnly().length === 0) return
  const { replica } = context.state()[of].sync
  const after =
    how === 'join' ? merge(context.plan[of], replica, delta) : offerAgain(context.plan[of], replica, delta)[0]
  context.rights.check(incomingOf(of, context.self(), context.plan[of], replica, after).data)
}

function partsOf(bytes: Uint8Array): readonly [Uint8Array, Uint8Array, Uint8Array | undefined] {
  if (!(bytes instanceof Uint8Array)) throw new DecodeError('malformed', 0, 'a Uint8Array', bytes)
  if (bytes.length < headerSize)
    throw new DecodeError('truncated', bytes.length, `a header of ${headerSize} bytes`, `${bytes.length} bytes`)
  header.forEach((byte, at) => {
    if (bytes[at] !== byte)
      throw new DecodeError('malformed', at, `the byte ${byte} of an export of a store`, bytes[at])
  })
  const version = bytes[header.length]
  if (version !== 1 && version !== 2)
    throw new DecodeError('version', header.length, 'version 1 or 2 of an export of a store', version)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const start = version === 1 ? headerSize : headerSize + 4
  if (bytes.length < start)
    throw new DecodeError('truncated', bytes.length, `a header of ${start} bytes`, `${bytes.length} bytes`)
  const end = start + view.getUint32(header.length + 1)
  if (end > bytes.length)
    throw new DecodeError('truncated', header.length, `${end - start} bytes of eventual data`, bytes.length - start)
  if (version === 1) return [bytes.subarray(start, end), bytes.subarray(end), undefined]
  const last = end + view.getUint32(headerSize)
  if (last > bytes.length)
    throw new DecodeError('truncated', headerSize, `${last - end} bytes of causal data`, bytes.length - end)
  return [bytes.subarray(start, end), bytes.subarray(end, last), bytes.subarray(last)]
}
