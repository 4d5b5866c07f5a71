// Lets a small, young room of real stores be tidied like a large, old one.

import { simulated, type Thresholds } from '../../src/store/make-node'

/** Sets the thresholds of all stores that start during `run`. Stores from dist/ keep their defaults. */
export async function withThresholds<T>(thresholds: Thresholds, run: () => Promise<T>): Promise<T> {
  simulated.thresholds = thresholds
  try {
    return await run()
  } finally {
    simulated.thresholds = undefined
  }
}
