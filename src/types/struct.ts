/**
 * A record with a fixed set of named children, each of its own type.
 */

import { invariant, show } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { isWellFormed } from '../core/clock/replica-id'
import type { Reader } from '../core/codec/format'
import { type AnyCausalCrdt, type AnyCrdt, type Crdt, checkType, type Edit, type Scope, type Value } from './contract'
import { type ProductState, partScope, productParts } from './product'
import { fingerprintOf, shapeOf } from './shape'

/** What a struct remembers: its children's states, ascending by field name. */
export type StructState = ProductState

/** The named children of a struct. */
export interface Fields {
  readonly [name: string]: AnyCrdt
}

/** What a struct's view gives: a plain object. */
export type StructValue<F extends Fields> = { readonly [Name in keyof F]: Value<F[Name]> } & {}
/** The mutators of a struct: those of its children, by field. */
export type StructEdit<F extends Fields> = { readonly [Name in keyof F]: Edit<F[Name]> } & {}
/** A struct can live under a removable key when all its children can. */
export type StructKind<F extends Fields> = F extends { readonly [name: string]: AnyCausalCrdt } ? 'causal' : 'lattice'

/** The descriptor type of {@link struct}. */
export interface Struct<F extends Fields> extends Crdt<StructState, StructValue<F>, StructEdit<F>, StructKind<F>> {}

/**
 * A record of replicated children.
 *
 * Under concurrency: each field keeps the rule of its own type; one change may edit several fields and is seen as a whole.
 *
 * State: the children's states as an array, ascending by field name. The view is a frozen plain object with the fields in
 * that order; parts that did not change stay `===`. A field cannot be absent, and the set of fields is part of the wire identity.
 * Cost: O(fields) a change, plus the children's.
 *
 * @param fields descriptors by name. The struct is of kind `causal`, and may live in an `orMap`, if all of them are.
 * @throws InvariantError `argument` when a field name is ill-formed text or `__proto__`.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, pnCounter, replica, struct, view } from 'meldkit'
 *
 * const Shop = struct({ cart: addWinsSet<string>(), visits: pnCounter() })
 * const [shop] = change(Shop, replica(Shop, 'till-1'), (edit) => {
 *   edit.cart.add('milk')
 *   edit.visits.increment()
 * })
 * view(Shop, shop).visits // => 1
 * view(Shop, shop).cart.has('milk') // => true
 * ```
 *
 * @see Almeida, Shoker & Baquero (JPDC 2018), section 4: products of lattices.
 */
export function struct<const F extends Fields>(fields: F): Struct<F> {
  return { ...structParts(fields), tag: 'struct', version: 1 }
}

/** All of a record's descriptor but its identity: with its codec, that of {@link struct}. */
function structParts<const F extends Fields>(fields: F): Omit<Struct<F>, 'tag' | 'version'> {
  const names = Object.keys(fields).sort()
  for (const name of names) {
    invariant(
      isWellFormed(name) && name !== '__proto__',
      'argument',
      () => `A struct's field names must be well-formed and not "__proto__", got ${show(name)}.`,
    )
    checkType(name, fields[name] as AnyCrdt)
  }
  const children = names.map(name => fields[name] as AnyCrdt)
  const parts = productParts(children)
  return {
    ...parts,
    kind: (children.every(child => child.kind === 'causal') ? 'causal' : 'lattice') as StructKind<F>,
    children: names.map((name, i) => [name, children[i] as AnyCrdt]),
    view: memoByIdentity((state: StructState) => {
      const view: Record<string, unknown> = {}
      names.forEach((name, i) => {
        view[name] = (children[i] as AnyCrdt).view(state[i])
      })
      return Object.freeze(view) as StructValue<F>
    }),
    edit: editOf(names, (scope, i) =>
      (children[i] as AnyCrdt).edit(partScope(scope, parts.bottom, i)),
    ) as Struct<F>['edit'],
  }
}

const scopeOf: unique symbol = /* @__PURE__ */ Symbol('scope')

/** The maker of a struct's mutators: one prototype per descriptor, whose getters make a child's mutators when asked. */
function editOf(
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

// A record whose fields may become more in later programs: each field says on the wire which it is.
//
// It is a struct in all but its identity and its bytes. Left out: renaming a field, and giving one another type; a new field
// does both.

/**
 * Stands before the fields where one of them holds bytes among its values: a key as in `value-writer.ts`, of a field that no
 * program has. Earlier releases cannot read bytes; they take it for a field that only a newer program knows, and wait.
 */
const bytesField = '\0'
const bytesMark = [0x11, 0] as const

/** The descriptor type of {@link openStruct}. */
export interface OpenStruct<F extends Fields> extends Crdt<StructState, StructValue<F>, StructEdit<F>, StructKind<F>> {}

/**
 * A record of replicated children, to which later versions of a program may add fields.
 *
 * Under concurrency: each field keeps the rule of its own type; one change may edit several fields and is seen as a whole.
 *
 * State: the children's states as in a struct; written as `[[name, type, state], …]` ascending by name, without fields that
 * hold nothing, where the type is a number that stands for the {@link shapeOf} of the field. So programs with different
 * fields read each other as long as nobody writes a field that the other does not know, and equal content has equal bytes
 * in all of them. What holds an unknown field is refused as a whole with the code `upgrade`: a part of a change is not a change.
 * Cost: O(fields) a change, plus the children's; 4 bytes and the name for each field that holds something.
 *
 * @param fields descriptors by name. It is of kind `causal`, and may live in an `orMap`, if all of them are.
 * @throws InvariantError `argument` when a field name is ill-formed text or `__proto__`.
 * @throws DecodeError `upgrade` when bytes hold a field that is not in `fields`: a newer program wrote them.
 * @throws DecodeError `type` when they hold one of these fields with another type.
 *
 * @example
 * ```ts
 * import { change, decode, encode, lwwRegister, openStruct, pnCounter, replica, view } from 'meldkit'
 *
 * const Before = openStruct({ title: lwwRegister('') })
 * const After = openStruct({ title: lwwRegister(''), likes: pnCounter() })
 * const [old] = change(Before, replica(Before, 'old'), (note) => note.title.set('tea'))
 * view(After, decode(After, encode(Before, old))) // => { likes: 0, title: 'tea' }
 * const [fresh] = change(After, replica(After, 'new'), (note) => note.title.set('coffee'))
 * view(Before, decode(Before, encode(After, fresh))) // => { title: 'coffee' }
 * ```
 *
 * @see Almeida, Shoker & Baquero (JPDC 2018), section 4: products of lattices, here over names without end, all but a few bottom.
 */
export function openStruct<const F extends Fields>(fields: F): OpenStruct<F> {
  const parts = structParts(fields)
  const { bottom, children } = parts
  const known = children.map(([, child]) => identityOf(child))
  const place = new Map(children.map(([name], i) => [name, i]))

  return {
    ...parts,
    tag: 'openStruct',
    version: 1,
    isOpen: true,
    write(writer, state) {
      let previous: string | undefined
      let count = 0
      for (let i = 0; i < children.length; i++) if (state[i] !== bottom[i]) count++
      writer.beginList(count)
      const start = writer.offset?.() ?? 0
      for (let i = 0; i < children.length; i++) {
        if (state[i] === bottom[i]) continue
        const [name, child] = children[i] as (typeof children)[number]
        writer.beginTuple()
        writer.key(name, previous)
        writer.uint(known[i] as number)
        child.write(writer, state[i])
        writer.end()
        previous = name
      }
      writer.end()
      writer.markBytes?.(start, bytesMark)
    },
    read(reader) {
      const state = bottom.slice()
      const start = reader.offset?.() ?? 0
      let isMarked = false
      let previous: string | undefined
      reader.list(() =>
        reader.tuple(() => {
          let name = reader.key(previous) as string
          if (name === bytesField && previous === undefined) {
            isMarked = true
            name = reader.key(previous) as string
          }
          const i = place.get(name) ?? refuseUnknown(reader, name)
          const [, child] = children[i] as (typeof children)[number]
          refuseOther(reader, name, child, known[i] as number)
          reader.memory?.field(name)
          state[i] = child.read(reader)
          if (state[i] === child.bottom) reader.refuse('a field that holds something', name, 'non-canonical')
          previous = name
        }),
      )
      if ((reader.takeBytes?.(start) ?? false) !== isMarked)
        reader.refuse('a mark where values hold bytes, and only there', isMarked, 'non-canonical')
      return previous === undefined ? bottom : state
    },
  }
}

/** The number that stands for a child's type: 28 bits, which take 4 bytes. */
function identityOf(child: AnyCrdt): number {
  return fingerprintOf(child) >>> 4
}

function refuseUnknown(reader: Reader, name: unknown): never {
  if (typeof name !== 'string') return reader.refuse('the name of a field', name)
  return reader.refuse('fields that this program knows (a newer one wrote this: upgrade)', name, 'upgrade')
}

function refuseOther(reader: Reader, name: string, child: AnyCrdt, known: number): void {
  const came = reader.uint()
  if (came === known) return
  reader.refuse(`the field "${name}" to be of the type ${shapeOf(child)} (${known})`, came, 'type')
}
