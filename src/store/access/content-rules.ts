/**
 * Rules about the content of fields. A server enforces them (`rules.ts`), and a client previews them on its own
 * changes.
 */

import { isPlainObject } from '../../codec/value'
import { InvariantError, invariant, show } from '../../core/base/error'
import type { Guaranteed } from '../../schema/catalog'
import { fieldView, type Scope } from '../../types/contract'
import { type StructState, scopeOf } from '../../types/struct'
import { refusePromise } from '../context'
import { shownFields } from '../plan'
import type { ChangedValues } from '../store'
import { answerOfRows, checkRowRules, type RowRules } from './row-rules'
import { type Preview, type PreviewHost, type Rejection, type RuledChange, type Rules, ruledChange } from './rule-check'

/** Content rules by field name. A rule returns `true` to allow a change, or the reason to reject it. */
export type FieldRules<S, User> = {
  readonly [Name in keyof S]?: (change: RuledChange<Required<ChangedValues<S>>[Name], User>) => boolean | string
}

/** Rules by field name: a function for the whole field, or `{ read, write }` for each row of a map. */
export type SchemaRules<S, User> = {
  readonly [Name in keyof S]?:
    | NonNullable<FieldRules<S, User>[Name]>
    | (Required<ChangedValues<S>>[Name] extends ReadonlyMap<string, infer Row> ? RowRules<Row, User> : never)
}

type AnyRule = ((change: RuledChange<unknown, unknown>) => unknown) | RowRules<unknown, unknown>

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
export function rulesOf<S extends object, User = unknown>(schema: S, rules: SchemaRules<S, User>): Rules<User> {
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
      return `rulesOf: the schema has no field ${show(field)}. Its fields are ${Object.keys(schema).join(', ')}.`
    })
    invariant(typeof rule === 'function' || isPlainObject(rule), 'argument', () => {
      return `rulesOf: the rule of ${field} must be a function, or { read, write } for a map, got ${show(rule)}.`
    })
    if (typeof rule !== 'function') checkRowRules(field, declared(field), rule)
  }
  const check: Rules<User>['check'] = (field, change) => {
    const rule = byField.get(field)
    if (rule === undefined) return undefined
    const answer = typeof rule === 'function' ? rule(change) : answerOfRows(rule, declared(field), change)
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
  const all = [...byField]
  return Object.freeze<Rules<User>>({
    check,
    byField: new Map(all.map(([field, rule]) => [field, typeof rule === 'function' ? rule : Object.entries(rule)])),
    readers: new Map(
      all.flatMap(([field, rule]) => ('read' in rule && rule.read ? [[field, rule.read] as const] : [])),
    ),
    preview: (context, rejected) => previewOf(check, context, rejected),
  })
}

/** A reason must fit into the message that carries it. */
const reasonLengthMax = 500

/**
 * Ends a rule that asks for the server's time, or for the user before a server has named one. The server decides then.
 */
const onlyOnServer = Symbol('only on the server')

function previewOf(reasonOf: Rules['check'], context: PreviewHost, rejected: (rejection: Rejection) => void): Preview {
  const { plan, rights, options } = context
  const user = (): unknown => {
    if (rights.grant === undefined) throw onlyOnServer
    return rights.grant.user
  }
  const now = (): number => {
    throw onlyOnServer
  }
  const check: Preview['check'] = (field, before, after) => {
    try {
      const reason = reasonOf(field, ruledChange(user, before, after, now, options.onDemand?.includes(field)))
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
