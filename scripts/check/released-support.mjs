// Helpers for the scenarios that mix a released version with the current one.

import { deepStrictEqual } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'

export const deadline = { deadline: '30s' }

/** Repeats a check until it passes, for up to 30 s. */
export async function eventually(check) {
  for (let tries = 0; tries < 3000; tries++) {
    try {
      return await check()
    } catch {
      await sleep(10)
    }
  }
  return check()
}

export function ok(outcome) {
  deepStrictEqual(outcome.kind, 'ok', JSON.stringify(outcome))
  return outcome.value
}
