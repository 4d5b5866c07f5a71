/**
 * Rules about the content of fields. A server enforces them (`rules.ts`), and a client previews them on its own
 * changes.
 */

import { isPlainObject } from '../codec/value'
import { explained, InvariantError, invariant, show } from '../core/base/error'
import { didYouMean } from '../core/base/nearest-name'
import { markedAsOurs } from '../core/base/package-copy'
import { champGet } from '../core/collections/champ'
import { eachDifference } from '../core/collections/champ-diff'
import { contentOf } from '../protocol/partial-sync/fields'
import {
  type DeclaredReader,
  type Preview,
  type PreviewHost,
  type Rejection,
  type RuledChange,
  type Rules,
  ruledChange,
  type TimedChange,
  unreadableRowReason,
  withValue,
} from '../runtime/access/rule-check'
import { refusePromise } from '../runtime/context'
import { shownFields } from '../runtime/plan'
import type { Guaranteed } from '../schema/catalog'
import type { Schema } from '../schema/schema'
import { behindView } from '../types/champ-view'
import { type AnyCrdt, fieldView, type Scope } from '../types/contract'
import { looksSame } from '../types/looks-same'
import { type StructState, scopeOf } from '../types/struct'
import { checkAncestors, checkRowRules } from './row-rule-shapes'
import type { RoomRowRules, RoomRules } from './rule-types'

type AnyRowRules = RoomRowRules<unknown, unknown, unknown>
type Rows = ReadonlyMap<string, unknown>
/** The row that a read rule gets, and the two that a write rule gets. */
type RowInput = readonly [row: unknown, before: unknown, after: unknown]

/** Returns the first answer of the rules about a change that is not `true`. */
function answerOfRows({ read, write }: AnyRowRules, { guarantee, type }: Guaranteed, change: TimedChange): unknown {
  const before = change.before as Rows
  const after = change.after as Rows
  // A deleted row may keep content that a later change can restore, so the rules protect that too. A strong change
  // replaces the whole row, and cannot restore anything.
  const contentIn = (rows: Rows, key: string): unknown => {
    const stored = guarantee === 'strong' ? undefined : behindView(rows)
    return stored ? contentOf(stored.show, key, champGet(stored.map, key)) : rows.get(key)
  }
  function inputOf(key: string): RowInput {
    const row = contentIn(before, key)
    const staysDeleted = !before.has(key) && !after.has(key)
    const next = staysDeleted ? contentIn(after, key) : after.get(key)
    // The content of a deleted row stays the same if the row is deleted once more.
    return staysDeleted ? [row, row, next === row ? undefined : next] : [row, before.get(key), next]
  }
  function answerOfRow(key: string, [row, was, next]: RowInput, value: () => unknown): unknown {
    if (row === undefined && change.isPartial) return true
    // This comes first, because the reason of a write rule could quote the row.
    if (read !== undefined && row !== undefined && read({ user: change.user, key, row }) !== true)
      return unreadableRowReason
    if (write === undefined || (was === undefined && next === undefined)) return true
    return write(
      withValue(value, {
        key,
        before: was,
        after: next,
        get user() {
          return change.user
        },
        get now() {
          return change.now as number
        },
      }),
    )
  }
  const keys = changedKeys(type, before, after, change.storedKeys?.())
  if (change.checkRows !== undefined && keys.size > 1) return change.checkRows({ keys, inputOf, answerOf: answerOfRow })
  for (const key of keys) {
    const answer = answerOfRow(key, inputOf(key), () => change.value)
    if (answer !== true) return answer
  }
  return true
}

/** Returns the keys that a change has written. Only a server passes `storedKeys`. */
function changedKeys(
  type: AnyCrdt,
  before: Rows,
  after: Rows,
  storedKeys: readonly string[] | undefined,
): ReadonlySet<string> {
  const keys = new Set(storedKeys)
  const old = behindView(before)
  const next = behindView(after)
  if (old === undefined || old.show !== next?.show || type.lens !== undefined || type.isUpcast) {
    // A migration or `upcast` computes these rows, perhaps under other keys than the stored ones.
    for (const key of [...before.keys(), ...after.keys()])
      if (!looksSame(before.get(key), after.get(key))) keys.add(key)
  } else if (storedKeys === undefined) eachDifference(old.map, next.map, key => keys.add(key as string))
  return keys
}

type AnyRule = ((change: RuledChange<unknown, unknown>) => unknown) | AnyRowRules

function answerOf(rule: AnyRule, declared: Guaranteed, change: TimedChange): unknown {
  if (typeof rule === 'function') return rule(change)
  if (declared.guarantee !== 'weak') return answerOfRows(rule, declared, change)
  return rule.write === undefined || rule.write(change as never)
}

/**
 * Declares rules that validate changes to fields. Pass them as `rules` to the server to enforce them, and to clients to
 * fail early.
 *
 * @throws InvariantError `argument` if a rule is invalid, or its field is not in the schema.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { open, rulesOf } from 'meldkit/store'
 *
 * const schema = { cart: eventual(addWinsSet<string>()) }
 * const rules = rulesOf(schema, { cart: ({ after }) => after.size <= 1 || 'The cart is full' })
 * const shop = await open(schema, { rules })
 * shop.cart.change(cart => cart.add('milk'))
 * shop.cart.change(cart => cart.add('tea')) // => throws rule
 * ```
 *
 * @see docs/security.md#content-rules
 */
export function rulesOf<S extends object, User = unknown>(schema: S, rules: RoomRules<S, User>): Rules<User> {
  invariant(
    isPlainObject(rules),
    'argument',
    () =>
      'rulesOf: expected a function for each field, such as { cart: ({ after }) => after.size <= 50 }, ' +
      `got ${show(rules)}.`,
  )
  const byField = new Map(Object.entries(rules) as [string, AnyRule][])
  const declared = (field: string): Guaranteed => Reflect.get(schema, field) as Guaranteed
  for (const [field, rule] of byField) {
    invariant(Object.hasOwn(schema, field), 'argument', () => {
      const names = Object.keys(schema)
      return explained(
        'argument',
        `rulesOf: the schema has no field ${show(field)}. Its fields are ${names.join(', ')}.` +
          didYouMean(field, names),
        show(field),
        names.join(', '),
      )
    })
    invariant(typeof rule === 'function' || isPlainObject(rule), 'argument', () => {
      return `rulesOf: the rule of ${field} must be a function, or { read, write } for a map, got ${show(rule)}.`
    })
    if (typeof rule !== 'function') checkRowRules(schema as Schema, field, rule)
  }
  const readers = new Map<string, DeclaredReader>()
  for (const [field, rule] of byField) {
    const { read, readRows, parent } = typeof rule === 'function' ? {} : rule
    if (read || readRows || parent) readers.set(field, { read, readRows, parent: parent && { ...parent } })
  }
  checkAncestors(readers)
  const check: Rules<User>['check'] = (field, change) => {
    const rule = byField.get(field)
    if (rule === undefined) return undefined
    const answer = answerOf(rule, declared(field), change)
    refusePromise(
      answer,
      `The rule of ${field} returned a promise. Rules must be synchronous. ` +
        'Load the data in authorize and return it in user.',
    )
    if (answer === true) return undefined
    return typeof answer === 'string' && answer !== ''
      ? answer.slice(0, reasonLengthMax)
      : 'A rule forbids this change.'
  }
  const made = markedAsOurs<Rules<User>>({
    check,
    byField: new Map(Array.from(byField, ([field, rule]) => [field, sourceOf(rule)])),
    readers,
    rowMaps: [...byField].flatMap(([field, rule]) =>
      typeof rule === 'function' ? [] : [field].concat(rule.parent?.map ?? []),
    ),
    preview: (context, rejected) => previewOf(check, context, rejected),
  })
  return Object.freeze(made)
}

/** Returns a value whose text differs if the rule does. */
function sourceOf(rule: AnyRule): unknown {
  if (typeof rule === 'function') return rule
  return Object.entries(rule).map(([name, part]) => [name, name === 'parent' ? [part.map, part.by] : part])
}

/** A reason must fit into the message that carries it. */
const reasonLengthMax = 500

/**
 * Thrown to abort a client's preview when a rule reads the server's time, `value`, or a user that is not known yet. The
 * server then decides.
 */
const onlyOnServer = Symbol('only on the server')

function previewOf(reasonOf: Rules['check'], context: PreviewHost, rejected: (rejection: Rejection) => void): Preview {
  const { plan, rights, options } = context
  const user = (): unknown => {
    if (rights.grant === undefined) throw onlyOnServer
    return rights.grant.user
  }
  const unknown = (): never => {
    throw onlyOnServer
  }
  const check: Preview['check'] = (field, before, after) => {
    try {
      const isPartial = options.onDemand?.includes(field)
      const reason = reasonOf(field, ruledChange(user, before, after, unknown, { isPartial, value: unknown }))
      if (reason === undefined) return
      const rejection: Rejection = { by: context.self(), data: [field], reason }
      throw new InvariantError('rule', `${field}: ${reason}`, rejection)
    } catch (error) {
      if (error !== onlyOnServer) throw error
    }
  }
  return {
    check,
    checked: (of, recipe) => edit => {
      const scope: Scope<StructState> = Reflect.get(edit, scopeOf)
      const before = scope.read()
      const result = recipe(edit)
      const after = scope.read()
      for (const field of shownFields(plan.local)) {
        if (field.of !== of || before[field.at] === after[field.at]) continue
        const shown = (state: StructState) => () => fieldView(plan[of], state, field.at)
        check(field.label, shown(before), shown(after))
      }
      return result
    },
    report(error) {
      const isOfRule = error instanceof InvariantError && error.code === 'rule'
      if (isOfRule) rejected(error.detail as Rejection)
      return isOfRule
    },
  }
}
