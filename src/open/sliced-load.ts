/** Loads large stored data in slices, so that the other stores of the process keep running while one opens. */

import type { DataClass } from '../node/node-message'
import { type Load, type Loaded, load } from '../node/replicated/load'
import { loadInSteps } from '../node/replicated/stepwise/load'
import { NotLoadedError } from '../store/lazy'
import type { Clock } from '../store/platform'
import { inSlices, sliceCost } from '../store/slices'
import type { AnyCrdt } from '../types/contract'

type Records = ReadonlyMap<string, Uint8Array>

/**
 * Returns the `load` for one start of a node. Large data is treated like code that is not loaded yet: the start ends
 * without an effect, and `withCode` repeats it when the data is there.
 */
export function slicedLoader(clock: Clock): Load {
  const ready = new Map<DataClass, { readonly records: Records; readonly loaded: Loaded<AnyCrdt> }>()
  return (...stored) => {
    const [, of, records] = stored
    const known = ready.get(of)
    if (known !== undefined && areSame(known.records, records)) return known.loaded
    if (known !== undefined || bytesOfClass(of, records) <= sliceCost) return load(...stored)
    throw new NotLoadedError(`the stored ${of} data`, async () => {
      try {
        ready.set(of, { records, loaded: await inSlices(clock, loadInSteps(stored)) })
      } catch (error) {
        if (!(error instanceof NotLoadedError)) throw error
        await error.load()
      }
    })
  }
}

function bytesOfClass(of: DataClass, records: Records): number {
  let bytes = 0
  for (const [key, { length }] of records) if (key.startsWith(`${of}/`)) bytes += length
  return bytes
}

const areSame = (a: Records, b: Records): boolean =>
  a.size === b.size && [...a].every(([key, bytes]) => b.get(key) === bytes)
