// Processes with stores, each connected to each through a proxy that can be cut.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Child, type ChildEvents, startChild } from './child'
import { type CuttingProxy, cuttingProxy } from './proxy'

export interface ClusterOptions {
  readonly file: string
  readonly names: readonly string[]
  /** The initial members. The remaining processes may be added later. */
  readonly members: readonly string[]
  readonly isLying: boolean
  /** True if both processes of a pair connect to each other. Otherwise only the one with the later name connects. */
  readonly isDouble: boolean
}

export interface Cluster {
  readonly get: (name: string) => Child | undefined
  readonly alive: () => readonly Child[]
  readonly start: (name: string) => Promise<void>
  readonly kill: (name: string) => Promise<void>
  /** Deletes the disk of a killed process. */
  readonly wipe: (name: string) => void
  readonly hold: (from: string, to: string) => void
  readonly drop: (one: string, other: string) => void
  readonly heal: () => void
  readonly end: () => Promise<void>
}

/** Creates the proxies, but starts no process. */
export async function makeCluster(options: ClusterOptions, events: ChildEvents): Promise<Cluster> {
  const { file, names, members, isLying, isDouble } = options
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-rounds-'))
  const children = new Map<string, Child>()
  /** The proxies, by client and server. */
  const ways = new Map<string, CuttingProxy>()
  for (const from of names)
    for (const to of names) if (from > to || (isDouble && from !== to)) ways.set(`${from}>${to}`, await cuttingProxy())

  const pathOf = (name: string): string => join(folder, name)
  const aim = (name: string, port: number | undefined): void => {
    for (const [way, proxy] of ways) if (way.endsWith(`>${name}`)) proxy.aim(port)
  }

  async function kill(name: string): Promise<void> {
    const child = children.get(name)
    children.delete(name)
    await child?.kill()
    aim(name, undefined)
  }

  return {
    get: name => children.get(name),
    alive: () => [...children.values()],
    async start(name) {
      const others = [...ways].filter(([way]) => way.startsWith(`${name}>`))
      const addresses = others.map(([, { port }]) => `ws://127.0.0.1:${port}`)
      const child = await startChild(file, { name, members, folder: pathOf(name), ways: addresses, isLying }, events)
      children.set(name, child)
      aim(name, child.port)
    },
    kill,
    wipe: name => rmSync(pathOf(name), { recursive: true, force: true }),
    hold(from, to) {
      ways.get(`${from}>${to}`)?.hold('there')
      ways.get(`${to}>${from}`)?.hold('back')
    },
    drop(one, other) {
      ways.get(`${one}>${other}`)?.drop()
      ways.get(`${other}>${one}`)?.drop()
    },
    heal() {
      for (const proxy of ways.values()) proxy.heal()
    },
    async end() {
      await Promise.all([...children.keys()].map(kill))
      await Promise.all([...ways.values()].map(proxy => proxy.close()))
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
