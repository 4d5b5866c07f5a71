// The locks and the broadcast channels that the tabs of one browser share, in virtual time. A crash releases both.

import { type BroadcastChannelOptions, broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { localLocks } from '../../../src/rooms/client/host'
import type { Peer } from './network'
import type { Process, Time } from './time'

/** As a peer, it connects the plain stores of its tabs. */
export interface Browser extends Peer {
  readonly tabs: (process: Process) => BroadcastChannelOptions
}

interface Port {
  readonly name: string
  readonly process: Process
  readonly onmessage: ((event: never) => void) | null
}

export function browser(time: Time): Browser {
  const locks = localLocks()
  const held = new Set<{ readonly name: string }>()
  const ports = new Set<Port>()

  const locksOf = (process: Process): NonNullable<BroadcastChannelOptions['locks']> => ({
    query: async () => ({ held: [...held] }),
    async request(name, options, hold) {
      const lock = { name }
      await locks.request(name, options, async () => {
        if (!process.isAlive()) return
        held.add(lock)
        await new Promise<void>((resolve, reject) => {
          process.onCrash(resolve)
          process.deliver(() => hold().then(resolve, reject))
        }).finally(() => held.delete(lock))
      })
      if (!process.isAlive()) await new Promise(() => {})
    },
  })

  const channelOf = (process: Process) =>
    class {
      onmessage: Port['onmessage'] = null
      readonly process = process

      constructor(readonly name: string) {
        if (process.isAlive()) ports.add(this)
        process.onCrash(() => this.close())
      }

      postMessage(message: unknown): void {
        if (process.isSuspended()) process.deliver(() => this.postMessage(message))
        if (process.isSuspended() || !ports.has(this)) return
        const others = [...ports].filter(port => port !== this && port.name === this.name)
        const copies = others.map(port => ({ port, data: structuredClone(message) }))
        if (copies.length === 0) return
        time.after(1, () => {
          for (const { port, data } of copies)
            port.process.deliver(() => ports.has(port) && port.onmessage?.({ data } as never))
        })
      }

      close(): void {
        ports.delete(this)
      }
    }

  const tabs: Browser['tabs'] = process => ({
    locks: locksOf(process),
    BroadcastChannel: channelOf(process),
    // Otherwise the backoff would depend on real time.
    stableMs: 0,
  })
  return { tabs, transport: process => broadcastChannel('doc', tabs(process)) }
}
