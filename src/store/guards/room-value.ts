/** Builds the `value` of rules: the fields that commit together with the ruled one, by their labels. */

import { InvariantError } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { Version } from '../../protocol/selection/version'
import { type Field, fieldByLabel, type Plan } from '../../runtime/plan'
import { commitTogether } from '../row-rule-shapes'

/** Thrown when a rule needs a field that it cannot have. It recurs with each change, so it is reported only once. */
export class UnavailableField extends InvariantError {
  constructor(ruled: Field, needed: Field, problem: string) {
    super('argument', `The rules of ${ruled.label} need ${needed.label}, ${problem}`)
  }
}

export const notWhole = (ruled: Field, needed: Field): UnavailableField =>
  new UnavailableField(
    ruled,
    needed,
    'and this server does not hold that field whole. Remove it from onDemand, and let this server read all of it.',
  )

export const notTogether = (ruled: Field, needed: Field): UnavailableField =>
  new UnavailableField(
    ruled,
    needed,
    'which does not commit with it. Give both one guarantee: eventual, causal, or strong with the same group.',
  )

const labeledFields = /* @__PURE__ */ memoByIdentity((plan: Plan) =>
  plan.fields.filter(field => fieldByLabel(plan, field.label) === field),
)

/** Calls a rule with a function that returns its `value`. Throws `UnavailableField`, even if the rule catches that. */
export function withRoomValue<Result>(
  plan: Plan,
  ruled: Field,
  lookUp: Version['field'],
  rule: (value: () => object) => Result,
): Result {
  let failure: UnavailableField | undefined
  let value: object | undefined
  function propertyOf(field: Field): readonly [string, PropertyDescriptor] {
    const isTogether = field === ruled || commitTogether(ruled.datum, field.datum)
    const get = (): unknown => {
      const found = isTogether ? lookUp(field.name) : undefined
      if (found !== undefined) return found.value
      failure = (isTogether ? notWhole : notTogether)(ruled, field)
      throw failure
    }
    return [field.label, { get, enumerable: isTogether && !field.isRemoved }]
  }
  const result = rule(() => {
    value ??= Object.defineProperties({}, Object.fromEntries(labeledFields(plan).map(propertyOf)))
    return value
  })
  if (failure !== undefined) throw failure
  return result
}
