// A server transport for Cloudflare Workers. It answers upgrade requests with one end of a WebSocketPair.

import type { Transport, TransportHost } from 'meldkit/store'
import { closeNumbers, closeReason, codeOf, subprotocol } from 'meldkit/transport/websocket'

// `wrangler types` generates the complete types.
declare const WebSocketPair: new () => { 0: Socket; 1: Socket }
interface Socket {
  binaryType: string
  readonly bufferedAmount: number
  accept(): void
  send(frame: Uint8Array): void
  close(code: number, reason: string): void
  addEventListener(type: string, listener: (event: { data: unknown; code: number; reason: string }) => void): void
}

export function webSocketPairs(): Transport & { upgrade(request: Request): Response } {
  let host: TransportHost | undefined
  const connections = new Set<(reason: string) => void>()

  function accept(socket: Socket, request: Request, { connected, frameBytesMax }: TransportHost) {
    function end(reason: string, number = closeNumbers.ended) {
      if (!connections.delete(end)) return
      socket.close(codeOf(number) ? number : closeNumbers.ended, closeReason(reason))
      handlers.closed(reason, codeOf(number))
    }
    connections.add(end)
    socket.binaryType = 'arraybuffer'
    socket.accept()
    const handlers = connected({
      label: request.headers.get('CF-Connecting-IP') ?? 'websocket',
      info: { url: request.url },
      isIncoming: true,
      send: frame => void (connections.has(end) && socket.send(frame)),
      bufferedBytes: () => socket.bufferedAmount,
      close: (reason, code = 'ended') => queueMicrotask(() => end(reason, closeNumbers[code])),
    })
    socket.addEventListener('message', ({ data }) => {
      if (!connections.has(end)) return
      if (data instanceof ArrayBuffer && data.byteLength <= frameBytesMax) handlers.frame(new Uint8Array(data))
      else end(`expected binary messages of at most ${frameBytesMax} bytes`)
    })
    socket.addEventListener('close', ({ code, reason }) => end(closeReason(reason) || 'the client has left', code))
    socket.addEventListener('error', () => end('the connection was lost'))
  }

  return {
    label: 'websocket-pair',
    role: 'server',
    async start(started) {
      host = started
      return async () => {
        host = undefined
        for (const end of connections) end('the server closes')
      }
    },
    upgrade(request) {
      if (host === undefined) return new Response('The store is restarting.', { status: 503 })
      const { 0: client, 1: server } = new WebSocketPair()
      accept(server, request, host)
      const response = { status: 101, webSocket: client as never, headers: { 'Sec-WebSocket-Protocol': subprotocol } }
      return new Response(null, response)
    },
  }
}
