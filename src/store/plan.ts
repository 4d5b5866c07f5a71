/**
 * What a schema means to the shell: one type a class of data, the registers of strong data, and where each datum is found.
 */
import { invariant, show } from '../base/error'
import type { AnyCrdt } from '../crdt/contract'
import { type Fields, type OpenStruct, openStruct } from '../crdt/struct'
import type { DataClass } from '../node/node-message'
import type { Unreachable } from '../policy/guarantee'
import { guarantees } from '../policy/guarantees'
import type { Quorum } from '../policy/quorum'
import { quorumProblem } from '../policy/quorum-level'
import { classOf, type Guaranteed, type Schema } from '../policy/schema'
import type { Weak, WeakType } from '../policy/weak'
import { showUncalled } from './check-function'
import { sharedPlans } from './shared-plans'

/** Where a datum of a class is: the field `at` of it. Sessions and bounded data are in a class, too. */
export interface LocalPlace {
  readonly name: string
  readonly of: DataClass
  readonly at: number
  readonly type: AnyCrdt
  /** What was declared. */
  readonly datum: Guaranteed
}

/** Where a strong datum is: under its name in the register `key`. */
export interface StrongPlace {
  readonly name: string
  readonly key: string
  readonly type: AnyCrdt
  readonly otherwise: Unreachable
}

/** Where a quorum datum is: under its name. */
export interface QuorumPlace {
  readonly name: string
  readonly datum: Quorum<AnyCrdt>
}

/** A weak datum: the one `at` of all. */
export interface WeakPlace extends Weak<WeakType> {
  readonly name: string
  readonly at: number
}

/** A schema taken apart. */
export interface Plan {
  readonly eventual: OpenStruct<Fields>
  readonly causal: OpenStruct<Fields>
  readonly local: readonly LocalPlace[]
  readonly strong: readonly StrongPlace[]
  readonly weak: readonly WeakPlace[]
  readonly quorum: readonly QuorumPlace[]
  /** The keys of the registers of strong data. */
  readonly keys: readonly string[]
}

/** The verbs of a store, and the name that would make a promise of it. */
const taken = [
  ...['value', 'subscribe', 'transaction', 'update', 'receipt', 'status', 'subscribeStatus', 'synced', 'members'],
  ...['export', 'import', 'offer', 'backup', 'close', 'then'],
]

/**
 * Takes a schema apart. Equal schemas have one plan, so that a server with a store for each document has it once.
 *
 * @throws InvariantError `argument` when it is no schema.
 */
export const planOf: (schema: Schema) => Plan = /* @__PURE__ */ sharedPlans(newPlan)

function newPlan(schema: Schema): Plan {
  const isOneField = isType(schema) || typeof schema?.guarantee === 'string'
  invariant(typeof schema === 'object' && schema !== null && !isOneField, 'argument', () => {
    return `Schema: expected fields by name, such as { notes: eventual(text()) }, got ${show(schema)}.`
  })
  const names = Object.keys(schema)
  for (const name of names) {
    checkName(schema, name)
    checkPair(schema, name)
  }
  const structOf = (of: DataClass) => openStruct(fieldsOf(schema, of))
  const classes = { eventual: structOf('eventual'), causal: structOf('causal') }
  const local = (['eventual', 'causal'] as const).flatMap(of =>
    classes[of].children.map(
      ([name, type], at): LocalPlace => ({ name, of, at, type, datum: schema[name] as Guaranteed }),
    ),
  )
  const strong = names.flatMap((name): StrongPlace[] => {
    const datum = schema[name] as Schema[string]
    if (datum.guarantee !== 'strong') return []
    return [{ name, key: datum.group ?? name, type: datum.type, otherwise: datum.otherwise }]
  })
  for (const { key, name } of strong) {
    invariant(key === name || !(key in schema), 'argument', () => {
      return `Schema: the group ${show(key)} of ${show(name)} has the name of a datum. Give it another name.`
    })
  }
  const weak = names
    .map(name => ({ name, datum: schema[name] as Guaranteed }))
    .flatMap(({ name, datum }) => (datum.guarantee === 'weak' ? [{ ...datum, name }] : []))
    .map((datum, at): WeakPlace => ({ ...datum, at }))
  for (const { key, name, otherwise } of strong) {
    invariant(
      strong.every(each => each.key !== key || each.otherwise === otherwise),
      'argument',
      () => {
        return `Schema: data of one group wait for each other, so all of ${show(key)} must say the same "otherwise", got ${show(otherwise)} for ${show(name)} and another.`
      },
    )
  }
  const quorum = names.flatMap((name): QuorumPlace[] => {
    const datum = schema[name] as Schema[string]
    return datum.guarantee === 'quorum' ? [{ name, datum }] : []
  })
  return { ...classes, local, strong, weak, quorum, keys: [...new Set(strong.map(({ key }) => key))].sort() }
}

/** The fields of each register of strong data. */
export function groupsOf({ keys, strong }: Plan): { readonly [key: string]: readonly string[] } {
  const namesOf = (key: string) => strong.filter(place => place.key === key).map(({ name }) => name)
  return Object.fromEntries(keys.map(key => [key, namesOf(key)]))
}

/** Refuses quorum data whose reads would miss writes among these members. */
export function checkMembers({ quorum }: Plan, members: readonly string[]): void {
  if (members.length === 0) return
  for (const { name, datum } of quorum) {
    const problem = quorumProblem(datum, members)
    invariant(problem === undefined, 'argument', () => `Schema: ${show(name)} is no quorum datum here. ${problem}`)
  }
}

/** Refuses pairs of a guarantee and a type in which what one store writes would be lost to others in silence. */
function checkPair(schema: Schema, name: string): void {
  const { guarantee, type } = schema[name] as Guaranteed
  invariant(guarantee !== 'strong' || !holds(type, 'presence'), 'argument', () => {
    return `Schema: strong data have one writer, so all stores would share one slot of the presence() in ${show(name)}. Use weak(presence()), or strong(lwwMap()) with a key for each.`
  })
  invariant(guarantee !== 'quorum' || !holds(type, 'boundedCounter'), 'argument', () => {
    return `Schema: quorum data have other writers all the time, so nobody keeps the rights of the boundedCounter() in ${show(name)}. Use strong(register(0)).`
  })
}

function holds({ tag, children }: AnyCrdt, wanted: string): boolean {
  return tag === wanted || children.some(([, child]) => holds(child, wanted))
}

function fieldsOf(schema: Schema, of: DataClass): Fields {
  const entries = Object.entries(schema).filter(([, datum]) => classOf(datum) === of)
  return Object.fromEntries(entries.map(([name, { type }]) => [name, type]))
}

function checkName(schema: Schema, name: string): void {
  invariant(!taken.includes(name), 'argument', () => {
    return `Schema: ${show(name)} is a verb of the store. Rename the field.`
  })
  invariant(name !== '' && name !== '__proto__', 'argument', () => {
    return `Schema: a field needs a name that is not empty and not "__proto__", got ${show(name)}.`
  })
  const field: Guaranteed | undefined = schema[name]
  invariant(Object.hasOwn(guarantees, field?.guarantee ?? ''), 'argument', () => {
    return `Schema: ${show(name)} ${mistakeOf(field)}`
  })
  invariant(!Object.hasOwn(guarantees, (field?.type as unknown as Guaranteed)?.guarantee ?? ''), 'argument', () => {
    return `Schema: ${show(name)} has two guarantees, one in the other. Keep one: ${field?.guarantee}(text()).`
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
    if (Object.hasOwn(guarantees, field.name)) return `has no data type. Add one: ${field.name}(register(0)).`
    return `is a function. Call it and wrap it: eventual(${field.name || 'text'}()).`
  }
  if (['string', 'number', 'boolean'].includes(typeof field))
    return `is the value ${show(field)}. Make it a register: eventual(lwwRegister(${show(field)})).`
  return `must be a guarantee and a data type, such as eventual(text()), got ${show(field)}.`
}

function isType(value: unknown): value is AnyCrdt {
  return typeof (value as AnyCrdt | undefined)?.view === 'function'
}
