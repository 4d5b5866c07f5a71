/**
 * The handle of a weak datum: what it shows now, and what this store says under it.
 */
import { InvariantError, invariant, named } from '../base/error'
import { frozenMap } from '../codec/frozen-map'
import { checkValue, type Json } from '../codec/value'
import { weakerReads } from '../development/weaker-reads'
import { contentBytes, contentBytesMax } from '../node/weak-codec'
import type { WeakDatum } from '../node/weak-state'
import { latestOf, type Shown, type ShownSlot, shownOf } from '../node/weak-view'
import type { WeakType } from '../policy/weak'
import { checkFunction } from './check-function'
import type { Core } from './core'
import type { Applied, Said, WeakEdit, WeakHandle } from './handles'
import type { WeakPlace } from './plan'
import { refusePromise } from './promises'

const applied: Applied = /* @__PURE__ */ Object.freeze({ level: 'applied' })

/** The handle of a weak datum. */
export function weakHandle<T extends WeakType>(core: Core, place: WeakPlace): WeakHandle<T> {
  const read = reader(core, place) as () => WeakHandle<T>['value']
  const watched = core.watchers.watch(read)
  return {
    get value() {
      weakerReads.read?.(place.name, 'weak')
      return read()
    },
    change(recipe) {
      core.assertOpen()
      core.rights.check([place.name])
      checkFunction(`${place.name}.change`, recipe)
      const last = named(
        () => place.name,
        () => saidBy(recipe as (edit: WeakEdit<Json>) => unknown),
      )
      if (last !== undefined) core.take({ kind: 'say', datum: place.name, content: last.content })
      core.watchers.tellSync()
      return applied
    },
    subscribe: watched.subscribe,
  }
}

/** What a recipe says last; undefined when it says nothing. */
function saidBy(
  recipe: (edit: WeakEdit<Said<WeakType>>) => unknown,
): { readonly content: Json | undefined } | undefined {
  let last: { readonly content: Json | undefined } | undefined
  let isOver = false
  const say = (content: Json | undefined): void => {
    if (isOver)
      throw new InvariantError('edit-outside-change', 'This change is over: its recipe has returned. Make another one.')
    last = { content }
  }
  const edit: WeakEdit<Json> = { set: value => say(checked(value)), leave: () => say(undefined) }
  try {
    refusePromise(
      recipe(edit as WeakEdit<never>),
      'The recipe of a change must be synchronous, got one that returns a promise. Await first, then change.',
    )
  } finally {
    isOver = true
  }
  return last
}

function checked(value: Json): Json {
  const content = checkValue(value)
  const size = contentBytes(content)
  invariant(size <= contentBytesMax, 'value', () => {
    return `Weak data are sent again and again: expected at most ${contentBytesMax} bytes, got ${size}. Keep what is large in eventual data.`
  })
  return content
}

/** Reads the value; the same reference until another is shown. */
function reader(core: Core, { at, type }: WeakPlace): () => unknown {
  const initial = type.tag === 'presence' ? undefined : type.view(type.bottom as never)
  let known: WeakDatum['slots'] | undefined
  let shown: Shown = { slots: [], untilMs: 0 }
  let map = mapOf(shown.slots)
  return () => {
    const datum = core.state().weak.data[at] as WeakDatum
    const nowMs = core.clock.monotonicMs()
    if (datum.slots !== known || nowMs >= shown.untilMs) {
      const next = shownOf(datum, nowMs)
      if (type.tag === 'presence' && !isSame(next.slots, shown.slots)) map = mapOf(next.slots)
      known = datum.slots
      shown = next
    }
    return type.tag === 'presence' ? map : latestOf(shown.slots, initial)
  }
}

function isSame(a: readonly ShownSlot[], b: readonly ShownSlot[]): boolean {
  return (
    a.length === b.length && a.every(({ writer, content }, i) => writer === b[i]?.writer && content === b[i]?.content)
  )
}

function mapOf(slots: readonly ShownSlot[]): ReadonlyMap<string, Json> {
  return frozenMap(slots.map(({ writer, content }) => [writer, content]))
}
