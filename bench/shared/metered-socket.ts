/** A WebSocket transport that counts its bytes. */
import type { Transport } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'
import { frameHeaderBytes } from '../../src/runtime/connections/frame'

export interface Meter {
  sent: number
  received: number
  /** The part of `received` that was heartbeats, which have no body. */
  heartbeats: number
}

export function meteredSocket(url: string): { readonly transport: Transport; readonly meter: Meter } {
  const meter = { sent: 0, received: 0, heartbeats: 0 }
  class Metered extends WebSocket {
    constructor(...args: ConstructorParameters<typeof WebSocket>) {
      super(...args)
      this.on('message', ({ byteLength }: ArrayBuffer) => {
        meter.received += byteLength
        if (byteLength === frameHeaderBytes) meter.heartbeats += byteLength
      })
    }
    override send(data: Uint8Array): void {
      meter.sent += data.length
      super.send(data)
    }
  }
  return { transport: webSocket(url, { WebSocket: Metered as never }), meter }
}
