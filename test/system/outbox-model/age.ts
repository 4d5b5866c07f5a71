// Gives the stores of a schedule its low thresholds, and counts how they tidy their data.

import { withThresholds } from '../../support/thresholds'
import { withWrappedNodes } from '../../support/wrapped-nodes'
import type { History } from './history'
import type { Schedule } from './schedule'

const tidying = /^compacted|snapshot|hash|past writers/

export function withTidying({ thresholds }: Schedule, history: History, run: () => Promise<void>): Promise<void> {
  if (thresholds === undefined) return run()
  return withWrappedNodes(
    node => ({
      ...node,
      step(state, event) {
        const next = node.step(state, event)
        for (const effect of next.effects) {
          if (effect.kind !== 'note' || !tidying.test(effect.note)) continue
          history.log(`  ${next.state.self}: ${effect.note}`)
          history.count(effect.note)
        }
        return next
      },
    }),
    () => withThresholds(thresholds, run),
  )
}
