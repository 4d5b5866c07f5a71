// Passes a virtual connection to a room server, which accepts only WebSocket upgrades of an HTTP server (RFC 6455).

import type { EventEmitter } from 'node:events'
import { Duplex } from 'node:stream'
import type { ConnectionHandlers } from 'meldkit/store'
import { codeOf, subprotocol } from '../../../src/adapters/transport/websocket'
import type { End } from './network'

const [binary, closing] = [0x82, 0x88]

const headers = {
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
  'sec-websocket-protocol': subprotocol,
}

/** Returns a client's message. Its mask is all zeros, so the body stays as it is. */
function messageOf(body: Uint8Array): Buffer {
  const head = Buffer.alloc(14)
  head[0] = binary
  head[1] = 0x80 | 127
  head.writeUInt32BE(body.length, 6)
  return Buffer.concat([head, body])
}

/** Returns where the body of a server's message starts and ends, or undefined if the message is incomplete. */
function bodyIn(bytes: Buffer): readonly [number, number] | undefined {
  const short = bytes[1] ?? 0
  const from = short === 127 ? 10 : short === 126 ? 4 : 2
  if (bytes.length < from) return undefined
  const to = from + (short === 127 ? bytes.readUInt32BE(6) : short === 126 ? bytes.readUInt16BE(2) : short)
  return bytes.length < to ? undefined : [from, to]
}

export function upgrade(http: EventEmitter, end: End, room: string): ConnectionHandlers {
  let unread: Buffer | undefined

  function receive(chunk: Buffer): void {
    // The first chunk is the HTTP response.
    unread = unread === undefined ? Buffer.alloc(0) : Buffer.concat([unread, chunk])
    for (let range = bodyIn(unread); range !== undefined; range = bodyIn(unread)) {
      const body = unread.subarray(...range)
      if (unread[0] === binary) end.send(new Uint8Array(body))
      else if (unread[0] === closing) {
        end.close(body.subarray(2).toString(), body.length < 2 ? undefined : codeOf(body.readUInt16BE(0)))
      }
      unread = unread.subarray(range[1])
    }
  }

  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      receive(chunk)
      done()
    },
  })
  socket.on('close', () => end.close('the connection was lost'))
  // Without a listener, the server is closing.
  const request = { method: 'GET', url: `/${room}`, headers, socket }
  if (!http.emit('upgrade', request, socket, Buffer.alloc(0))) socket.destroy()
  return { frame: frame => void socket.push(messageOf(frame)), closed: () => void socket.destroy() }
}
