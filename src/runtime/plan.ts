/**
 * A schema as the store uses it. All eventual fields sync as one struct, and all causal fields as another. These are
 * the two classes of replicated data.
 */

import type { DataClass } from '../protocol/base/data-class'
import type { Guarantee, Guaranteed } from '../schema/catalog'
import type { Migration } from '../schema/schema'
import type { AnyCrdt } from '../types/contract'
import type { Fields, OpenStruct } from '../types/struct'

/** A field of a schema. */
export interface Field<Declaration = Guaranteed> {
  /** Its name in the node, on disk and on the wire. */
  readonly name: string
  /** Its name in the application, which a migration may have changed. */
  readonly label: string
  /** True if a migration hides it. It is still stored and synced. */
  readonly isRemoved?: boolean
  /** The name under which it is stored and sent: that of its group, or its own. */
  readonly key: string
  /** Its position in its class, or else among the fields of its guarantee. */
  readonly at: number
  readonly type: AnyCrdt
  readonly datum: Declaration
}

/** A field in a class of replicated data. Session and bounded fields are in one, too. */
export interface LocalField<Declaration = Guaranteed> extends Field<Declaration> {
  readonly of: DataClass
}

/** A schema, split by guarantee. */
export interface Plan extends Pick<Migration, 'version' | 'earlier' | 'isOrdered'> {
  readonly eventual: OpenStruct<Fields>
  readonly causal: OpenStruct<Fields>
  /** The two classes as the application sees them. */
  readonly shown: { readonly [Of in DataClass]: AnyCrdt }
  /** The guarantees that it uses. */
  readonly guarantees: readonly Guarantee[]
  readonly fields: readonly Field[]
  readonly local: readonly LocalField[]
  /** The fields that members keep, which the permission `strong` covers. */
  readonly agreed: readonly Field[]
  /** The remaining fields, which the permission `write` covers. */
  readonly written: readonly Field[]
}

type FieldWith<G> = Field<Extract<Guaranteed, { readonly guarantee: G }>>

/** The fields with one guarantee. */
export function fieldsWith<G extends Guarantee>({ fields }: Plan, guarantee: G): readonly FieldWith<G>[] {
  return fields.filter((field): field is FieldWith<G> => field.datum.guarantee === guarantee)
}

/** Returns the fields that the application sees. */
export function shownFields<F extends Field>(fields: readonly F[]): readonly F[] {
  return fields.filter(({ isRemoved }) => !isRemoved)
}

/** Returns the application's name for a stored name. */
export function labelOf({ fields }: Plan, name: string): string {
  return fields.find(field => field.name === name)?.label ?? name
}

/** The keys of some fields, ascending and each once. */
export function keysOf(fields: readonly Field[]): readonly string[] {
  return [...new Set(fields.map(({ key }) => key))].sort()
}

/** Returns true if a type, or one inside it, has this tag. */
export function containsType({ tag, children }: AnyCrdt, wanted: string): boolean {
  return tag === wanted || children.some(([, child]) => containsType(child, wanted))
}

export const fieldByLabel = ({ fields }: Plan, label: string): Field | undefined =>
  fields.find(field => field.label === label)

/**
 * Returns a field's type as the application sees it. A migrated eventual or causal field is still stored with its
 * original type.
 */
export function shownTypeOf({ shown, local }: Plan, field: Field): Field['type'] {
  const of = local.find(each => each === field)?.of
  const record = of && (shown[of].lens?.shape ?? shown[of])
  return record?.children.find(([label]) => label === field.label)?.[1] ?? field.type
}
