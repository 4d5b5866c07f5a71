// Messages as bytes for the simulator: JSON with a checksum, so that a flipped bit is noticed.

import type { SyncMessage } from 'meldkit'
import type { Wire } from 'meldkit/simulate'

export const wire: Wire<SyncMessage> = {
  encode(message) {
    const plain = {
      ...message,
      ...('bytes' in message ? { bytes: [...message.bytes] } : {}),
      ...('head' in message && message.head !== undefined ? { head: [...message.head] } : {}),
    }
    const text = JSON.stringify(plain)
    return new TextEncoder().encode(`${sum(text)} ${text}`)
  },
  decode(bytes) {
    const [, told, text = ''] = /^(\d+) (.*)$/s.exec(new TextDecoder('utf-8', { fatal: true }).decode(bytes)) ?? []
    if (told !== String(sum(text))) throw new Error('The message was damaged.')
    const plain = JSON.parse(text)
    for (const part of ['bytes', 'head']) if (part in plain) plain[part] = new Uint8Array(plain[part])
    return plain
  },
}

function sum(text: string): number {
  let hash = 7
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) >>> 0
  return hash
}
