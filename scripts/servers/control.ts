// Lets a second `npm run servers` stop the first, through a local port. A saved process id could have been reused.

import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { freePorts } from './ports'

/** Calls `stop` on request. The connection stays open until this process exits, so the caller can wait for that. */
export async function listenForStop(stop: () => void): Promise<number> {
  const [port] = await freePorts(1)
  const server = createServer(socket =>
    socket
      .on('data', stop)
      .on('error', () => {})
      .unref(),
  )
  await once(server.listen(port, '127.0.0.1').unref(), 'listening')
  return port as number
}

export async function isListening(port: number): Promise<boolean> {
  const socket = await connected(port)
  socket?.destroy()
  return socket !== undefined
}

/** Resolves when the process that listens there has ended; false if there is none. */
export async function askToStop(port: number): Promise<boolean> {
  const socket = await connected(port)
  if (socket === undefined) return false
  socket.resume().write('stop\n')
  await once(socket, 'close')
  return true
}

async function connected(port: number): Promise<Socket | undefined> {
  const socket = connect({ port, host: '127.0.0.1' })
  try {
    await once(socket, 'connect')
    return socket.on('error', () => {})
  } catch {
    return undefined
  }
}
