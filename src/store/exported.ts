/**
 * Exports all eventual and causal data as bytes, and imports them.
 *
 * Format: `MX`, the version, and the length of the first part (4 bytes). The canonical bytes of the eventual and the causal data
 * follow, each in a frame with a checksum. A store that cannot read some fields writes version 2. That version also has the length
 * of the second part, and the list of those fields after it. A part may be in the named form (`types/named-fields.ts`).
 * Version 3 is written after a rejection, or while changes wait for a server. It wraps an export of confirmed state: `MX`, 3, the length of
 * that export, the export, and a frame with the void dots and the pending entries of each class.
 * Strong data is excluded, because only a majority knows its current value.
 */

import { invariant } from '../core/base/error'
import { joinContexts, subtractContexts } from '../core/clock/causal-context'
import { isInitialWriter } from '../core/clock/initial-writer'
import { countReplicas } from '../core/clock/replica-map'
import { DecodeError } from '../core/codec/decode-error'
import type { Limits } from '../core/codec/format'
import { readContext, writeContext } from '../core/codec/replica-map'
import { covers, parseList } from '../node/field-set'
import type { DataClass } from '../node/node-message'
import { classes } from '../node/node-message'
import { heldLimits } from '../node/node-state'
import { shownOf } from '../node/outbox/context'
import { decodeEntries, type Exported, encodeEntries } from '../node/outbox/entry'
import { hasDots } from '../node/outbox/ledger'
import { exportedOf } from '../node/outbox/transfer'
import { decodeLacks, encodeLacks } from '../node/replicated/lacks'
import { joinProblem } from '../node/replicated/memory-limits'
import { fieldsOf, lacksOf } from '../node/replicated/partial-state'
import { schemasOf } from '../node/schema/state'
import { fieldsAcross } from '../node/sync/leaf-fields'
import { checked, opened } from '../node/wire/blobs'
import { joinChains } from '../replica/chain'
import { decode, encode } from '../replica/encode'
import { merge } from '../replica/merge'
import type { Delta } from '../replica/replica'
import type { AnyCrdt } from '../types/contract'
import { namedForm } from '../types/named-fields'
import type { StoreContext } from './context'
import { features } from './features'
import type { ExportOptions } from './store'

const header = [0x4d, 0x58]
/** With the version and the length of the first part. */
const headerSize = 7

/** The bytes of all data of a store. Equal content gives equal bytes. */
export function exported(context: StoreContext, options?: ExportOptions): Uint8Array {
  const state = context.state()
  const { partial } = state
  const formOf = (type: AnyCrdt): AnyCrdt =>
    options?.fieldNames !== false && needsNames(type) ? namedForm(type) : type
  const parts = classes.map(of => ({ of, ...exportedOf(state, context.plan[of], of, options?.fieldNames === false) }))
  const [first, second] = parts.map(({ of, version }) => encode(formOf(context.plan[of]), version)) as [
    Uint8Array,
    Uint8Array,
  ]
  const data =
    partial.lacks.length === 0
      ? joined([...header, 1], [first.length], [first, second])
      : joined([...header, 2], [first.length, second.length], [first, second, encodeLacks(partial.lacks)])
  if (!parts.some(({ voids, entries }) => hasDots(voids) || entries.length > 0)) return data
  const outbox = checked(outboxMark, to => {
    for (const { of, voids, entries } of parts) {
      writeContext(to.head, voids)
      to.blob(encodeEntries(formOf(context.plan[of]), entries, false))
    }
  })
  return joined([...header, 3], [data.length], [data, outbox])
}

const outboxMark = 0x6d786f31

/** Splits version 3 into the export that it wraps and its outbox section. */
function unwrapped(bytes: Uint8Array): readonly [data: Uint8Array, outbox: Uint8Array | undefined] {
  if (
    !(bytes instanceof Uint8Array) ||
    bytes.length < headerSize ||
    [...header, 3].some((byte, at) => bytes[at] !== byte)
  )
    return [bytes, undefined]
  const end = headerSize + new DataView(bytes.buffer, bytes.byteOffset).getUint32(header.length + 1)
  return [bytes.subarray(headerSize, end), bytes.subarray(end)]
}

function readOutbox({ plan }: StoreContext, bytes: Uint8Array, limits: Limits): readonly Omit<Exported, 'version'>[] {
  const read: Parameters<typeof opened<Omit<Exported, 'version'>[]>>[2] = from =>
    classes.map(of => ({ voids: readContext(from.head), entries: decodeEntries(plan[of], from.blob(), limits) }))
  return opened(bytes, outboxMark, read, limits)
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
export function imported(context: StoreContext, bytes: Uint8Array, how: 'join' | 'offer'): void {
  context.assertOpen()
  const { limits = {} } = context.options
  const [data, outbox] = unwrapped(bytes)
  const [first, second, third] = partsOf(data)
  const { plan } = context
  const without = decodeLacks(third)
  checkFields(context, without)
  const within = { ...limits, schemas: schemasOf(context.state()) }
  const pending = outbox && readOutbox(context, outbox, within)
  const [eventual, causal] = classes.map((of, i) => {
    const version: Delta<AnyCrdt> = decode(plan[of], i === 0 ? first : second, within)
    const exported = pending && { version, ...(pending[i] as Omit<Exported, 'version'>) }
    const all = exported?.entries.reduce((all, { delta }) => merge(plan[of], all, delta), version) ?? version
    return { of, version, exported, all }
  }) as [Part, Part]
  // A fork in the second part, and what does not fit, is found before the first is joined.
  const { chains, seen } = shownOf(context.state(), 'causal')
  if (how === 'join') {
    joinChains(chains, causal.all.chains, joinContexts(seen, causal.all.seen))
    const data = { ...context.state(), parts: context.currentNode().shell.parts() }
    const problem = joinProblem(heldLimits(limits), data, plan, causal.all, eventual.all)
    invariant(problem === undefined, 'argument', () => problem as string)
  }
  for (const { of, all } of [eventual, causal]) checkRights(context, of, all, how)
  for (const { of, version, exported, all } of [eventual, causal])
    context.take(
      how === 'join'
        ? { kind: 'join', of, delta: version, without, ...(exported && { exported }) }
        : { kind: 'offer', of, ghost: all },
    )
}

/** One class of an import. `all` is its version with the pending changes. */
interface Part {
  readonly of: DataClass
  readonly version: Delta<AnyCrdt>
  readonly exported: Exported | undefined
  readonly all: Delta<AnyCrdt>
}

/** A store that has more fields than an export would take them for emptied. */
function checkFields(context: StoreContext, without: readonly string[]): void {
  const state = context.state()
  const lacksAll = classes
    .map(of => ({ of, type: context.plan[of] }))
    .every(part => covers(lacksOf(state, part), fieldsOf(state, part, without)))
  const isEmpty = countReplicas(shownOf(state, 'eventual').seen) + countReplicas(shownOf(state, 'causal').seen) === 0
  invariant(isEmpty || lacksAll, 'permission', () => {
    return `Import: this export comes from a store that could not read ${parseList(without).names.join(', ') || 'some fields of another schema version'}, which would be emptied here. Import it into an empty store, or sync with the store that exported it.`
  })
}

/** What it would change is only known from trying. */
function checkRights(context: StoreContext, of: DataClass, delta: Delta<AnyCrdt>, how: 'join' | 'offer'): void {
  if (context.rights.readOnly.length === 0) return
  const replica = shownOf(context.state(), of)
  const after =
    how === 'join'
      ? merge(context.plan[of], replica, delta)
      : features.offer.get().offerAgain(context.plan[of], replica, delta)[0]
  const seeds = subtractContexts(after.seen, replica.seen).ids.filter(id => isInitialWriter(id))
  const changed = fieldsAcross(context.plan[of], replica.state, after.state).filter(
    ({ name, parts: [old, next] }) => old !== next || seeds.some(id => isInitialWriter(id, name)),
  )
  context.rights.check([...new Set(changed.map(({ name }) => name))])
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
    throw new DecodeError('version', header.length, 'version 1, 2 or 3 of an export of a store', version)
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
