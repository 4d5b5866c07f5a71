/** The handle of a weak field. */

import { traced } from '../../codec/caller-stack'
import { checkValue } from '../../codec/check-value'
import { forReaders } from '../../codec/read-only'
import { frozenMap, type Json, valuesEqual } from '../../codec/value'
import { InvariantError, invariant, named } from '../../core/base/error'
import { once } from '../../core/base/memo'
import { weakerReads } from '../../development/weaker-reads'
import { checkFunction, type Runtime, refusePromise, type StoreContext } from '../../runtime/context'
import type { Field } from '../../runtime/plan'
import type { Subscribe } from '../../runtime/watchers'
import type { Weak, WeakType } from '../../schema/fields/weak'
import type { Value } from '../../types/contract'
import type { Presence } from '../../types/presence'
import { contentBytes, contentBytesMax, type WeakRequest } from './codec'
import { weakPart } from './part'
import { type FieldState, fieldAt, latestOf, ownSlot, type ShownSlot, shownOf, type WithWeak } from './state'

/** The value of a weak field: for `presence` a map by replica name, for a register its value. */
export type WeakValue<T extends WeakType> = T extends Presence<infer V> ? ReadonlyMap<string, V> : Value<T>

/** The editing methods of a weak field. Each store holds one value in the field. */
export interface WeakEdit<V> {
  /**
   * Sets this store's value, of at most 4,096 bytes. It is sent even if it is unchanged.
   *
   * @example
   * ```ts
   * import { presence, weak } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ activity: weak(presence<string>()) }, { replica: 'ann' })
   * store.activity.change(me => me.set('typing'))
   * store.activity.value.get('ann') // => 'typing'
   * ```
   */
  set(value: V): void
  /**
   * Removes this store's value.
   *
   * @example
   * ```ts
   * import { presence, weak } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ activity: weak(presence<string>()) }, { replica: 'ann' })
   * store.activity.change(me => me.set('typing'))
   * store.activity.change(me => me.leave())
   * store.activity.value.size // => 0
   * ```
   */
  leave(): void
}

/** The result of a weak change. It was applied locally, and delivery is never confirmed. */
export interface Applied {
  readonly level: 'applied'
}

/**
 * The handle of a weak field.
 *
 * @see docs/guarantees/weak.md
 */
export interface WeakHandle<T extends WeakType> {
  /** The current value. It keeps the same reference until it changes. */
  readonly value: WeakValue<T>
  /**
   * Sets or removes this store's value, and sends it to the connected peers. If `recipe` throws, nothing changes.
   *
   * @example
   * ```ts
   * import { presence, weak } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ cursors: weak(presence<{ x: number }>()) }, { replica: 'ann' })
   * store.cursors.change(cursor => cursor.set({ x: 3 }))
   * store.cursors.value.get('ann') // => { x: 3 }
   * ```
   */
  readonly change: (recipe: (edit: WeakEdit<Said<T>>) => unknown) => Applied
  /**
   * Calls `listener` when the value changes, including when an entry expires. Returns an unsubscribe function.
   *
   * @example
   * ```ts
   * import { presence, weak } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ online: weak(presence<string>()) })
   * const unsubscribe = store.online.subscribe(users => console.log(`${users.size} online`))
   * unsubscribe()
   * ```
   */
  readonly subscribe: Subscribe<WeakValue<T>>
}

/** The value that one store sets in a weak field. */
export type Said<T extends WeakType> = T extends Presence<infer V> ? V : Value<T>

const applied: Applied = /* @__PURE__ */ Object.freeze({ level: 'applied' })

type WeakField = Field<Weak<WeakType>>

export const runtime: Runtime<Weak<WeakType>> = {
  part: (fields, { changeFilter }) =>
    weakPart(
      fields.map(({ name, datum: state }) => ({ ...state, name })),
      changeFilter,
    ),
  handle: weakHandle,
}

function weakHandle<T extends WeakType>(context: StoreContext, field: WeakField): WeakHandle<T> {
  const read = reader(context, field) as () => WeakHandle<T>['value']
  const watched = context.watchers.watch(read)
  // Removes the value when the write permission is lost. Otherwise peers would show it until it expires, and this store
  // would keep resending it.
  const withdrawIfDenied = once(() =>
    context.watchers
      .watch(() => context.rights.problemOf(field.label))
      .subscribe(problem => {
        if (problem !== undefined && !context.isClosed) publish(undefined)
      }),
  )
  const publish = (content: Json | undefined): void =>
    context.take<WeakRequest>({ kind: 'say', datum: field.name, content })
  return {
    get value() {
      weakerReads.read?.(field.label, 'weak')
      return read()
    },
    change: traced(recipe => {
      context.assertOpen()
      context.rights.check([field.label])
      checkFunction(`${field.label}.change`, recipe)
      const last = named(
        () => field.label,
        () => lastEditOf(recipe as (edit: WeakEdit<Json>) => unknown, field.type.lens?.values?.back),
      )
      if (last?.content !== undefined) preview(context, field, last.content)
      if (last !== undefined) publish(last.content)
      withdrawIfDenied()
      context.watchers.notifySync()
      return applied
    }),
    subscribe: watched.subscribe,
  }
}

/** Throws if a content rule forbids the new value. */
function preview(context: StoreContext, { label, at, type }: WeakField, content: Json): void {
  const shown = (value: Json | undefined): unknown =>
    value === undefined || type.lens?.values === undefined ? value : type.lens.values.to(value)
  const own = () => ownSlot(context.state<WithWeak>(), at)?.content
  context.preview?.check(
    label,
    () => shown(own()),
    () => shown(content),
  )
}

/** Runs a recipe, and returns its last edit, or undefined if it made none. */
function lastEditOf(
  recipe: (edit: WeakEdit<Said<WeakType>>) => unknown,
  back = (value: unknown) => value,
): { readonly content: Json | undefined } | undefined {
  let last: { readonly content: Json | undefined } | undefined
  let isOver = false
  const publish = (content: Json | undefined): void => {
    if (isOver)
      throw new InvariantError('edit-outside-change', 'Cannot edit after the recipe has returned. Call change() again.')
    last = { content }
  }
  const edit: WeakEdit<Json> = { set: value => publish(checked(back(value) as Json)), leave: () => publish(undefined) }
  try {
    refusePromise(
      recipe(edit as WeakEdit<never>),
      'The recipe of a change must be synchronous, but it returned a promise. Await first, then change.',
    )
  } finally {
    isOver = true
  }
  return last
}

function checked(value: Json): Json {
  const content = checkValue(value)
  const size = contentBytes(content)
  invariant(
    size <= contentBytesMax,
    'value',
    () =>
      `A weak value can have at most ${contentBytesMax} bytes, got ${size}. ` +
      'Use an eventual field for large values.',
  )
  return content
}

/** Returns a function that reads the value. The result keeps its identity until the value changes. */
function reader(context: StoreContext, { at, type }: WeakField): () => unknown {
  const isPresence = type.tag === 'presence'
  const migration = type.lens?.values
  const initial = isPresence ? undefined : type.view(type.bottom as never)
  let known: FieldState['slots'] | undefined
  let untilMs = 0
  let slots: readonly ShownSlot[] = []
  let map = mapOf(slots)
  return () => {
    const state = fieldAt(context.state<WithWeak>(), at)
    const nowMs = context.clock.monotonicMs()
    if (state.slots !== known || nowMs >= untilMs) {
      const next = shownOf(state, nowMs)
      const before = slots
      slots = migration ? converted(next.slots, before, migration.to) : next.slots
      if (isPresence && !isSame(slots, before)) map = mapOf(slots)
      known = state.slots
      untilMs = next.untilMs
    }
    return isPresence ? map : forReaders(latestOf(slots, initial))
  }
}

function isSame(a: readonly ShownSlot[], b: readonly ShownSlot[]): boolean {
  return (
    a.length === b.length && a.every(({ writer, content }, i) => writer === b[i]?.writer && content === b[i]?.content)
  )
}

/**
 * Applies a migration. Values that stay equal keep their reference, and those that cannot be converted are left out.
 */
function converted(
  slots: readonly ShownSlot[],
  before: readonly ShownSlot[],
  to: (value: Json) => unknown,
): readonly ShownSlot[] {
  const known = new Map(before.map(({ writer, content }) => [writer, content]))
  return slots.flatMap(slot => {
    const content = to(slot.content)
    const old = known.get(slot.writer)
    return content === undefined ? [] : [{ ...slot, content: (valuesEqual(old, content) ? old : content) as Json }]
  })
}

function mapOf(slots: readonly ShownSlot[]): ReadonlyMap<string, Json> {
  return frozenMap(slots.map(({ writer, content }) => [writer, forReaders(content)]))
}
