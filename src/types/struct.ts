/**
 * A record with a fixed set of named children, each of its own type.
 */

import type { Reader } from '../codec/format'
import { invariant, show } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { composite } from './block'
import {
  admitCarried,
  type CarriedField,
  carriedIn,
  carryingParts,
  type ViewSource,
  withCarried,
  withSource,
  writeIfNamed,
} from './carried'
import {
  type AnyCausalCrdt,
  type AnyCrdt,
  type Crdt,
  checkType,
  type Edit,
  type FieldReader,
  type Schemas,
  type Scope,
  type Value,
} from './contract'
import { dateField, dateMark, namedMark } from './named-fields'
import { type ProductState, partScope, productParts } from './product'
import { fingerprintOf, isFieldName, shapeOf } from './shape'

/** The state of a `struct`: the states of its fields, sorted by name. */
export type StructState = ProductState

/** The fields of a `struct`: a type for each name. */
export interface Fields {
  readonly [name: string]: AnyCrdt
}

/** The value of a `struct`: a plain object with the value of each field. */
export type StructValue<F extends Fields> = { readonly [Name in keyof F]: Value<F[Name]> } & {}
/** The edit methods of a `struct`, by field. */
export type StructEdit<F extends Fields> = { readonly [Name in keyof F]: Edit<F[Name]> } & {}
/** The kind of a `struct`: `causal` if all its fields are causal, otherwise `lattice`. */
export type StructKind<F extends Fields> = F extends { readonly [name: string]: AnyCausalCrdt } ? 'causal' : 'lattice'

/** The type that {@link struct} returns. */
export interface Struct<F extends Fields> extends Crdt<StructState, StructValue<F>, StructEdit<F>, StructKind<F>> {}

/**
 * Creates a record with named fields. Each field merges by the rule of its own type.
 *
 * @throws InvariantError `argument` when a field name is `__proto__` or not a well-formed string.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister, pnCounter, struct } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ post: eventual(struct({ title: lwwRegister(''), likes: pnCounter() })) })
 * store.post.change(post => post.likes.increment())
 * store.post.value // => { likes: 1, title: '' }
 * ```
 *
 * @remarks
 * Its value is a frozen object, and unchanged fields keep their identity. It adds no bytes to its fields. An edit costs
 * O(fields), plus the edit of the field itself.
 *
 * Without a store, `decode` rejects bytes with different fields (a `DecodeError` with the code `type`), unless you use
 * `openStruct`.
 *
 * @see docs/types/maps.md#struct
 */
export function struct<const F extends Fields>(fields: F): Struct<F> {
  const parts = structParts(fields)
  const type: Struct<F> = {
    ...parts,
    tag: 'struct',
    version: 1,
    write(writer, state) {
      if (!writeIfNamed(type, writer, state)) parts.write(writer, state)
    },
    read: reader => reader.readRecord?.(type as never) ?? parts.read(reader),
  }
  return composite('struct', type)
}

/** Creates the members that `struct` and `openStruct` share. The codec is the positional one of {@link struct}. */
function structParts<const F extends Fields>(fields: F): Omit<Struct<F>, 'tag' | 'version'> {
  const names = Object.keys(fields).sort()
  for (const name of names) {
    invariant(
      isFieldName(name),
      'argument',
      () => `A struct's field names must be well-formed and not "__proto__", got ${show(name)}.`,
    )
    checkType(name, fields[name] as AnyCrdt)
  }
  const children = names.map(name => fields[name] as AnyCrdt)
  const parts = carryingParts(productParts(children))
  const { bottom } = parts
  const nothingCarried: ViewSource = { bottom, carried: carriedIn(parts, bottom) }
  return {
    ...parts,
    kind: (children.every(child => child.kind === 'causal') ? 'causal' : 'lattice') as StructKind<F>,
    children: names.map((name, i) => [name, children[i] as AnyCrdt]),
    seeding: children.find(child => child.seeding)?.seeding,
    view: cachedInState((state: StructState) => {
      const view: Record<string, unknown> = {}
      names.forEach((name, i) => {
        view[name] = (children[i] as AnyCrdt).view(state[i])
      })
      const source = state.length > names.length ? { bottom, carried: carriedIn(parts, state) } : nothingCarried
      return Object.freeze(withSource(view, source)) as StructValue<F>
    }),
    edit: editOf(names, (scope, i) =>
      (children[i] as AnyCrdt).edit(partScope(scope, parts.bottom, i)),
    ) as Struct<F>['edit'],
  }
}

const cachedView: unique symbol = /* @__PURE__ */ Symbol()

/**
 * Keeps the first view of a state in a hidden property. A `WeakMap` would keep each view, and all results of lazy
 * views on it, alive until a full garbage collection.
 */
function cachedInState<View>(make: (state: StructState) => View): (state: StructState) => View {
  const remembered = memoByIdentity(make)
  return state => {
    const cached = (state as { [cachedView]?: readonly unknown[] })[cachedView]
    if (cached?.[0] === make) return cached[1] as View
    if (cached || !Object.isExtensible(state)) return remembered(state)
    const view = make(state)
    // Unlike a literal, `slice` avoids pretenuring.
    Object.defineProperty(state, cachedView, { value: [make, view].slice() })
    return view
  }
}

/** The key under which the mutators of a record hold their scope. */
export const scopeOf: unique symbol = /* @__PURE__ */ Symbol('scope')

/** Creates a struct's `edit` function. Getters on a shared prototype create a field's mutators on access. */
export function editOf(
  names: readonly string[],
  child: (scope: Scope<StructState>, i: number) => unknown,
): (scope: Scope<StructState>) => object {
  const prototype: object = {}
  names.forEach((name, i) => {
    Object.defineProperty(prototype, name, {
      enumerable: true,
      get(this: { [scopeOf]: Scope<StructState> }) {
        return child(this[scopeOf], i)
      },
    })
  })
  return scope => {
    const edit = Object.create(prototype) as { [scopeOf]: Scope<StructState> }
    edit[scopeOf] = scope
    return edit
  }
}

/**
 * A reserved field name, and its encoding as a key. It precedes the fields if they contain a `Uint8Array`. Earlier
 * releases cannot read those: they see an unknown field, and wait for an upgrade.
 */
export const bytesField = '\0'
export const bytesMark = [0x11, 0] as const

/** The type that {@link openStruct} returns. */
export interface OpenStruct<F extends Fields> extends Crdt<StructState, StructValue<F>, StructEdit<F>, StructKind<F>> {}

// It is written as `[[name, type, state], …]`, sorted by name and without empty fields. `type` is a number that stands
// for the field's shape. So equal content has equal bytes in all versions of a program. A change costs O(fields) plus
// the children's cost. Source: Almeida, Shoker & Baquero (JPDC 2018), section 4: a product of lattices, here over
// unlimited names of which almost all are bottom.
/**
 * Creates a `struct` whose bytes include field names, so that `decode` still works after you add fields.
 *
 * Each non-empty field costs 4 bytes plus its name. A store does not need it: there, a plain `struct` can gain fields
 * too.
 *
 * @throws InvariantError `argument` when a field name is `__proto__` or not a well-formed string.
 * @throws DecodeError `upgrade` when the bytes contain an unknown field, and `type` when a known field has another
 * type.
 *
 * @example
 * ```ts
 * import { change, decode, encode, lwwRegister, openStruct, pnCounter, replica, view } from 'meldkit'
 *
 * const Before = openStruct({ title: lwwRegister('') })
 * const After = openStruct({ title: lwwRegister(''), likes: pnCounter() })
 * const [old] = change(Before, replica(Before, 'old'), note => note.title.set('tea'))
 * view(After, decode(After, encode(Before, old))) // => { likes: 0, title: 'tea' }
 * ```
 *
 * @see docs/schema-evolution.md
 */
export function openStruct<const F extends Fields>(fields: F): OpenStruct<F> {
  const parts = structParts(fields)
  const { bottom, children } = parts
  const known = children.map(([, child]) => identityOf(child))
  const type: OpenStruct<F> = {
    ...parts,
    tag: 'openStruct',
    version: 1,
    isOpen: true,
    write(writer, state) {
      if (writeIfNamed(type, writer, state)) return
      let previous: string | undefined
      let count = 0
      for (let i = 0; i < children.length; i++) if (state[i] !== bottom[i]) count++
      writer.beginList(count)
      const start = writer.offset?.() ?? 0
      for (let i = 0; i < children.length; i++) {
        if (state[i] === bottom[i]) continue
        // An array pattern would allocate an iterator for each change.
        const { 0: name, 1: child } = children[i] as (typeof children)[number]
        writer.beginTuple()
        writer.key(name, previous)
        writer.uint(known[i] as number)
        child.write(writer, state[i])
        writer.end()
        previous = name
      }
      writer.end()
      writer.markBytes?.(start, bytesMark, dateMark)
    },
    read: reader => reader.readRecord?.(type as never) ?? readOpen(type, reader),
  }
  return composite('struct', type)
}

const slotsOf = /* @__PURE__ */ memoByIdentity(({ children }: AnyCrdt) => {
  return new Map(children.map(([name, type], at) => [name, { at, type, identity: identityOf(type) }]))
})

/** Returns the position and type of a declared field. */
export function declaredField(
  record: AnyCrdt,
  name: string,
): { readonly at: number; readonly type: AnyCrdt } | undefined {
  return slotsOf(record).get(name)
}

/** Reads what an `openStruct` wrote, as a state of any record. */
export function readOpen(record: AnyCrdt, reader: Reader): StructState {
  const slots = slotsOf(record)
  const schemas = reader.schemas as Schemas | undefined
  const state = (record.bottom as StructState).slice()
  const carried: CarriedField[] = []
  const start = reader.offset?.() ?? 0
  let named: StructState | undefined
  let mark: boolean | string = false
  let previous: string | undefined
  const readField = (): void => {
    let name = reader.key(previous)
    if ((name === bytesField || name === dateField) && previous === undefined) {
      mark = name === bytesField || name
      name = reader.key(previous)
    }
    if (name === namedMark && previous === undefined && schemas !== undefined) {
      named = schemas().readNamed(record, reader, mark === dateField) as StructState
      // The encoding of `named-fields.ts` never has the `bytesField` marker, so the check below rejects one.
      mark = mark === true
      return
    }
    if (typeof name !== 'string') reader.refuse('the name of a field', name)
    const own = slots.get(name)
    if (own === undefined && (schemas === undefined || !isFieldName(name))) refuseUnknown(reader, name)
    const identity = reader.uint()
    const other =
      identity === own?.identity
        ? undefined
        : (schemas?.().fieldReader(own?.type, identity) ?? refuseOther(reader, name, own?.type, identity))
    const { type } = (other ?? own) as Pick<FieldReader, 'type'>
    reader.memory?.field(name)
    if (own === undefined) admitCarried(reader, name)
    const part: unknown = (other ?? type).read(reader)
    if (part === type.bottom) reader.refuse('a non-empty field', name, 'non-canonical')
    if (own === undefined) carried.push((schemas as Schemas)().carry({ name, type }, part) as CarriedField)
    else state[own.at] = part
    previous = name
  }
  const { length } = reader.list(() => reader.tuple(readField))
  if (named !== undefined && length > 1) reader.refuse('nothing after the named form', length)
  if ((reader.takeBytes?.(start, dateField) ?? false) !== mark)
    reader.refuse('a marker only if values contain bytes or dates', mark, 'non-canonical')
  return named ?? withCarried(record, state, carried)
}

/** Identifies a child's type with 28 bits, which fit in a varint of 4 bytes. */
export function identityOf(child: AnyCrdt): number {
  return fingerprintOf(child) >>> 4
}

/** Throws for a field whose type this program cannot rebuild. */
export function refuseUnknown(reader: Reader, name: string): never {
  return reader.refuse('fields that this program knows (a newer one wrote this: upgrade)', name, 'upgrade')
}

function refuseOther(reader: Reader, name: string, child: AnyCrdt | undefined, identity: number): never {
  if (child === undefined) refuseUnknown(reader, name)
  return reader.refuse(
    `the field "${name}" to be of the type ${shapeOf(child)} (${identityOf(child)})`,
    identity,
    'type',
  )
}
