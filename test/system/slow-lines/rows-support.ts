// A server whose clients each have a line of finite speed, in virtual time.

import type { StoreOptions, Transport } from 'meldkit/store'
import { expect } from 'vitest'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import type { VirtualTime } from '../../support/virtual-time'

type Host = Parameters<Transport['start']>[0]

const latencyMs = 20

class Line {
  /** The bytes that have reached the dialing side. */
  received = 0
  breakEveryMs: number | undefined
  onFrame: ((frame: Uint8Array) => void) | undefined
  /** Closes the connection. The next one opens after a second. */
  cut = (): void => {}

  constructor(
    readonly time: VirtualTime,
    public bytesPerSecond: number,
  ) {}

  to(server: Host): Transport {
    const start = async (client: Host) => {
      let isStopped = false
      const connect = (): void => {
        if (!isStopped) this.#connect(server, client, () => void setTimeout(connect, 1000))
      }
      setTimeout(connect)
      return async () => {
        isStopped = true
      }
    }
    return { label: 'line', role: 'client', start }
  }

  #connect(server: Host, client: Host, onClosed: () => void): void {
    let isOpen = true
    const close = (): void => {
      if (!isOpen) return
      isOpen = false
      for (const end of ends) setTimeout(() => end.closed('The line broke.'))
      onClosed()
    }
    const ends: ReturnType<Host['connected']>[] = [server, client].map((host, at) => {
      let freeMs = 0
      const deliver = (frame: Uint8Array): void => {
        if (!isOpen) return
        if (host === server) {
          this.received += frame.length
          this.onFrame?.(frame)
        }
        ends[1 - at]!.frame(frame)
      }
      const afterQueue = (run: () => void) => void setTimeout(run, Math.max(0, freeMs - this.time.now()) + latencyMs)
      const send = (frame: Uint8Array): void => {
        const copy = frame.slice()
        freeMs = Math.max(freeMs, this.time.now()) + (1000 * copy.length) / this.bytesPerSecond
        afterQueue(() => deliver(copy))
      }
      const isIncoming = host === server
      return host.connected({
        label: 'line',
        info: {},
        isIncoming,
        bufferedBytes: () => 0,
        send,
        close: () => afterQueue(close),
      })
    })
    this.cut = close
    if (this.breakEveryMs !== undefined) setTimeout(close, this.breakEveryMs)
  }
}

export async function slowWorld<S>(time: VirtualTime, schema: S, serving: StoreOptions = {}) {
  const { openStore, random, errors, closeAll } = virtualGroup(time)
  const hosts = new Map<string, Host>()
  const listener = (name: string): Transport => ({
    label: 'listener',
    role: 'server',
    async start(host) {
      hosts.set(name, host)
      return async () => {}
    },
  })
  await preload()
  await openStore(schema, {})
  const server = await time.wait(
    openStore(schema, { replica: 'server', members: ['server'], peers: [listener('server')], ...serving }),
  )
  const below = (count: number): number => Math.floor((random() / 2 ** 32) * count)
  const words = Array.from({ length: 4000 }, () => random().toString(36))
  return {
    server,
    listener,
    below,
    /** Returns a compressible string of about this length. */
    prose: (length: number): string => Array.from({ length: length / 7.5 }, () => words[below(words.length)]).join(' '),
    noise: (length: number): Uint8Array => Uint8Array.from({ length }, () => below(256)),
    async client(
      replica: string,
      bytesPerSecond: number,
      given: StoreOptions & { breakEveryMs?: number | undefined; to?: string } = {},
    ) {
      const { breakEveryMs, to = 'server', peers = [], ...options } = given
      const line = Object.assign(new Line(time, bytesPerSecond), { breakEveryMs })
      const store = await time.wait(
        openStore(schema, { replica, ...options, peers: [line.to(hosts.get(to)!), ...peers] }),
      )
      return { store, line }
    },
    /** Calls `tick` twenty times a second until a condition holds. Returns the seconds that this took, or Infinity. */
    async until(holds: () => boolean, secondsMax: number, tick?: () => unknown): Promise<number> {
      for (let ticks = 0; ticks < 20 * secondsMax; ticks++) {
        if (holds()) return ticks / 20
        tick?.()
        await time.pass(50)
      }
      return Infinity
    },
    async end(): Promise<void> {
      expect(errors).toEqual([])
      await closeAll()
    },
  }
}
