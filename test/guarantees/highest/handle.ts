/** The code that a store loads for the toy guarantee. */

import { invariant, show } from '../../../src/core/base/error'
import type { Runtime } from '../../../src/runtime/context'
import type { Highest, HighestHandle } from './declaration'
import { highestPart, type RaiseRequest, type WithScores } from './part'

export const runtime: Runtime<Highest> = {
  part: (fields, options) =>
    highestPart(
      fields.map(({ key }) => key),
      options,
    ),
  handle: (context, { name, key }): HighestHandle => ({
    get value() {
      return context.state<WithScores>().scores.get(key) ?? 0
    },
    raise(score) {
      invariant(Number.isSafeInteger(score), 'value', () => `${name}.raise needs a whole number, got ${show(score)}.`)
      context.rights.check([name])
      context.take<RaiseRequest>({ kind: 'raise', key, score })
    },
  }),
}
