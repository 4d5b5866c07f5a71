// A small application, and the kinds of timers that its tests run with.

import { causal, eventual, lwwMap, pnCounter, presence, quorum, register, strong, text, weak } from 'meldkit'
import { action, actionsOf } from 'meldkit/store'
import { onTestFinished, vi } from 'vitest'
import { z } from 'zod'

export const schema = {
  likes: eventual(pnCounter()),
  note: causal(text()),
  here: weak(presence<string>()),
  stock: strong(register(10)),
  motd: quorum(register('')),
  seats: strong(lwwMap<number>()),
  released: eventual(lwwMap<number>()),
}

export const actions = actionsOf<typeof schema>(schema)({
  hold: action(z.string(), ({ now, edit, later }, seat) => {
    edit.seats.set(seat, now + 120_000)
    later({ action: 'release', args: seat, at: now + 120_000 })
    return now + 120_000
  }),
  release: action(z.string(), ({ now, edit }, seat) => {
    if (seat === 'broken') throw new Error('Cannot release')
    edit.seats.delete(seat)
    edit.released.set(seat, now)
  }),
})

/** The timers, the clocks and microtasks. Vitest cannot fake `nextTick` in a child process. */
export const everything = [
  ...(['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'setImmediate', 'clearImmediate'] as const),
  ...(['Date', 'performance', 'queueMicrotask'] as const),
]

/** Fakes the timers until the test ends. */
export function fakeTimers(options?: Parameters<typeof vi.useFakeTimers>[0]): void {
  vi.useFakeTimers(options)
  onTestFinished(() => void vi.useRealTimers())
}

/** Keeps expected errors out of the output. */
export function silence() {
  const spy = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => spy.mockRestore())
  return spy
}
