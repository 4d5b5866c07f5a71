/** Encodes messages for the releases 4cafbd4 and 0ea9a66. Each part adapts its own (`MessageCodec.forEarlier`). */

import type { NodeMessage } from './node-message'
import { type Codecs, encodeMessage, skipped } from './wire'

/**
 * Encodes a message for an earlier release: 0ea9a66, or else 4cafbd4. Deltas carry their own flag if they need a
 * newer release (`types/struct.ts`).
 */
export function encodeForEarlier(message: NodeMessage, codecs: Codecs, is0ea9a66: boolean): Uint8Array {
  // Release 4cafbd4 does not know chunks, so the whole fragment replaces the first chunk.
  if (!is0ea9a66 && 'sync' in message && message.sync.kind === 'part' && message.sync.whole !== undefined) {
    const sync = { ...message.sync, kind: 'fragment', bytes: message.sync.whole } as const
    return encodeMessage({ to: message.to, sync }, codecs)
  }
  const adapt = codecs(message.to)?.forEarlier
  const adapted = adapt === undefined ? message : adapt(message, is0ea9a66)
  return adapted === undefined ? skipped : encodeMessage(adapted, codecs)
}
