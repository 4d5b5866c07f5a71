/**
 * The code that a store loads after a rejection. It rebases the pending changes, and describes the rejected one for
 * `onRejected`.
 */

import { inspectable } from '../core/base/inspect'
import { memoByIdentity, once } from '../core/base/memo'
import type { DataClass } from '../protocol/base/data-class'
import type { NodeEffect } from '../protocol/kernel/node-event'
import { merge } from '../replica/merge'
import type { Delta } from '../replica/replica'
import { hasSequences } from '../replica/settle'
import { type AnyCrdt, fieldView } from '../types/contract'
import type { StructState } from '../types/struct'
import type { RejectedChange, Rejection } from './access/rule-check'
import { type Plan, shownFields } from './plan'

export { settling } from '../protocol/outbox/settling'

/** Returns true if rebasing the changes of a schema needs `features.sequenceRules`. */
export const needsSequenceRules: (plan: Plan) => boolean = /* @__PURE__ */ memoByIdentity((plan: Plan) =>
  plan.local.some(({ type }) => hasSequences(type)),
)

type Change = NonNullable<Extract<NodeEffect, { kind: 'rejected' }>['change']>

/** Adds the change to a rejection. */
export function withChange(rejection: Rejection, plan: Plan, of: DataClass, change: Change): Rejection {
  const { operation, before, delta } = change
  const type = plan[of]
  const fields = shownFields(plan.local).filter(
    field => field.of === of && delta.state[field.at] !== type.bottom[field.at],
  )
  const valuesIn = (version: () => Delta<AnyCrdt>): RejectedChange['before'] => {
    const getters = fields.map(({ label, at }) => {
      return [label, { enumerable: true, get: () => fieldView(type, version().state as StructState, at) }] as const
    })
    return inspectable(Object.defineProperties({}, Object.fromEntries(getters)))
  }
  const value: RejectedChange = {
    operation,
    timeMs: Math.floor(delta.stamp / 1024),
    before: valuesIn(() => before),
    after: valuesIn(once(() => merge(type, before, delta))),
  }
  // It is not enumerable, so that logging a rejection does not print whole fields.
  return Object.defineProperty(rejection, 'change', { value })
}

/** A server that rejects changes needs this module too. Loading its code from here lets the bundler share one copy. */
export const loadDeciding = (): Promise<typeof import('../protocol/outbox/deciding')> =>
  import('../protocol/outbox/deciding')

export const loadSequenceRules = (): Promise<typeof import('../replica/sequence-rules')> =>
  import('../replica/sequence-rules')
