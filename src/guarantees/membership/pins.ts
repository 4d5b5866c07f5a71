/**
 * Keeps the long answers that a member has sent, so that it can send the same bytes after a break.
 *
 * A connection resumes a transfer by its content, and scattered changes soon touch every block of a map.
 */

import { knowsTransfers } from '../../protocol/base/traffic'
import { nowMs, setTimer } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import { isLineBusy } from './in-transit'
import { connectionOf } from './operations'

interface Pin<Value> {
  readonly peer: string
  readonly name: string
  /** The user and permissions that it was made for. */
  readonly view: string
  readonly value: Value
  readonly bytes: number
  readonly usedMs: number
}

export type Pins<Value> = readonly Pin<Value>[]

/** A shorter answer arrives between two breaks of any usable line. */
export const pinnedBytesMin: number = 16 * 1024
const bytesMax = 64 * 1024 * 1024
const pinsMax = 256
const expiryMs = 120_000
const sweepMs = 20_000

/** Returns what was pinned for a peer, if it still has the same user and permissions. */
export function pinnedFor<Value>(
  context: StepContext,
  pins: Pins<Value>,
  peer: string,
  name: string,
): Value | undefined {
  const pin = pins.find(each => each.peer === peer && each.name === name)
  return pin?.view === connectionOf(context, peer)?.view ? pin?.value : undefined
}

/**
 * Replaces a pin, and sets the timer `[part, 'pins']`. At a bound the new pin is left out, since transfers that evict
 * each other would all start over.
 */
export function addPin<Value>(
  context: StepContext,
  part: string,
  pins: Pins<Value>,
  pin: Omit<Pin<Value>, 'view' | 'usedMs'>,
): Pins<Value> {
  const connection = connectionOf(context, pin.peer)
  const view = connection?.view
  const others = pins.filter(each => each.peer !== pin.peer || each.name !== pin.name)
  const bytes = others.reduce((sum, each) => sum + each.bytes, pin.bytes)
  if (view === undefined || !knowsTransfers(connection) || others.length >= pinsMax || bytes > bytesMax) return others
  if (pins.length === 0) setTimer(context, [part, 'pins'], sweepMs)
  return [...others, { ...pin, view, usedMs: nowMs(context) }]
}

/** Handles the timer, and returns the pins that have not expired. */
export function sweepPins<Value>(context: StepContext, part: string, pins: Pins<Value>): Pins<Value> {
  const now = nowMs(context)
  const left = pins
    .map(pin => (isLineBusy(context, pin.peer) ? { ...pin, usedMs: now } : pin))
    .filter(({ usedMs }) => now - usedMs < expiryMs)
  if (left.length > 0) setTimer(context, [part, 'pins'], sweepMs)
  return left
}
