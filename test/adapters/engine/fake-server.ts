// TCP servers on loopback that imitate just enough of a protocol. Each ends with its test.

import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { onTestFinished } from 'vitest'

/** Sends `banner` to each client, and then the results of `respond`. Without arguments, it drops each connection. */
export async function fakeServer(banner = '', respond?: (received: string) => string) {
  const sockets = new Set<Socket>()
  let connections = 0
  const server = createServer(socket => {
    connections++
    sockets.add(socket)
    socket.on('error', () => {}).on('close', () => sockets.delete(socket))
    if (respond) socket.on('data', data => socket.write(respond(String(data)))).write(banner)
    else socket.destroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  function drop() {
    for (const socket of sockets) socket.destroy()
  }
  return { address, drop, held: () => sockets.size, connections: () => connections }
}

/** A NATS server that answers only pings. */
export async function silentNats() {
  const info = { server_id: 'a', version: '2.9.10', max_payload: 1048576, headers: true, proto: 1 }
  let all = ''
  const server = await fakeServer(`INFO ${JSON.stringify(info)}\r\n`, received => {
    all += received
    return received.includes('PING') ? 'PONG\r\n' : ''
  })
  return { ...server, count: (command: RegExp) => all.match(command)?.length ?? 0 }
}
