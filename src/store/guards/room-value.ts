/** Builds the `value` of rules: other fields of the room, by their labels. */

import { InvariantError } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { Version } from '../../protocol/selection/version'
import { type Field, fieldByLabel, type Plan, shownTypeOf } from '../../runtime/plan'
import { classOf } from '../../schema/schema'
import { commitTogether } from '../row-rule-shapes'
import { asStored } from './as-stored'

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

/** The fields that a rule may read, and the error for any other. */
export interface Reach {
  readonly has: (ruled: Field, needed: Field) => boolean
  readonly error: (ruled: Field, needed: Field) => UnavailableField
}

const ownCommit: Reach = {
  has: (ruled, needed) => needed === ruled || commitTogether(ruled.datum, needed.datum),
  error: notTogether,
}

/** That of a weak field's read rule. */
export const replicatedFields: Reach = {
  has: (_, needed) => classOf(needed.datum) !== undefined,
  error: (ruled, needed) =>
    new UnavailableField(ruled, needed, 'and the read rule of a weak field can read only eventual and causal fields.'),
}

const labeledFields = /* @__PURE__ */ memoByIdentity((plan: Plan) =>
  plan.fields.filter(field => fieldByLabel(plan, field.label) === field),
)

/** One version of the fields that the rules of a field can read. */
export interface Room {
  /** Returns the `value` of a rule. */
  readonly value: () => object
  /** Forgets the failure of an earlier call, for a room that several calls share. */
  readonly begin: () => Room
  /** Returns a rule's answer. Throws `UnavailableField` if reading `value` has, even if the rule has caught that. */
  readonly checked: <Answer>(answer: Answer) => Answer
  /** True once a rule has read a field with an altered value. The rule must then also pass with `asStored`. */
  readonly isAltered: () => boolean
  readonly asStored: () => Room
}

export function roomOf(
  plan: Plan,
  ruled: Field,
  lookUp: Version['field'],
  reach: Reach = ownCommit,
  isAsStored = false,
): Room {
  let failure: UnavailableField | undefined
  let value: object | undefined
  let stored: Room | undefined
  let isAltered = false
  function propertyOf(field: Field): readonly [string, PropertyDescriptor] {
    const isInReach = reach.has(ruled, field)
    const get = (): unknown => {
      const found = isInReach ? lookUp(field.name) : undefined
      if (found === undefined) {
        failure = (isInReach ? notWhole : reach.error)(ruled, field)
        throw failure
      }
      const state = asStored(field.type, found.state)
      isAltered ||= state !== found.state
      return isAsStored && state !== found.state ? shownTypeOf(plan, field).view(state) : found.value
    }
    return [field.label, { get, enumerable: isInReach && !field.isRemoved }]
  }
  const room: Room = {
    value: () => (value ??= Object.defineProperties({}, Object.fromEntries(labeledFields(plan).map(propertyOf)))),
    begin() {
      failure = undefined
      return room
    },
    checked(answer) {
      if (failure !== undefined) throw failure
      return answer
    },
    isAltered: () => isAltered,
    asStored: () => (stored ??= roomOf(plan, ruled, lookUp, reach, true)),
  }
  return room
}
