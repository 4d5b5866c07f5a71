// Helpers for the tests of engines on fake drivers.

import { engineLaws } from 'meldkit/laws'
import { expect, test } from 'vitest'
import type { RelayListener } from '../../../src/runtime/engine-adapter'
import { inVirtualTime } from '../../support/virtual-time'

export const deadline = { deadlineMs: 1000 }

/** An entry or a write with a value of one byte, or without a value. */
export const entry = (revision: number, byte?: number, key = 'x') => ({
  key,
  revision: `${revision}`,
  value: byte === undefined ? undefined : Uint8Array.of(byte),
})

/** Matches an outcome by its kind and a part of its reason. */
export const outcome = (kind: string, cause: string) => ({ kind, reason: expect.stringContaining(cause) })

/** A follower that records its events, and the first byte of each message. */
export function recorder(): RelayListener & { readonly events: unknown[] } {
  const events: unknown[] = []
  return {
    events,
    message: ([byte]) => void events.push(byte),
    gap: () => void events.push('gap'),
    connected: isConnected => void events.push(isConnected ? 'up' : 'down'),
  }
}

type Subject = Parameters<typeof engineLaws>[0]

/** Runs the engine laws in virtual time, each after `setUp`. Skips those with stores, which load code in real time. */
export function testLaws(subject: Subject, setUp: () => unknown): void {
  for (const { name, run } of engineLaws(subject).filter(law => !law.name.includes(': stores')))
    test(
      name,
      inVirtualTime(async ({ wait }) => {
        await setUp()
        await wait(run())
      }),
    )
}
