/**
 * A *lens* shows a stored type with another view and other mutators (`lens.ts`). Those in this file compute values:
 * derived defaults, `mapped` for registers, and `retyped` between any two types.
 */

import { emptyContext } from '../../clocks/causal-context'
import { replicaId } from '../../clocks/replica-id'
import { isBytes } from '../../codec/byte-values'
import { checkValue } from '../../codec/check-value'
import { forReaders } from '../../codec/read-only'
import { frozenMap, isDate, isPlainObject, valuesEqual } from '../../codec/value'
import { InvariantError, messageOf, show } from '../../core/base/error'
import { compactObject } from '../../core/base/objects'
import { type AnyCrdt, emitClear, type Scope, shownType } from '../../types/contract'
import type { Contribution } from '../../types/explanation'
import { facetsOf } from '../../types/facets'
import { refuse, storedValue } from '../../types/plain'
import { layoutOf, outlineOf } from '../../types/shape'
import { memoIfObject } from '../../views/view'
import { copyInstead, impossible, lensType, orElse, type Slot, storedType, type TypedState, withSurface } from './lens'
import type { Conversion } from './steps'

/**
 * Gives a field the default that `initial` derives from older fields. It is computed on reading and never written, so
 * two replicas cannot both add it.
 */
export function derivedSlot(
  type: AnyCrdt,
  sources: readonly Slot[],
  initial: (values: never) => unknown,
): Pick<Slot, 'type' | 'sources' | 'typeWith'> {
  const isCounter = type.tag === 'pnCounter' || type.tag === 'gCounter'
  if (type.lens !== undefined || !(isCounter || type.tag === 'lwwRegister'))
    impossible(
      `only lwwRegister, pnCounter and gCounter can have a derived default, got ${type.tag}. ` +
        'Use one of them, or convert the old field with retyped(…).',
    )
  const withDefault = isCounter ? counterFrom(type) : registerFrom(type)
  const plain = withDefault(type.view(type.bottom))
  const typeWith = memoByStates(parts => {
    const values = Object.fromEntries(parts.map(([type, state], i) => [sources[i]?.label, type.view(state)]))
    return orElse(() => withDefault(forReaders(checkValue(initial(values as never)))), plain)
  })
  return { type: plain, sources, typeWith }
}

/** A counter shows its default plus all counts. */
function counterFrom(stored: AnyCrdt): (start: unknown) => AnyCrdt {
  return given => {
    const start = Number.isFinite(given) ? Math.round(given as number) : refuse('a number', given)
    return lensType(
      { stored, shape: stored },
      {
        view: state => start + stored.view(state),
        edit: stored.edit,
        facetsFrom: facetsOf => ({
          ...facetsOf(stored),
          reconcile: (scope, next, keyOf) =>
            facetsOf(stored).reconcile(scope, typeof next === 'number' ? next - start : next, keyOf),
        }),
      },
    )
  }
}

/** A register shows its default until it is written. */
function registerFrom(type: AnyCrdt): (initial: unknown) => AnyCrdt {
  const surface = (initial: unknown): Parameters<typeof lensType>[1] => {
    const view = (state: unknown): unknown => (type.alive(state) ? type.view(state) : initial)
    return {
      view,
      edit: type.edit,
      facetsFrom: facetsOf => ({
        ...facetsOf(type),
        reconcile(scope, next, keyOf) {
          const now = view(scope.peek())
          const wanted = storedValue(keyOf, next, now)
          if (next === undefined && initial === undefined) emitClear(scope, type)
          else if (!valuesEqual(now, wanted)) type.edit(scope).set(wanted)
        },
      }),
    }
  }
  // A node replays changes by value, so "never written" must differ from a write of the register's own initial value.
  const stored = withSurface(type, surface(undefined))
  return initial => lensType({ stored, shape: type }, surface(initial))
}

interface Memo {
  readonly next: (key: unknown) => Memo
  made?: AnyCrdt
}

/** Keeps a default the same reference until one of its sources changes. */
function memoByStates(make: (parts: readonly TypedState[]) => AnyCrdt): typeof make {
  const newMemo = (): Memo => ({ next: memoIfObject(newMemo) })
  const root = newMemo()
  return parts => {
    const memo = parts.reduce((memo, [type, state]) => memo.next(type).next(state), root)
    memo.made ??= make(parts)
    return memo.made
  }
}

/** Edits a scope until it shows a plain value. */
function assign(type: AnyCrdt, scope: Scope<unknown>, value: unknown): void {
  facetsOf(type).reconcile(scope, value, () => undefined)
}

/** Returns the scope of an empty scratch value. Its mutators work as usual, but nothing is stored or sent. */
function scratchScope(type: AnyCrdt): Scope<unknown> {
  const writer = replicaId('scratch')
  let state: unknown = type.bottom
  let seen = emptyContext()
  let last = 0
  return {
    writer,
    stamp: 1,
    read: () => state,
    peek: () => state,
    take(count = 1) {
      last += count
      return last - count + 1
    },
    emit(delta, next) {
      state = next ?? type.join(state, delta, seen, emptyContext(), null)
      if (last > 0) seen = { ids: [writer], values: [[1, last]] }
    },
    owner: () => null,
    needsDelta: () => true,
  }
}

type AnyConversion = Conversion<unknown, unknown>

/** Returns a register or presence whose values are converted. */
export function mappedType(old: AnyCrdt, conversion: AnyConversion): AnyCrdt {
  const shape = shownType(old)
  const to = (value: unknown): unknown => forReaders(checkValue(conversion.to(value)))
  const back = (value: unknown): unknown => conversion.back(checkValue(value))
  const inner = old.lens?.values
  const values = {
    to(stored: unknown): unknown {
      const value = inner === undefined ? stored : inner.to(stored)
      return value === undefined ? value : orElse(() => to(value), undefined)
    },
    back: (value: unknown): unknown => (inner === undefined ? back(value) : inner.back(back(value))),
  }
  const isPresence = shape.tag === 'presence'
  const initial = isPresence ? undefined : orElse(() => to(old.view(old.bottom)), undefined)
  const view = memoIfObject(state =>
    isPresence ? mapSlots(old.view(state), to) : orElse(() => to(old.view(state)), initial),
  )
  const edit = (scope: Scope<unknown>) => ({
    ...(isPresence && old.edit(scope)),
    set(value: unknown) {
      if (!isPresence) convertStored(old.view(scope.read()), to)
      old.edit(scope).set(back(value))
    },
  })
  // Under a retyped field, the stored writes are not values of this register.
  const explain = (write: Contribution): Contribution =>
    shape.tag === old.tag ? orElse(() => ({ ...write, value: to(write.value) }), write) : write
  return lensType(
    { stored: storedType(old), shape, values },
    {
      view,
      edit,
      facetsFrom: facetsOf => ({
        inverse: facetsOf(old).inverse,
        reconcile: (scope, next, keyOf) => {
          if (isPresence) facetsOf({ ...shape, view, edit }).reconcile(scope, next, keyOf)
          else if (!valuesEqual(view(scope.read()), next)) edit(scope).set(next)
        },
        why(state) {
          const { winners, losers } = facetsOf(old).why(state)
          return { winners: winners.map(explain), losers: losers.map(explain) }
        },
      }),
    },
  )
}

function mapSlots(slots: ReadonlyMap<string, unknown>, to: AnyConversion['to']): ReadonlyMap<string, unknown> {
  return frozenMap(
    [...slots].flatMap(([writer, value]) => orElse<[string, unknown][]>(() => [[writer, to(value)]], [])),
  )
}

/** Rejects a `mapped` step that cannot work. */
export function checkMapped(old: AnyCrdt, conversion: AnyConversion): void {
  const { tag } = shownType(old)
  if (!['register', 'lwwRegister', 'presence'].includes(tag))
    impossible(`mapped converts registers and presence, got ${tag}. Use retyped(name, ${tag}(), { to, back }).`)
  checkConversion(conversion)
  if (tag !== 'presence') checkInitial(old, value => checkValue(conversion.back(checkValue(conversion.to(value)))))
}

/**
 * Returns `old` with the view and mutators of `shape`. Each mutator runs on a copy, whose value is then written to
 * `old`.
 */
export function retypedType(old: AnyCrdt, shape: AnyCrdt, conversion: AnyConversion | undefined): AnyCrdt {
  const to = (value: unknown): unknown => shownAs(shape, value, conversion)
  const initial = orElse(() => to(old.view(old.bottom)), shape.view(shape.bottom))
  /** Returns a copy of the scope's value, and a function that keeps the two equal around some work on the copy. */
  function mirror(scope: Scope<unknown>): readonly [Scope<unknown>, Around] {
    const copy = scratchScope(shape)
    let known: unknown
    const around: Around = work => {
      const before: unknown = old.view(scope.read())
      if (scope.read() !== known)
        convertStored(before, value => assign(shape, copy, conversion ? conversion.to(value) : value))
      // If anything throws, the copy is loaded again.
      known = undefined
      const start = copy.read()
      const result = work()
      if (copy.read() === start) known = scope.read()
      else assign(old, scope, storedAs(shape.view(copy.read()), before, conversion))
      return result
    }
    return [copy, around]
  }
  return lensType(
    { stored: storedType(old), shape: shownType(shape) },
    {
      view: memoIfObject(state => orElse(() => to(old.view(state)), initial)),
      edit(scope) {
        const [copy, around] = mirror(scope)
        return intercepted(shape.edit(copy), around)
      },
      facetsFrom: facetsOf => ({
        inverse: facetsOf(old).inverse,
        why: facetsOf(old).why,
        reconcile(scope, next, keyOf) {
          const [copy, around] = mirror(scope)
          around(() => facetsOf(shape).reconcile(copy, next, keyOf))
        },
      }),
    },
  )
}

/** Rejects a `retyped` step that cannot work. */
export function checkRetyped(old: AnyCrdt, shape: AnyCrdt, conversion: AnyConversion | undefined): void {
  const before = tagsIn(old)
  const after = tagsIn(shape)
  const bound = [...before, ...after].find(tag => ['boundedCounter', 'presence', 'tree'].includes(tag))
  if (bound !== undefined) impossible(`a ${bound} cannot be rebuilt from a plain value. ${copyInstead}`)
  const growing = before.find(tag => /^(gCounter|growOnlySet|m(ax|in)Register)$/.test(tag) && !after.includes(tag))
  if (growing !== undefined)
    impossible(
      `a ${growing} only changes in one direction, so it cannot store the edits of ${shape.tag}. ${copyInstead}`,
    )
  if (conversion !== undefined) checkConversion(conversion)
  else if (layoutOf(shape)[1] !== undefined && outlineOf(shape) === outlineOf(old))
    impossible('both types contain structs. Change their fields with inside(name, { … }).')
  checkInitial(old, value =>
    assign(old, scratchScope(old), storedAs(shownAs(shape, value, conversion), value, conversion)),
  )
}

function tagsIn({ tag, children }: AnyCrdt): readonly string[] {
  return [tag, ...children.flatMap(([, child]) => tagsIn(child))]
}

function shownAs(shape: AnyCrdt, value: unknown, conversion: AnyConversion | undefined): unknown {
  const copy = scratchScope(shape)
  assign(shape, copy, conversion ? conversion.to(value) : value)
  return shape.view(copy.read())
}

function storedAs(value: unknown, before: unknown, conversion: AnyConversion | undefined): unknown {
  return conversion ? conversion.back(value) : plainValue(value, before)
}

/**
 * Turns maps into objects and sets into arrays. Elements keep the positions that they had `before`, so a list gets few
 * edits.
 */
function plainValue(value: unknown, before: unknown): unknown {
  if (typeof value !== 'object' || value === null || isBytes(value) || isDate(value)) return value
  const part = (item: unknown, key: string | number): unknown =>
    plainValue(item, isMap(before) ? before.get(key) : Object(before)[key])
  if (Array.isArray(value)) return value.map(part)
  if (isMap(value) || isPlainObject(value)) {
    const entries = isMap(value) ? [...value] : Object.entries(value)
    return compactObject(
      entries.map(([key]) => String(key)),
      entries.map(([key, item]) => part(item, key)),
    )
  }
  const elements = new Set(value as Iterable<unknown>)
  const kept = Array.isArray(before) ? before.filter(element => elements.has(element)) : []
  for (const element of kept) elements.delete(element)
  return [...kept, ...elements]
}

function isMap(value: unknown): value is ReadonlyMap<string | number, unknown> {
  return typeof Object(value).get === 'function'
}

type Around = (work: () => unknown) => unknown

/**
 * Runs every use of some mutators, and of those that they return, inside `around`. Values are frozen, and mutators are
 * not.
 */
function intercepted(edit: unknown, around: Around): unknown {
  if (Object.isFrozen(edit) || isBytes(edit)) return edit
  return new Proxy(edit as object, {
    get(target, name) {
      const found = around(() => Reflect.get(target, name))
      if (typeof found !== 'function') return intercepted(found, around)
      return (...args: unknown[]) =>
        intercepted(
          around(() => found.apply(target, args)),
          around,
        )
    },
  })
}

/** Throws if a stored value cannot be converted, so that an edit of its fallback does not overwrite it. */
function convertStored(value: unknown, convert: (value: unknown) => unknown): void {
  try {
    convert(value)
  } catch (error) {
    throw new InvariantError(
      'value',
      `The migration cannot convert the stored value ${show(value)} (${messageOf(error)}). Handle it in "to".`,
    )
  }
}

function checkConversion(conversion: AnyConversion): void {
  for (const name of ['to', 'back'] as const)
    if (typeof conversion?.[name] !== 'function')
      impossible(`the function "${name}" is missing. Pass { to, back }: values stay stored in their old form.`)
}

function checkInitial(old: AnyCrdt, roundTrip: (value: unknown) => unknown): void {
  const value: unknown = old.view(old.bottom)
  try {
    roundTrip(value)
  } catch (error) {
    impossible(
      `cannot convert the initial value ${show(value)} (${messageOf(error)}). Pass { to, back } that handle it.`,
    )
  }
}
