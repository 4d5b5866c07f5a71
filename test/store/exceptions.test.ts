// An exception inside the library ends the calls that wait for it, and loses no work.
// @module-tag slow
// @module-tag search

import { expect, test } from 'vitest'
import { byDepth, internal, slow } from '../support/depth'
import type { Fault, Injector } from '../support/exceptions'
import { inVirtualTime } from '../support/virtual-time'
import { checkCalls, checkOpenAndClose, setups } from './exceptions'

/** Lets each call of a built-in method that `check` reaches throw: once or lastingly, from its first or last call. */
async function searchFaults(check: (fault?: Fault) => Promise<Injector>): Promise<void> {
  // The first run fills the caches.
  await check()
  const faults = [...(await check()).sites].flatMap(([site, count]) =>
    [...new Set([1, count])].flatMap(nth => [true, false].map(isLasting => ({ site, nth, isLasting }))),
  )
  // An odd stride alternates between lasting and single faults. The small setups are quick enough to try all.
  const stride = faults.length < 500 ? 1 : byDepth(61, 61, 1)
  const problems: string[] = []
  let thrown = 0
  for (const fault of faults.filter((_, i) => i % stride === 0))
    try {
      thrown += (await check(fault)).thrown()
    } catch (error) {
      problems.push(`${JSON.stringify(fault)}: ${error}`)
    }
  expect(problems).toEqual([])
  expect(thrown).toBeGreaterThan(0)
}

/** Faults are chosen by their file in src/, which dist/ does not have. */
const search = { tags: [...slow.tags, ...internal.tags], timeout: 900_000 }

test.each(Object.keys(setups))(
  'with %s, each call ends with a true outcome wherever the library throws',
  search,
  inVirtualTime((time, setup: string) => searchFaults(fault => checkCalls(time, setup, fault))),
)

test(
  'open and close end, and release the storage, wherever the library throws',
  search,
  inVirtualTime(time => searchFaults(fault => checkOpenAndClose(time, fault))),
)
