/** Validates a schema and computes its plan: the fields by guarantee, with their types and positions. */

import { explained, invariant, named, show } from '../core/base/error'
import { runtimes } from '../guarantees/runtimes'
import { classes, type DataClass } from '../protocol/base/data-class'
import { showUncalled } from '../runtime/options'
import type { Field, LocalField, Plan } from '../runtime/plan'
import type { Guarantee, Guaranteed } from '../schema/catalog'
import { classOf, type Migrating, type Migration, type Schema } from '../schema/schema'
import { type AnyCrdt, shownState } from '../types/contract'
import { openStruct } from '../types/struct'
import { checkOwnType } from './foreign-types'

/** The store's own properties, and `then`, which would make it look like a promise. */
const reserved = [
  ...['value', 'subscribe', 'transaction', 'update', 'receipt', 'status', 'subscribeStatus', 'synced', 'members'],
  ...['export', 'import', 'offer', 'backup', 'close', 'then'],
]

/**
 * Returns the plan of a schema. Equal schemas share one, which saves memory on a server with a store per document.
 *
 * @throws InvariantError `argument` when it is no schema, `schema` when a migration is impossible.
 */
export function planOf(schema: Schema): Plan {
  const isOneField = isType(schema) || typeof schema?.guarantee === 'string'
  invariant(typeof schema === 'object' && schema !== null && !isOneField, 'argument', () => {
    return `Schema: expected fields by name, such as { notes: eventual(text()) }, got ${show(schema)}.`
  })
  for (const name of Object.keys(schema)) checkField(name, schema[name])
  // Includes symbol keys, under which a schema keeps its migrations.
  const keys = Reflect.ownKeys(schema) as string[]
  // A copy, since the application may change its objects.
  const content: unknown[] = []
  for (const key of keys) content.push(key, ...Object.keys(schema[key] ?? {}), ...Object.values(schema[key] ?? {}))
  const type = Object.values(schema)[0]?.type ?? plans
  const known = plans.get(type) ?? []
  const hit = known.find(
    each => each.content.length === content.length && content.every((part, at) => Object.is(part, each.content[at])),
  )
  if (hit !== undefined) return hit.plan
  const migration = keys.map(key => migrationIn(schema[key]?.type ?? (schema[key] as Migrating))).find(Boolean)?.(
    schema,
  )
  const plan = storedPlan(migration?.stored ?? schema, migration)
  plans.set(type, [{ content, plan }, ...known.slice(0, plansMax - 1)])
  return plan
}

/** Recent plans, weakly keyed by the type of their first field. Empty schemas use the map itself as their key. */
const plans = /* @__PURE__ */ new WeakMap<object, readonly { readonly content: unknown[]; readonly plan: Plan }[]>()
const plansMax = 8

function migrationIn(part: (Migrating & Partial<AnyCrdt>) | undefined): Migrating['migrationOf'] {
  return part?.migrationOf ?? part?.children?.map(([, child]) => migrationIn(child)).find(Boolean)
}

function storedPlan(schema: Schema, migration: Migration | undefined): Plan {
  const entries = Object.entries(schema)
  const fieldOf = (name: string, at: number, type: AnyCrdt): Field => {
    return { name, label: name, ...migration?.names.get(name), key: name, at, type, datum: schema[name] as Guaranteed }
  }
  const local: LocalField[] = []
  const stored = {} as Record<DataClass, Plan[DataClass]>
  const shown = {} as Record<DataClass, AnyCrdt>
  for (const of of classes) {
    const types = entries.flatMap(([name, datum]) => (classOf(datum) === of ? [[name, datum.type] as const] : []))
    const struct = openStruct(Object.fromEntries(types))
    shown[of] = migration?.show(of, struct) ?? struct
    // Only the application's recipes call `edit`, so it uses the migrated names and types.
    stored[of] = migration === undefined ? struct : { ...struct, edit: shown[of].edit }
    local.push(...struct.children.map(([name, type], at) => ({ ...fieldOf(name, at, type), of })))
    // Throws for invalid initial content, before the storage is opened.
    shownState(stored[of], struct.bottom)
  }
  const guarantees = (Object.keys(runtimes) as Guarantee[]).filter(each =>
    entries.some(([, { guarantee }]) => guarantee === each),
  )
  const others = guarantees.flatMap(guarantee =>
    entries
      .filter(([, datum]) => datum.guarantee === guarantee && classOf(datum) === undefined)
      .map(([name, datum], at) => ({
        ...fieldOf(name, at, datum.type),
        key: ('group' in datum && datum.group) || name,
      })),
  )
  for (const { label, type } of others)
    named(
      () => label,
      () => shownState(type, type.bottom),
    )
  const fields = [...local, ...others]
  const isAgreed = ({ datum }: Field): boolean => runtimes[datum.guarantee].isAgreed === true
  return {
    ...stored,
    shown,
    version: migration?.version ?? 0,
    earlier: migration?.earlier ?? [],
    isOrdered: migration?.isOrdered === true,
    guarantees,
    fields,
    local,
    agreed: fields.filter(isAgreed),
    written: fields.filter(field => !isAgreed(field)),
  }
}

/** `CheckedSchema` reports the same mistakes at compile time. */
function checkField(name: string, field: Guaranteed | undefined): void {
  invariant(!reserved.includes(name), 'argument', () => {
    return `Schema: ${show(name)} is reserved by the store. Rename the field.`
  })
  invariant(name !== '' && name !== '__proto__', 'argument', () => {
    return `Schema: a field needs a name that is not empty and not "__proto__", got ${show(name)}.`
  })
  invariant(hasGuarantee(field), 'argument', () =>
    explained('argument', adviceFor(name, field), show(name), showUncalled(isType(field) ? field.tag : field)),
  )
  const { guarantee, type } = field as Guaranteed
  invariant(!hasGuarantee(type), 'argument', () => {
    return `Schema: ${show(name)} has two nested guarantees. Keep one: ${guarantee}(text()).`
  })
  invariant(isType(type), 'argument', () => {
    return `Schema: ${show(name)} needs a data type, such as ${guarantee}(register(0)), got ${showUncalled(type)}.`
  })
  checkOwnType(`Schema: ${show(name)}`, type)
}

/** Returns advice on how to turn an invalid field into a guarantee with a data type. */
function adviceFor(name: string, given: unknown): string {
  if (isType(given))
    return (
      `Schema: ${show(name)} has no guarantee. Wrap it: ` +
      `eventual(${given.tag}(${given.children.length > 0 || withArguments.includes(given.tag) ? '…' : ''})).`
    )
  if (typeof given === 'function')
    return Object.hasOwn(runtimes, given.name)
      ? `Schema: ${show(name)} has no data type. Add one: ${given.name}(register(0)).`
      : `Schema: ${show(name)} is a function. Call it and wrap it: eventual(${given.name || 'text'}()).`
  return ['string', 'number', 'boolean'].includes(typeof given)
    ? `Schema: ${show(name)} is the value ${show(given)}. Make it a register: eventual(lwwRegister(${show(given)})).`
    : `Schema: ${show(name)} must be a guarantee and a data type, such as eventual(text()), got ${show(given)}.`
}

const hasGuarantee = (value: unknown): boolean =>
  Object.hasOwn(runtimes, (value as Guaranteed | undefined)?.guarantee ?? '')

const withArguments = ['register', 'lwwRegister', 'struct']

function isType(value: unknown): value is AnyCrdt {
  return typeof (value as AnyCrdt | undefined)?.view === 'function'
}

/** Returns true if two objects or arrays have the same properties with the same values. */
export function hasSame(one: object, other: object): boolean {
  const keys = Object.keys(one)
  return (
    keys.length === Object.keys(other).length &&
    keys.every(key => Object.hasOwn(other, key) && Object.is(Reflect.get(one, key), Reflect.get(other, key)))
  )
}
