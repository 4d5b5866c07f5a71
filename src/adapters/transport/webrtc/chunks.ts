/**
 * Carries the messages of `port-connection.ts` over an ordered data channel.
 *
 * Control messages are JSON. A frame is cut into binary chunks. Each starts with flags and the number of its recipient.
 */

import { concatBytes } from '../../../codec/byte-values'
import { putUint32, uint32At } from '../../../codec/checksum'
import { isArrayBuffer } from '../../../core/base/realms'
import type { PortMessage } from '../port-connection'

const isFirst = 1
const isLast = 2
const headBytes = 5
/** Every WebRTC implementation takes 16 KiB, and a longer message would delay datagrams (RFC 8831, section 6.6). */
const bodyBytes = 16 * 1024 - headBytes
const textLengthMax = 2048

export function chunksOf(message: PortMessage): readonly (string | Uint8Array)[] {
  if (message.meldkit !== 'frame') return [JSON.stringify(message)]
  const { frame, to } = message
  const count = Math.max(1, Math.ceil(frame.length / bodyBytes))
  return Array.from({ length: count }, (_, at) => {
    const chunk = concatBytes([new Uint8Array(headBytes), frame.subarray(at * bodyBytes, (at + 1) * bodyBytes)])
    chunk[0] = (at === 0 ? isFirst : 0) | (at === count - 1 ? isLast : 0)
    putUint32(chunk, 1, to - 1)
    return chunk
  })
}

/**
 * Returns a function that takes a chunk, and returns the unchecked message that it completes. A short chunk or too many
 * bytes complete a frame early, and the connection then refuses it.
 */
export function chunkReader(frameBytesMax: number): (chunk: unknown) => unknown {
  let parts: Uint8Array[] = []
  return chunk => {
    if (typeof chunk === 'string') return chunk.length > textLengthMax ? undefined : parsed(chunk)
    if (!isArrayBuffer(chunk) || chunk.byteLength < headBytes) return undefined
    const bytes = new Uint8Array(chunk)
    const flags = bytes[0] as number
    if (flags & isFirst) parts = []
    parts.push(bytes.subarray(headBytes))
    const mayContinue = bytes.length === headBytes + bodyBytes && parts.length * bodyBytes <= frameBytesMax
    if (mayContinue && !(flags & isLast)) return undefined
    return { meldkit: 'frame', to: uint32At(bytes, 1) + 1, frame: concatBytes(parts.splice(0)) } satisfies PortMessage
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
