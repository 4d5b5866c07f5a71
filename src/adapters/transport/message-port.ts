/**
 * Connects two contexts through a `MessagePort`: a page and its worker, frames and windows, threads of Node.
 *
 * A port of a browser does not tell that its other side is gone; a Web Lock does, if both sides are of one origin, else silence, see
 * `keepAliveMs` of the links. Left out: how the ports came to the two sides; whoever gave the other one away is trusted.
 */
import type { Transport } from '../../store/adapter'
import type { Backoff } from './backoff'
import { type LifeLockOptions, lifeLock } from './liveness-lock'
import { portWay } from './port-connection'

export type { Backoff } from './backoff'
export type { LifeLockOptions } from './liveness-lock'

/** What this needs of a port: that of browsers and of Node's `worker_threads` have it, and so has a `Worker`. */
export interface MessagePortLike {
  postMessage(message: unknown): void
  addEventListener(type: string, listener: (event: object) => void): void
  removeEventListener(type: string, listener: (event: object) => void): void
  start?(): void
}

/** How the port is used. */
export interface MessagePortOptions extends Backoff, LifeLockOptions {
  /** For status and messages. Default `message-port`. */
  readonly label?: string
}

/**
 * A transport over one port. The other side runs the same on the other port of the channel; who starts first waits.
 *
 * The port stays open at the end, so that it can be used again; it is the application's to close.
 *
 * Cost: each frame is copied once by the platform. A port has no notion of what waits: `bufferedBytes` counts frames that the
 * other side has not confirmed.
 *
 * @example
 * ```ts
 * import { messagePort } from 'meldkit/transport/message-port'
 *
 * const { port1, port2 } = new MessageChannel()
 * const heard: number[] = []
 * const host = {
 *   frameBytesMax: 1024,
 *   random: () => 0,
 *   connected: (connection: { send(frame: Uint8Array): void }) => {
 *     connection.send(new Uint8Array([1, 2, 3]))
 *     return { frame: (frame: Uint8Array) => heard.push(frame.length), closed: () => {} }
 *   },
 * }
 * const stops = [await messagePort(port1).start(host), await messagePort(port2).start(host)]
 * while (heard.length < 2) await new Promise(resolve => setTimeout(resolve, 1))
 * heard // => [3, 3]
 * for (const stop of stops) await stop()
 * port1.close()
 * ```
 */
export function messagePort(port: MessagePortLike, options: MessagePortOptions = {}): Transport {
  const { label = 'message-port' } = options
  return {
    label,
    async start(host) {
      const way = portWay(message => port.postMessage(message), label, {}, host, options)
      const self = `${host.random().toString(36)}-${host.random().toString(36)}`
      const sayHeld = () => port.postMessage({ meldkit: 'held', by: self } satisfies Held)
      const life = lifeLock(options, self, sayHeld)
      let other: string | undefined
      /** The same port may be used again by others. */
      const lost = () => way.close('the other side is gone')

      function held(by: string): void {
        if (by === other) return
        if (other !== undefined) life.forget(other)
        other = by
        life.awaitEnd(by, lost)
        // Who started later has missed what was said before.
        if (life.isHeld()) sayHeld()
      }

      const listener = ({ data }: { readonly data?: unknown }) => {
        if (isHeld(data)) held(data.by)
        else way.hear(data)
      }
      port.addEventListener('message', listener)
      port.addEventListener('close', lost)
      // Ports deliver nothing before; workers have no such function.
      port.start?.()
      way.open()
      return async () => {
        way.stop('closed')
        life.stop()
        port.removeEventListener('message', listener)
        port.removeEventListener('close', lost)
      }
    },
  }
}

/** One side holds its lock. */
interface Held {
  readonly meldkit: 'held'
  readonly by: string
}

function isHeld(data: unknown): data is Held {
  const { meldkit, by } = (data ?? {}) as Partial<Held>
  return meldkit === 'held' && typeof by === 'string'
}
