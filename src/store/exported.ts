/**
 * Exports all eventual and causal data as bytes, and imports them. Strong data is excluded, because only a majority
 * knows its current value.
 *
 * Version 1 is `MX`, the version, and the length of the first part (4 bytes). The canonical bytes of the eventual and
 * the causal data follow, each in a frame with a checksum. A part may include field names (`types/named-fields.ts`).
 *
 * A store that cannot read some fields writes version 2. It also has the length of the second part, and the list of
 * those fields after it.
 *
 * Version 3 is written after a rejection, or while changes wait for a server. It wraps an export of the confirmed
 * state: `MX`, 3, the length of that export, the export, and one more frame. That frame has the ids of rejected changes
 * and the pending changes, for eventual and for causal data.
 */

import { joinContexts, subtractContexts } from '../clocks/causal-context'
import { isInitialWriter } from '../clocks/initial-writer'
import { countReplicas } from '../clocks/replica-map'
import { isBytes } from '../codec/byte-values'
import { DecodeError } from '../codec/format'
import { readContext, writeContext } from '../codec/replica-map'
import { invariant } from '../core/base/error'
import { classes, type DataClass } from '../protocol/base/data-class'
import { covers, historyOf, isHistory, parseList } from '../protocol/base/field-set'
import { hasDots } from '../protocol/base/ledger'
import { shownOf } from '../protocol/kernel/outbox-context'
import { exportedOf } from '../protocol/outbox/client/carry-over'
import { decodeLacks, encodeLacks } from '../protocol/replicated/lacks'
import { joinProblem } from '../protocol/replicated/memory-limits'
import { decodeEntries, type Exported, encodeEntries } from '../protocol/state/entry'
import { heldLimits } from '../protocol/state/node-state'
import { fieldsOf, lacksOf } from '../protocol/state/partial-state'
import { schemasOf } from '../protocol/state/schema-state'
import { fieldsAcross } from '../protocol/sync/core/leaf-fields'
import { checked, opened } from '../protocol/wire/blobs'
import { joinChains } from '../replica/chain'
import { decode, encode } from '../replica/encode'
import { merge } from '../replica/merge'
import { type Delta, withoutHistory } from '../replica/replica'
import type { StoreContext } from '../runtime/context'
import type { AnyCrdt } from '../types/contract'
import { namedForm } from '../types/named-fields'
import { features } from './features'
import type { ExportOptions } from './store'

const header = [0x4d, 0x58]
/** After the header and the version. */
const lengthsAt = 3

/** The bytes of all data of a store. Equal content gives equal bytes. */
export function exported(context: StoreContext, options?: ExportOptions): Uint8Array {
  const state = context.state()
  const lacks = lacksIn(context)
  const isStripped = options?.history === false
  const hasNames = options?.fieldNames !== false
  const parts = classes.map(of => {
    const type = context.plan[of]
    const form = hasNames && needsNames(type) ? namedForm(type) : type
    const part = exportedOf(state, type, of, isStripped || !hasNames)
    return { ...part, form, bytes: encode(form, isStripped ? withoutHistory(type, part.version) : part.version) }
  })
  const versions = parts.map(part => part.bytes)
  const data = lacks.length === 0 ? joined(1, versions) : joined(2, [...versions, encodeLacks(lacks)])
  if (!parts.some(({ voids, entries }) => hasDots(voids) || entries.length > 0)) return data
  const outbox = checked(outboxMark, to => {
    for (const { form, voids, entries } of parts) {
      writeContext(to.head, voids)
      to.blob(encodeEntries(form, entries, false))
    }
  })
  return joined(3, [data, outbox])
}

/** Returns the fields that are hidden from a store, and a pseudo-field for each partial map. */
const lacksIn = (context: StoreContext): readonly string[] =>
  context.state().partial.lacks.filter(name => classes.every(of => name !== historyOf(of)))

const outboxMark = 0x6d786f31

/**
 * Returns true if an export must describe a type, because a store with another schema could not infer it
 * (`types/versions/translator.ts`).
 */
function needsNames({ tag, children }: AnyCrdt, depth = 0): boolean {
  return (
    depth > 4 ||
    /^(struct$|richText|richDocument|latticeRegister)/.test(tag) ||
    children.some(([, child]) => needsNames(child, depth + 1))
  )
}

/** Writes the header, the lengths of all parts but the last, and the parts. */
function joined(version: number, parts: readonly Uint8Array[]): Uint8Array {
  let at = lengthsAt + 4 * (parts.length - 1)
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, at))
  bytes.set([...header, version])
  parts.forEach((part, i) => {
    if (i < parts.length - 1) new DataView(bytes.buffer).setUint32(lengthsAt + 4 * i, part.length)
    bytes.set(part, at)
    at += part.length
  })
  return bytes
}

/** Reads what `joined` wrote. */
function split(bytes: Uint8Array, versionMax: number): readonly [Uint8Array, Uint8Array, Uint8Array?] {
  if (!isBytes(bytes)) throw new DecodeError('malformed', 0, 'a Uint8Array', bytes)
  const version = bytes[header.length] as number
  const count = version === 2 ? 2 : 1
  let at = lengthsAt + 4 * count
  if (bytes.length < at)
    throw new DecodeError('truncated', bytes.length, `a header of ${at} bytes`, `${bytes.length} bytes`)
  header.forEach((byte, i) => {
    if (bytes[i] !== byte) throw new DecodeError('malformed', i, `the byte ${byte} of an export of a store`, bytes[i])
  })
  if (version < 1 || version > versionMax)
    throw new DecodeError('version', header.length, 'version 1, 2 or 3 of an export of a store', version)
  const parts = classes.slice(0, count).map((of, i) => {
    const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(lengthsAt + 4 * i)
    if (at + length > bytes.length)
      throw new DecodeError('truncated', lengthsAt + 4 * i, `${length} bytes of ${of} data`, bytes.length - at)
    at += length
    return bytes.subarray(at - length, at)
  })
  return [...parts, bytes.subarray(at)] as [Uint8Array, Uint8Array]
}

/**
 * Merges an export (`join`), or rewrites the data that only it has as new changes (`offer`). Throws before changing
 * anything: `DecodeError` for invalid bytes, and other errors for read-only fields or a fork (two different changes
 * with one id).
 */
export function imported(context: StoreContext, bytes: Uint8Array, how: 'join' | 'offer'): void {
  context.assertOpen()
  const { limits = {} } = context.options
  const { plan } = context
  const state = context.state()
  const outer = split(bytes, 3)
  const hasOutbox = bytes[header.length] === 3
  const parts = hasOutbox ? split(outer[0], 2) : outer
  const without = decodeLacks(parts[2])
  checkFields(context, without)
  const within = { ...limits, schemas: schemasOf(state) }
  const readOutbox: Parameters<typeof opened<Omit<Exported, 'version'>[]>>[2] = from =>
    classes.map(of => ({ voids: readContext(from.head), entries: decodeEntries(plan[of], from.blob(), within) }))
  const pending = hasOutbox ? opened(outer[1], outboxMark, readOutbox, within) : []
  const both = classes.map((of, i) => {
    const version: Delta<AnyCrdt> = decode(plan[of], parts[i] as Uint8Array, within)
    const exported = pending[i] && { version, ...pending[i] }
    const all = exported?.entries.reduce((all, { delta }) => merge(plan[of], all, delta), version) ?? version
    return { of, version, exported, all }
  }) as [Part, Part]
  const [eventual, causal] = both
  // Checks both parts for forks and size limits before merging the first, so that the import is atomic.
  const { chains, seen } = shownOf(state, 'causal')
  if (how === 'join') {
    joinChains(chains, causal.all.chains, joinContexts(seen, causal.all.seen))
    const data = { ...state, parts: context.currentNode().shell.parts() }
    const problem = joinProblem(heldLimits(limits), data, plan, causal.all, eventual.all)
    invariant(problem === undefined, 'argument', () => problem as string)
  }
  for (const { of, all } of both) checkRights(context, of, all, how)
  for (const { of, version, exported, all } of both)
    context.take(
      how === 'join'
        ? { kind: 'join', of, delta: version, without, ...(exported && { exported }) }
        : { kind: 'offer', of, ghost: all },
    )
}

/** The eventual or the causal part of an import. `all` includes the pending changes. */
interface Part {
  readonly of: DataClass
  readonly version: Delta<AnyCrdt>
  readonly exported: Exported | undefined
  readonly all: Delta<AnyCrdt>
}

/** Fields that were hidden from the exporting store would look deleted to a store that has them. */
function checkFields(context: StoreContext, without: readonly string[]): void {
  const state = context.state()
  const lacksAll = classes
    .map(of => ({ of, type: context.plan[of] }))
    .every(part => covers(lacksOf(state, part), fieldsOf(state, part, without)))
  const isEmpty = classes.every(of => countReplicas(shownOf(state, of).seen) === 0)
  invariant(
    lacksIn(context).every(name => !isHistory(name) || without.includes(name)),
    'permission',
    () =>
      'Import: this store holds only some rows, so it could not pass on those of the export. ' +
      'Import it on the server.',
  )
  invariant(
    isEmpty || lacksAll,
    'permission',
    () =>
      'Import: this export comes from a store that could not read ' +
      `${parseList(without).names.join(', ') || 'some fields of another schema version'}, ` +
      'which would be emptied here. Import it into an empty store, or sync with the store that exported it.',
  )
}

/** Only a trial merge shows which fields the import would change. */
function checkRights(context: StoreContext, of: DataClass, delta: Delta<AnyCrdt>, how: 'join' | 'offer'): void {
  if (context.rights.readOnly.length === 0) return
  const type = context.plan[of]
  const replica = shownOf(context.state(), of)
  const after = how === 'join' ? merge(type, replica, delta) : features.offer.get().offerAgain(type, replica, delta)[0]
  const seeds = subtractContexts(after.seen, replica.seen).ids.filter(id => isInitialWriter(id))
  const changed = fieldsAcross(type, replica.state, after.state).filter(
    ({ name, states: [old, next] }) => old !== next || seeds.some(id => isInitialWriter(id, name)),
  )
  context.rights.check(changed.map(({ name }) => name))
}
