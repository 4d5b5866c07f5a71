// Messages of nodes as bytes with a checksum, as links send them: the simulator flips bits.

import { checksum, putUint32, uint32At } from '../../../../src/codec/checksum'
import type { NodeMessage } from '../../../protocol/support/full-node'
import { decodeMessage, encodeMessage } from '../../../protocol/support/full-node'

/** Shared, because capturing a stack would dominate the cost of a damaged message. */
const damaged = new Error('damaged')

/** Adds a checksum to the bytes of `encode`. The simulator decodes only damaged messages. */
export const withChecksum = <Message>(
  encode: (message: Message) => Uint8Array,
  decode: (body: Uint8Array) => Message,
) => ({
  encode(message: Message): Uint8Array {
    const body = encode(message)
    const bytes = new Uint8Array(body.length + 4)
    bytes.set(body, 4)
    putUint32(bytes, 0, checksum(body, 0, body.length, 1))
    return bytes
  },
  decode(bytes: Uint8Array): Message {
    const body = bytes.subarray(4)
    if (uint32At(bytes, 0) !== checksum(body, 0, body.length, 1)) throw damaged
    return decode(body)
  },
})

export const checkedWire = withChecksum<NodeMessage>(encodeMessage, decodeMessage)
