/** A link with finite bandwidth sends one message at a time, and holds the rest in its buffer. */

import { isBytes } from '../../codec/byte-values'
import { utf8Length } from '../../codec/utf8'
import { show } from '../../core/base/error'
import { getOrAdd } from '../../core/base/objects'
import { isMapOrSet } from '../../core/base/realms'
import { refuse } from '../check/history'
import { isAmount } from './option-rules'
import type { AnyScenario } from './scenario'
import type { LinkBuffer, SimNode, World } from './world'

/** Buffers a message. Returns the time until its last byte has left, or undefined if it does not fit. */
export function transmit(world: World, { capacity }: SimNode, path: number, message: unknown): number | undefined {
  if (capacity?.bytesPerSecond === undefined) return 0
  const { bytesPerSecond, bufferBytes = Infinity } = capacity
  const buffer = getOrAdd(world.buffers, path, (): LinkBuffer => ({ bytes: 0, messages: [] }))
  const { messages } = buffer
  while (messages.length > 0 && messages[0]!.sentUs <= world.now) buffer.bytes -= messages.shift()!.bytes
  const bytes = messageBytes(world.scenario, message)
  // An idle link takes any message. Otherwise one that is larger than the buffer could never be sent.
  if (messages.length > 0 && buffer.bytes + bytes > bufferBytes) return undefined
  const startUs = Math.max(messages.at(-1)?.sentUs ?? world.now, world.clogUntil[path] as number)
  const sentUs = startUs + (bytes * 1_000_000) / bytesPerSecond
  messages.push({ bytes, sentUs })
  buffer.bytes += bytes
  return Math.ceil(sentUs - world.now)
}

function messageBytes({ name, sizeOf, wire }: AnyScenario, message: unknown): number {
  if (sizeOf === undefined) return wire?.encode(message).length ?? jsonBytes(name, message)
  const bytes = sizeOf(message)
  if (!isAmount(bytes)) refuse(`Scenario ${show(name)}: sizeOf must return a number of bytes, got ${show(bytes)}.`)
  return bytes
}

/** Measures a message as JSON, with byte arrays at their own length. */
function jsonBytes(scenario: string, message: unknown): number {
  let binary = 0
  // Reads the original from `this`, because a Buffer has already been converted by its `toJSON`.
  function replace(this: Record<string, unknown>, key: string, part: unknown): unknown {
    const original = this[key]
    if (isBytes(original)) {
      binary += original.length
      return ''
    }
    if (isMapOrSet(part)) return [...part]
    return typeof part === 'bigint' ? String(part) : part
  }
  try {
    const text = JSON.stringify(message, replace) ?? ''
    return utf8Length(text) + binary
  } catch (error) {
    return refuse(`Scenario ${show(scenario)}: cannot measure a message as JSON. Set sizeOf or wire.`, error)
  }
}
