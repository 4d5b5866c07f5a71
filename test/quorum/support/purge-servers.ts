// Servers in memory with their own clocks and generations, for the tests of `purge`.

import type { BucketBackend } from 'meldkit/quorum'

export type Servers = Readonly<Record<string, BucketBackend>>

export interface Request {
  readonly server: string
  readonly method: keyof BucketBackend
  readonly key: string
  /** The text that a write stores. */
  readonly next?: string | undefined
}

export type Network = <Answer>(send: () => Promise<Answer>, request: Request) => Promise<Answer>

export class Machine {
  readonly texts = new Map<string, string>()
  generation = 1
  offsetMs = 0

  empty(): void {
    this.texts.clear()
    this.generation++
  }

  /** Returns the stored keys, without those that a server always keeps. */
  keys(): string[] {
    return [...this.texts.keys()].filter(key => key !== '~server' && key !== '~members').sort()
  }
}

export function machinesOf(now: () => number, count = 3, pageMax = 4) {
  const machines = Object.fromEntries([...'abcde'.slice(0, count)].map(name => [name, new Machine()]))
  function backendOf(machine: Machine): BucketBackend {
    const { texts } = machine
    function swap(key: string, expected: string | undefined, next: string | undefined): boolean {
      if (texts.get(key) !== expected) return false
      return next === undefined ? texts.delete(key) : Boolean(texts.set(key, next))
    }
    return {
      get: async key => texts.get(key),
      compareAndSet: async (key, expected, next) => swap(key, expected, next),
      replace: async (key, expected, next, generation) =>
        generation === `${machine.generation}` && swap(key, expected, next),
      inspect: async (key, other) => ({
        text: texts.get(key),
        other: other === undefined ? undefined : texts.get(other),
        generation: `${machine.generation}`,
        now: 1_800_000_000_000 + now() + machine.offsetMs,
      }),
      async scanKeys(prefix, cursor) {
        const all = [...texts.keys()].filter(key => key.startsWith(prefix) && (cursor === undefined || key > cursor))
        const keys = all.sort().slice(0, pageMax)
        return { keys, cursor: all.length > pageMax ? keys.at(-1) : undefined }
      },
    }
  }
  const servers: Servers = Object.fromEntries(Object.entries(machines).map(([name, each]) => [name, backendOf(each)]))
  return { machines, servers, stored: () => Object.values(machines).flatMap(machine => machine.keys()) }
}

/** Returns backends whose requests all pass through a network. */
export function through(servers: Servers, network: Network): Servers {
  const wrap = (to: BucketBackend, server: string): BucketBackend => ({
    get: key => network(() => to.get(key), { server, method: 'get', key }),
    compareAndSet: (key, expected, next) =>
      network(() => to.compareAndSet(key, expected, next), { server, method: 'compareAndSet', key, next }),
    replace: (key, expected, next, generation) =>
      network(() => to.replace(key, expected, next, generation), { server, method: 'replace', key, next }),
    inspect: (key, other) => network(() => to.inspect(key, other), { server, method: 'inspect', key }),
    scanKeys: (key, cursor) => network(() => to.scanKeys(key, cursor), { server, method: 'scanKeys', key }),
  })
  return Object.fromEntries(Object.entries(servers).map(([server, backend]) => [server, wrap(backend, server)]))
}

export const down = (): Promise<never> => Promise.reject(new Error('The server is down.'))

/** A network in which the named servers reject every request. */
export const lacking =
  (names: string): Network =>
  (send, { server }) =>
    names.includes(server) ? down() : send()
