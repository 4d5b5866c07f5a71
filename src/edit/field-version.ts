/**
 * Versions of a field: values that an application can keep, compare and save. Their states stay private.
 */

import { invariant } from '../core/base/error'
import { inspectable } from '../core/base/inspect'
import { withItem } from '../core/collections/arrays'
import type { StoreField } from '../guarantees/eventual/handle'
import { decode } from '../replica/encode'
import { type Delta, makeDelta } from '../replica/replica'
import { encode } from '../replica/verbs'
import { withCode } from '../runtime/lazy'
import { versionsOf } from '../store/versions'
import { type AnyCrdt, fieldView } from '../types/contract'
import { namedForm } from '../types/named-fields'
import type { StructState } from '../types/struct'
import { schemasWith } from '../types/versions/version-reader'

/** A field at one moment. It shares memory with other versions, so it is cheap to keep. */
export interface FieldVersion<V = unknown> {
  /** The value that the field had in this version. */
  readonly value: V
  /**
   * Returns a snapshot of this field as bytes, for `loadVersion`.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * const bytes = note.version.save()
   * bytes instanceof Uint8Array // => true
   * ```
   */
  readonly save: () => Uint8Array
}

const sources = /* @__PURE__ */ new WeakMap<
  FieldVersion,
  { readonly name: string; readonly type: AnyCrdt; readonly state: StructState }
>()

/** Returns the version of a field, given a version of the struct that holds it. */
export function fieldVersion(
  { context, place }: StoreField,
  { seen, ahead, chains, stamp, state }: Delta<AnyCrdt>,
): FieldVersion {
  const type = context.plan[place.of]
  const version: FieldVersion = inspectable({
    get value() {
      return fieldView(type, state, place.at)
    },
    save() {
      const alone = withItem(type.bottom, place.at, state[place.at])
      return encode(namedForm(type), makeDelta(false, seen, ahead, chains, stamp, alone))
    },
  })
  sources.set(version, { name: place.name, type, state })
  return version
}

/** Returns the state of the struct that holds the field in a version. Throws for a version of another field. */
export function stateOfVersion({ context, place }: StoreField, version: FieldVersion): StructState {
  const source = sources.get(version)
  invariant(source?.name === place.name && source.type === context.plan[place.of], 'argument', () => {
    return `${place.label}: expected a version of this field, from its version or loadVersion().`
  })
  return source.state
}

/** Reads what `save` returned, also in another version of the schema. */
export async function loadVersion(field: StoreField, bytes: Uint8Array): Promise<FieldVersion> {
  const { of, at, label } = field.place
  const type = field.context.plan[of]
  const schemas = schemasWith([], versionsOf(field.context.plan).translator)
  const saved = await withCode(() => decode(type, bytes, { schemas }))
  invariant(
    saved.state.every((part, i) => i === at || part === type.bottom[i]),
    'argument',
    () => `${label}: these bytes are a version of another field. Load them with that field.`,
  )
  return fieldVersion(field, saved)
}
