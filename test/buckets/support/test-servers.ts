// Servers in memory for the tests of `buckets`, with switches for their faults.

import type { BucketBackend } from 'meldkit/quorum'

export type Method = keyof BucketBackend
/** Runs one request. `send` reaches the server. */
export type Route = (send: () => Promise<unknown>, server: string, method: Method, key: string) => Promise<unknown>

export class TestServer {
  texts = new Map<string, string>()
  generation = 1
  skewMs = 0

  /** Returns a function that restarts the server with its current data. */
  backUp(): (options?: { keepsGeneration?: boolean }) => void {
    const texts = new Map(this.texts)
    return ({ keepsGeneration = false } = {}) => {
      this.texts = new Map(texts)
      if (!keepsGeneration) this.generation++
    }
  }

  empty(): void {
    this.texts = new Map()
    this.generation++
  }

  /** Returns the stored keys that belong to a user's key. */
  keys(): string[] {
    return [...this.texts.keys()].filter(key => /^~[bs]\/(?!~server|~members)/.test(key))
  }

  swap(key: string, expected: string | undefined, next: string | undefined): boolean {
    if (this.texts.get(key) !== expected) return false
    if (next === undefined) this.texts.delete(key)
    else this.texts.set(key, next)
    return true
  }

  readonly backend: BucketBackend = {
    get: async key => this.texts.get(key),
    compareAndSet: async (key, expected, next) => this.swap(key, expected, next),
    replace: async (key, expected, next, generation) =>
      generation === `${this.generation}` && this.swap(key, expected, next),
    inspect: async (key, other) => ({
      text: this.texts.get(key),
      other: other && this.texts.get(other),
      generation: `${this.generation}`,
      now: Math.floor(Date.now() + this.skewMs),
    }),
    scanKeys: async (prefix, cursor = '') => {
      const keys = [...this.texts.keys()].filter(key => key > cursor && key.startsWith(prefix))
      const page = keys.sort().slice(0, 100)
      return { keys: page, cursor: keys.length > 100 ? page.at(-1) : undefined }
    },
  }
}

export function testServers(names = ['eu', 'us', 'ap']) {
  const servers: Record<string, TestServer> = Object.fromEntries(names.map(name => [name, new TestServer()]))
  const requests: string[] = []

  /** Returns all backends. Only the `reached` ones answer, and they come first. */
  function backends(reached = names, route: Route = send => send()): Record<string, BucketBackend> {
    const wrap = (name: string): BucketBackend => {
      const functions = Object.entries(servers[name]!.backend).map(([method, run]) => [
        method,
        async (key: string, ...rest: unknown[]) => {
          if (!reached.includes(name)) throw new Error('The server is unreachable.')
          requests.push(`${name} ${method}`)
          return route(() => run(key, ...rest), name, method as Method, key)
        },
      ])
      return Object.fromEntries(functions)
    }
    return Object.fromEntries([...new Set([...reached, ...names])].map(name => [name, wrap(name)]))
  }

  const snapshot = () => Object.values(servers).map(server => new Map(server.texts))
  return { servers, requests, backends, snapshot }
}
