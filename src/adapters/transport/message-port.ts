/**
 * Connects two contexts through a `MessagePort`: a page and its worker, frames and windows, or Node threads.
 *
 * A browser port does not report that its peer has stopped. Within one origin a Web Lock detects it, and otherwise
 * `keepAliveMs` does. The transport trusts the holder of the other port.
 */
import type { Connection, Transport } from '../../runtime/adapter'
import type { Backoff } from './backoff'
import { type LifeLockOptions, livenessLock } from './liveness-lock'
import { portLink } from './port-connection'

export type { Backoff } from './backoff'
export type { LifeLockOptions } from './liveness-lock'

/**
 * The part of `MessagePort` that the transport uses. Browser ports, `worker_threads` ports and a `Worker` all provide
 * it.
 */
export interface MessagePortLike {
  postMessage(message: unknown): void
  addEventListener(type: string, listener: (event: object) => void): void
  removeEventListener(type: string, listener: (event: object) => void): void
  start?(): void
}

/** Options of `messagePort`. */
export interface MessagePortOptions extends Backoff, LifeLockOptions {
  /** The name shown in the status and in messages. Default: `message-port`. */
  readonly label?: string
}

// The platform copies each frame once. A port does not report its queue, so `bufferedBytes` counts the frames that the
// peer has not confirmed.
/**
 * Creates a transport over a `MessagePort`, for example between a page and its worker.
 *
 * Call it on both ports of the channel, in any order. The port stays open when the store closes.
 *
 * @example
 * ```ts
 * import { eventual, text } from 'meldkit'
 * import { open } from 'meldkit/store'
 * import { messagePort } from 'meldkit/transport/message-port'
 *
 * const { port1 } = new MessageChannel() // send port2 to the worker
 * const page = await open({ body: eventual(text()) }, { peers: [messagePort(port1)] })
 * await page.close()
 * port1.close()
 * ```
 *
 * @see docs/transports.md#workers-and-frames
 */
export function messagePort(port: MessagePortLike, options: MessagePortOptions = {}): Transport {
  const { label = 'message-port' } = options
  return {
    label,
    async start(host) {
      const connected = (connection: Connection) => host.connected({ ...connection, isPort: true })
      const link = portLink(message => port.postMessage(message), label, {}, { ...host, connected }, options)
      const self = `${host.random().toString(36)}-${host.random().toString(36)}`
      const announceLock = () => port.postMessage({ meldkit: 'held', by: self } satisfies Held)
      const lock = livenessLock(options, self, announceLock)
      let other: string | undefined
      // The port may be reused. Peers match this reason to recognize a normal end (`connections/refusals.ts`).
      const lost = () => link.close('the peer has stopped')

      function held(by: string): void {
        if (by === other) return
        if (other !== undefined) lock.forget(other)
        other = by
        lock.awaitEnd(by, lost)
        // A peer that started later has missed the first announcement.
        if (lock.isHeld()) announceLock()
      }

      const listener = ({ data }: { readonly data?: unknown }) => {
        if (isHeld(data)) held(data.by)
        else link.receive(data)
      }
      port.addEventListener('message', listener)
      port.addEventListener('close', lost)
      // A port delivers nothing until `start`. A `Worker` lacks that method.
      port.start?.()
      link.open()
      return async () => {
        link.stop('closed')
        lock.stop()
        port.removeEventListener('message', listener)
        port.removeEventListener('close', lost)
      }
    },
  }
}

/** Announces that the sender holds its liveness lock. */
interface Held {
  readonly meldkit: 'held'
  readonly by: string
}

function isHeld(data: unknown): data is Held {
  const { meldkit, by } = (data ?? {}) as Partial<Held>
  return meldkit === 'held' && typeof by === 'string'
}
