/**
 * Checks a schema and makes its plan, once for all equal schemas.
 */

import { invariant, named, show } from '../core/base/error'
import type { Guarantee, Guaranteed } from '../guarantees/catalog'
import { runtimes } from '../guarantees/runtimes'
import type { Migrating, Migration, Schema } from '../guarantees/schema'
import { classOf } from '../guarantees/schema'
import type { DataClass } from '../node/node-message'
import type { AnyCrdt } from '../types/contract'
import { shownState } from '../types/contract'
import type { Fields } from '../types/struct'
import { openStruct } from '../types/struct'
import { showUncalled } from './options'
import type { Field, LocalField, Plan } from './plan'

/** The verbs of a store, and the name that would make a promise of it. */
const taken = [
  ...['value', 'subscribe', 'transaction', 'update', 'receipt', 'status', 'subscribeStatus', 'synced', 'members'],
  ...['export', 'import', 'offer', 'backup', 'close', 'then'],
]

/**
 * Takes a schema apart. Equal schemas have one plan, so that a server with a store for each document has it once.
 *
 * @throws InvariantError `argument` when it is no schema, `schema` when a migration is impossible.
 */
export const planOf: (schema: Schema) => Plan = /* @__PURE__ */ sharedPlans(newPlan)

function newPlan(schema: Schema): Plan {
  const isOneField = isType(schema) || typeof schema?.guarantee === 'string'
  invariant(typeof schema === 'object' && schema !== null && !isOneField, 'argument', () => {
    return `Schema: expected fields by name, such as { notes: eventual(text()) }, got ${show(schema)}.`
  })
  for (const name of Object.keys(schema)) checkName(schema, name)
  const parts = Reflect.ownKeys(schema).map(key => Reflect.get(schema, key))
  const migration = parts.map(part => migrationIn(part?.type ?? part)).find(Boolean)?.(schema)
  return storedPlan(migration?.stored ?? schema, migration)
}

function migrationIn(part: (Migrating & Partial<AnyCrdt>) | undefined): Migrating['migration'] {
  return part?.migration ?? part?.children?.map(([, child]) => migrationIn(child)).find(Boolean)
}

function storedPlan(schema: Schema, migration: Migration | undefined): Plan {
  const names = Object.keys(schema)
  const namesOf = (name: string) => ({ name, label: name, ...migration?.names.get(name) })
  const structOf = (of: DataClass) => openStruct(fieldsOf(schema, of))
  const classes = { eventual: structOf('eventual'), causal: structOf('causal') }
  const shown: { [Of in DataClass]: AnyCrdt } = { ...classes }
  if (migration !== undefined)
    for (const of of ['eventual', 'causal'] as const) {
      shown[of] = migration.show(of, classes[of])
      // Only the application's recipes use the mutators of a class.
      classes[of] = { ...classes[of], edit: shown[of].edit }
    }
  const local = (['eventual', 'causal'] as const).flatMap(of =>
    classes[of].children.map(
      ([name, type], at): LocalField => ({
        ...namesOf(name),
        key: name,
        of,
        at,
        type,
        datum: schema[name] as Guaranteed,
      }),
    ),
  )
  const guarantees = (Object.keys(runtimes) as Guarantee[]).filter(each =>
    names.some(name => schema[name]?.guarantee === each),
  )
  const others = guarantees.flatMap(guarantee =>
    Object.entries(schema)
      .filter(([, datum]) => datum.guarantee === guarantee && classOf(datum) === undefined)
      .map(
        ([name, datum], at): Field => ({
          ...namesOf(name),
          key: ('group' in datum && datum.group) || name,
          at,
          type: datum.type,
          datum,
        }),
      ),
  )
  // Throws for invalid initial content, before the storage is opened.
  for (const { label, type } of [...Object.values(classes).map(type => ({ label: '', type })), ...others])
    named(
      () => label,
      () => shownState(type, type.bottom),
    )
  const fields = [...local, ...others]
  const isAgreed = ({ datum }: Field): boolean => runtimes[datum.guarantee].isAgreed === true
  return {
    ...classes,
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

function fieldsOf(schema: Schema, of: DataClass): Fields {
  const entries = Object.entries(schema).filter(([, datum]) => classOf(datum) === of)
  return Object.fromEntries(entries.map(([name, { type }]) => [name, type]))
}

function checkName(schema: Schema, name: string): void {
  invariant(!taken.includes(name), 'argument', () => {
    return `Schema: ${show(name)} is reserved by the store. Rename the field.`
  })
  invariant(name !== '' && name !== '__proto__', 'argument', () => {
    return `Schema: a field needs a name that is not empty and not "__proto__", got ${show(name)}.`
  })
  const field: Guaranteed | undefined = schema[name]
  invariant(Object.hasOwn(runtimes, field?.guarantee ?? ''), 'argument', () => {
    return `Schema: ${show(name)} ${mistakeOf(field)}`
  })
  invariant(!Object.hasOwn(runtimes, (field?.type as unknown as Guaranteed)?.guarantee ?? ''), 'argument', () => {
    return `Schema: ${show(name)} has two nested guarantees. Keep one: ${field?.guarantee}(text()).`
  })
  invariant(isType(field?.type), 'argument', () => {
    return `Schema: ${show(name)} needs a data type, such as ${field?.guarantee}(register(0)), got ${showUncalled(field?.type)}.`
  })
}

/** What is wrong with a field without a guarantee, and how to correct it. The compiler says the same: `checked-schema.ts`. */
function mistakeOf(field: unknown): string {
  if (isType(field)) {
    const hasArguments = field.children.length > 0 || ['register', 'lwwRegister', 'struct'].includes(field.tag)
    return `has no guarantee. Wrap it: eventual(${field.tag}(${hasArguments ? '…' : ''})).`
  }
  if (typeof field === 'function') {
    if (Object.hasOwn(runtimes, field.name)) return `has no data type. Add one: ${field.name}(register(0)).`
    return `is a function. Call it and wrap it: eventual(${field.name || 'text'}()).`
  }
  if (['string', 'number', 'boolean'].includes(typeof field))
    return `is the value ${show(field)}. Make it a register: eventual(lwwRegister(${show(field)})).`
  return `must be a guarantee and a data type, such as eventual(text()), got ${show(field)}.`
}

function isType(value: unknown): value is AnyCrdt {
  return typeof (value as AnyCrdt | undefined)?.view === 'function'
}

interface Known {
  readonly fields: Schema
  readonly plan: Plan
}

/** How many schemas are remembered that begin with the same type. */
const countMax = 8

/** Remembers what `make` returns for as long as the type of the first field lives. */
function sharedPlans(make: (schema: Schema) => Plan): (schema: Schema) => Plan {
  const byType = new WeakMap<AnyCrdt, readonly Known[]>()
  return schema => {
    const type = firstType(schema)
    const known = (type && byType.get(type)) ?? []
    const hit = known.find(({ fields }) => isEqual(fields, schema))
    if (hit !== undefined) return hit.plan
    const plan = make(schema)
    // A copy: the application may change its object.
    const fields = Object.fromEntries(
      Reflect.ownKeys(schema).map(key => [key, { ...Reflect.get(schema, key) }]),
    ) as Schema
    if (type !== undefined) byType.set(type, [{ fields, plan }, ...known.slice(0, countMax - 1)])
    return plan
  }
}

/** Undefined for what is no schema, too. */
function firstType(schema: Schema | null | undefined): AnyCrdt | undefined {
  if (typeof schema !== 'object' || schema === null) return undefined
  const type: unknown = Object.values(schema)[0]?.type
  return typeof type === 'object' && type !== null ? (type as AnyCrdt) : undefined
}

function isEqual(one: Schema, other: Schema): boolean {
  const names = Reflect.ownKeys(one) as string[]
  const others = Reflect.ownKeys(other)
  return (
    names.length === others.length && names.every((name, i) => name === others[i] && hasSame(one[name], other[name]))
  )
}

/** Whether two objects have the same properties with the same values. */
export function hasSame(one: object | undefined, other: object | undefined): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  const keys = Object.keys(one)
  return (
    keys.length === Object.keys(other).length &&
    keys.every(key => Object.hasOwn(other, key) && Object.is(Reflect.get(one, key), Reflect.get(other, key)))
  )
}
