// Ports, channels, sockets and locks in memory. They need no real time, and count what is in use.

import { getEventListeners } from 'node:events'

/** Two entangled ports. */
export function fakePorts() {
  class Port extends EventTarget {
    postMessage(data: unknown): void {
      const other = pair.find(port => port !== this)
      setImmediate(() => other?.dispatchEvent(Object.assign(new Event('message'), { data })))
    }
  }
  const pair = [new Port(), new Port()]
  const count = () => pair.flatMap(port => ['message', 'close'].flatMap(type => getEventListeners(port, type))).length
  return { pair, count }
}

/** Channels that all have the same name. */
export function fakeChannels() {
  const open = new Set<BroadcastChannel>()
  class BroadcastChannel {
    onmessage: ((event: never) => void) | null = null
    constructor() {
      open.add(this)
    }
    postMessage(data: unknown): void {
      if (!open.has(this)) throw new Error('The channel is closed.')
      for (const other of open)
        if (other !== this) setImmediate(() => open.has(other) && other.onmessage?.({ data } as never))
    }
    close(): void {
      open.delete(this)
    }
  }
  return { BroadcastChannel, count: () => open.size }
}

/** Sockets to a server that accepts, refuses or ignores every attempt. `error` refuses without a `close` event. */
export function fakeSockets(server: 'open' | 'refused' | 'silent' | 'error') {
  const all: WebSocket[] = []
  class WebSocket {
    readonly madeMs = performance.now()
    isClosed = false
    binaryType = ''
    bufferedAmount = 0
    onopen: ((event: never) => void) | null = null
    onclose: ((event: never) => void) | null = null
    onmessage = null
    onerror: ((event: never) => void) | null = null
    constructor() {
      all.push(this)
      if (server === 'open') setImmediate(() => this.onopen?.({} as never))
      if (server === 'error') setImmediate(() => this.onerror?.({} as never))
      if (server === 'refused') this.close()
    }
    send(): void {
      if (this.isClosed) throw new Error('The socket is closed.')
    }
    close(): void {
      if (!this.isClosed) setImmediate(() => this.onclose?.({ reason: '', code: 1006 } as never))
      this.isClosed = true
    }
    terminate(): void {}
  }
  return { WebSocket, all }
}

/** Web Locks as tabs use them: each holds its own, and waits for those of its peers. */
export function fakeLivenessLocks() {
  const held = new Set<string>()
  const waiting = new Map<() => Promise<void>, string>()
  function release(name: string): void {
    held.delete(name)
    for (const [hold, wanted] of waiting) if (wanted === name && waiting.delete(hold)) void hold()
  }
  return {
    async request(name: string, { signal }: { readonly signal?: AbortSignal }, hold: () => Promise<void>) {
      if (held.has(name)) {
        waiting.set(hold, name)
        signal?.addEventListener('abort', () => waiting.delete(hold))
        return
      }
      held.add(name)
      await new Promise(setImmediate)
      await hold()
      release(name)
    },
    query: async () => ({ held: [...held].map(name => ({ name })) }),
    /** Releases the lock of the tab with this index, as a browser does after a crash. */
    crash: (tab: number) => release([...held][tab]!),
    count: () => held.size + waiting.size,
  }
}
