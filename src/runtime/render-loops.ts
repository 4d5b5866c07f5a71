/**
 * Detects a filter that changes on each render, such as one with `Date.now()`. Its answer causes a render, which asks
 * for the next filter, without end.
 *
 * A link of that loop is a filter that is created in direct reaction to the answer for a similar one. It replaces that
 * one, and selects some of the same rows. Input events are no such reaction, and the pages of a cursor share no rows.
 */

import { memoByIdentity } from '../core/base/memo'
import type { Condition } from '../protocol/selection/conditions'
import type { Filter } from '../protocol/selection/filter'
import type { AnyRows } from '../protocol/selection/shown-rows'
import type { StoreContext } from './context'
import { warnOfLoop } from './filter-warnings'
import type { Field } from './plan'
import { soon } from './platform'
import type { AnyShown, LoadableRows } from './row-sources'

/** This many links in a row are a loop. */
const linksMin = 10
/** Each further filter of a loop waits this long, so that the loop costs the server little. */
const pauseMs = 1000

interface Answer {
  readonly filter: Filter
  readonly rows: AnyRows
  readonly links: number
  readonly isSubscribed: () => boolean
}

/** The answers that frameworks are about to render, by `formOf`. Each ends after three microtasks. */
const answersIn = /* @__PURE__ */ memoByIdentity((_: StoreContext) => new Map<string, Answer>())

/** Returns a text that filters share if they differ only in their values. */
const formOf = ({ field, keys, where, sortBy, limit }: Filter): string =>
  JSON.stringify([field, keys !== undefined, where.map(({ path }) => path), sortBy, limit])

export interface GuardedRows extends LoadableRows {
  /** Call it before each listener. */
  readonly onChange: (shown: AnyShown) => void
}

/** Returns the rows of a new handle. If that continues a loop, they load after a pause. */
export function guardedRows(context: StoreContext, field: Field, filter: Filter, rows: LoadableRows): GuardedRows {
  const answers = answersIn(context)
  let cause = answers.size > 0 ? answers.get(formOf(filter)) : undefined
  // Child rows with an equal filter differ in their parent, which is guarded itself.
  if (cause?.filter.id === filter.id) cause = undefined
  /** The status at the last subscription, until the first change. */
  let status: string | undefined
  let count = 0
  return {
    read: rows.read,
    load() {
      const pauses = cause !== undefined && cause.links >= linksMin && context.options.onDemand?.includes(field.label)
      let end = pauses ? undefined : rows.load()
      const cancel = pauses ? context.clock.after(pauseMs, () => (end = rows.load()), false) : undefined
      status = statusOf(rows.read())
      count++
      return ending => {
        count--
        cancel?.()
        end?.(ending)
      }
    },
    onChange(shown) {
      if (status === undefined) return
      if (status !== statusOf(shown)) {
        const links = cause && !cause.isSubscribed() && overlap(cause.rows, shown.value) ? cause.links + 1 : 0
        if (cause && links === linksMin) warnOfLoop(context, field, differences(cause.filter, filter))
        announce(answers, { filter, rows: shown.value, links, isSubscribed: () => count > 0 })
      }
      status = undefined
      cause = undefined
    },
  }
}

const statusOf = ({ isComplete, kind, reason }: AnyShown): string => `${isComplete} ${kind} ${reason}`

const overlap = (a: AnyRows, b: AnyRows): boolean => a.size + b.size === 0 || [...a.keys()].some(key => b.has(key))

/** React, Vue and Svelte render in the next microtask, and Solid at once. */
function announce(answers: Map<string, Answer>, answer: Answer): void {
  const form = formOf(answer.filter)
  if (answer.links < (answers.get(form)?.links ?? 0)) return
  answers.set(form, answer)
  soon(() => soon(() => soon(() => answers.get(form) === answer && answers.delete(form))))
}

/** Returns the names of the conditions in which two filters of one form differ. */
function differences(a: Filter, b: Filter): string[] {
  const textOf = ({ values = new Set(), bounds, operator }: Condition): string =>
    JSON.stringify([[...values], bounds, operator?.id])
  const changed = a.where.filter((each, at) => textOf(each) !== textOf(b.where[at] as Condition))
  return [
    ...(String([...(a.keys ?? [])]) === String([...(b.keys ?? [])]) ? [] : ['keys']),
    ...(a.prefix === b.prefix ? [] : ['prefix']),
    ...new Set(changed.map(({ path }) => `where.${path.join('.')}`)),
  ]
}
