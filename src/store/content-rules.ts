/**
 * Rules about the content of fields. A server enforces them (`rules.ts`), and a client previews them on its own changes.
 */

import { InvariantError, invariant, show } from '../core/base/error'
import { isPlainObject } from '../core/codec/value'
import { fieldView, type Scope } from '../types/contract'
import { type StructState, scopeOf } from '../types/struct'
import { refusePromise } from './context'
import { shownFields } from './plan'
import { type Preview, type PreviewHost, type Rejection, type RuledChange, type Rules, ruledChange } from './rule-check'
import type { ChangedValues } from './store'

/** Content rules by field name. A rule returns `true` to allow a change, or the reason to reject it. */
export type FieldRules<S, User> = {
  readonly [Name in keyof S]?: (change: RuledChange<Required<ChangedValues<S>>[Name], User>) => boolean | string
}

/**
 * Declares rules that validate changes to fields. Pass them as `rules` to the server to enforce them, and to clients to fail early.
 *
 * @throws InvariantError `argument` if a rule is not a function, or its field is not in the schema.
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
export function rulesOf<S extends object, User = unknown>(schema: S, rules: FieldRules<S, User>): Rules<User> {
  invariant(isPlainObject(rules), 'argument', () => {
    return `rulesOf: expected a function for each field, such as { cart: ({ after }) => after.size <= 50 }, got ${show(rules)}.`
  })
  const byField = new Map(Object.entries(rules) as [string, (change: RuledChange<unknown, User>) => unknown][])
  for (const [field, rule] of byField) {
    invariant(Object.hasOwn(schema, field), 'argument', () => {
      return `rulesOf: the schema has no field ${show(field)}. Its fields are ${Object.keys(schema).join(', ')}.`
    })
    invariant(typeof rule === 'function', 'argument', () => {
      return `rulesOf: the rule of ${field} must be a function, got ${show(rule)}.`
    })
  }
  const check: Rules<User>['check'] = (field, change) => {
    const answer = byField.has(field) ? byField.get(field)?.(change) : true
    refusePromise(
      answer,
      `The rule of ${field} returned a promise. Rules must be synchronous. Load the data in authorize and return it in user.`,
    )
    if (answer === true) return undefined
    return typeof answer === 'string' && answer !== ''
      ? answer.slice(0, reasonLengthMax)
      : 'A rule forbids this change.'
  }
  return Object.freeze<Rules<User>>({
    check,
    byField,
    preview: (context, rejected) => previewOf(check, context, rejected),
  })
}

/** A reason must fit into the message that carries it. */
const reasonLengthMax = 500

/** Ends a rule that asks for the user before any server has named one. The server decides then. */
const unknownUser = Symbol('unknown user')

function previewOf(reasonOf: Rules['check'], context: PreviewHost, rejected: (rejection: Rejection) => void): Preview {
  const { plan, rights } = context
  const user = (): unknown => {
    if (rights.grant === undefined) throw unknownUser
    return rights.grant.user
  }
  const check: Preview['check'] = (field, before, after) => {
    try {
      const reason = reasonOf(field, ruledChange(user, before, after))
      if (reason === undefined) return
      const rejection: Rejection = { by: context.self(), data: [field], reason }
      throw new InvariantError('rule', `${field}: ${reason}`, rejection)
    } catch (error) {
      if (error !== unknownUser) throw error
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
