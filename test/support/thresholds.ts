// Lets a small, new room of real stores be tidied like a large, old one.

import { simulated, type Thresholds } from '../../src/store/make-node'
import { withWrappedNodes } from './wrapped-nodes'

const tidying = /^(snapshot|compacted|hash |past writers|writers |cutoff|withheld )/

/**
 * Sets the thresholds of all stores that start during `run`. Stores from dist/ or an earlier release keep their own.
 *
 * @param onTidied receives the note of each step that a threshold has caused, and the name of its store.
 */
export async function withThresholds<T>(
  thresholds: Thresholds,
  run: () => Promise<T>,
  onTidied?: (note: string, by: string) => void,
): Promise<T> {
  simulated.thresholds = thresholds
  try {
    return await withWrappedNodes(
      node => ({
        ...node,
        step(state, event) {
          const next = node.step(state, event)
          for (const effect of next.effects)
            if (effect.kind === 'note' && tidying.test(effect.note)) onTidied?.(effect.note, next.state.self)
          return next
        },
      }),
      run,
    )
  } finally {
    simulated.thresholds = undefined
  }
}
