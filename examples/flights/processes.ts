// Runs each replica as a process with its own data folder. West listens, central connects to it and listens, and east
// connects to both through links that can be cut. Requests and responses are lines on stdin and stdout.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Addresses } from './engines/servers'
import { type Link, linkTo } from './link'
import type { BatchStart, MakeWorld, ReplicaMessage, World } from './messages'
import type { Region } from './regions'

/** The configuration that a process gets as its argument. */
export interface ProcessPlan {
  readonly region: Region
  readonly gates: readonly string[]
  readonly folder: string
  /** Where it listens, 0 for any free port; undefined if it does not. */
  readonly port: number | undefined
  /** The ports to which it connects. */
  readonly to: readonly number[]
  /** The engines that it uses in place of peers. */
  readonly engines?: Addresses
}

/** The servers through which processes sync if they have no direct links. */
export interface Backbone {
  readonly addressesFor: (region: Region) => Addresses
  readonly cut: () => void
  readonly heal: () => void
}

interface Running {
  readonly child: ChildProcess
  readonly asks: Map<number, { readonly answered: (answer: unknown) => void; readonly broken: (error: Error) => void }>
  readonly ended: Promise<void>
  isKilled: boolean
}

/** Starts three processes of this program. */
export async function processes({ gates, begins }: Parameters<MakeWorld>[0], backbone?: Backbone): Promise<World> {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-flights-'))
  const running = new Map<Region, Running>()
  const ports: Record<Region, number> = { west: 0, central: 0, east: 0 }
  const links: Link[] = []
  let asked = 0

  // Whatever ends this program ends its processes and removes their disks.
  const cleanUp = (): void => {
    for (const { child } of running.values()) child.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  }
  const interrupted = (signal: NodeJS.Signals): never => process.exit(signal === 'SIGINT' ? 130 : 143)
  process.on('exit', cleanUp)
  process.on('SIGINT', interrupted)
  process.on('SIGTERM', interrupted)

  async function start(region: Region): Promise<void> {
    if (backbone !== undefined) {
      const engines = backbone.addressesFor(region)
      await startProcess(
        { region, gates, folder: join(folder, region), port: undefined, to: [], engines },
        running,
        begins,
      )
      return
    }
    const to = region === 'west' ? [] : region === 'central' ? [ports.west] : links.map(link => link.port)
    const port = region === 'east' ? undefined : ports[region]
    const plan: ProcessPlan = { region, gates, folder: join(folder, region), port, to }
    ports[region] = await startProcess(plan, running, begins)
  }

  await start('west')
  await start('central')
  if (backbone === undefined)
    for (const region of ['west', 'central'] as const) links.push(await linkTo(() => ports[region]))
  await start('east')

  return {
    start,
    ask(region, kind, what) {
      const { child, asks, isKilled } = running.get(region) as Running
      if (isKilled) return Promise.resolve(undefined)
      const id = ++asked
      return new Promise((answered, broken) => {
        asks.set(id, { answered: answered as (answer: unknown) => void, broken })
        child.stdin?.write(`${JSON.stringify({ id, kind, asked: what })}\n`)
      })
    },
    async kill(region) {
      const one = running.get(region) as Running
      one.isKilled = true
      one.child.kill('SIGKILL')
      await one.ended
    },
    cut() {
      for (const link of links) link.cut()
      backbone?.cut()
    },
    heal() {
      for (const link of links) link.heal()
      backbone?.heal()
    },
    async close() {
      const all = [...running.values()]
      for (const one of all) one.isKilled = true
      for (const { child } of all) child.stdin?.end()
      const late = setTimeout(cleanUp, closeMs)
      await Promise.all(all.map(({ ended }) => ended))
      clearTimeout(late)
      for (const link of links) link.close()
      cleanUp()
      process.off('exit', cleanUp)
      process.off('SIGINT', interrupted)
      process.off('SIGTERM', interrupted)
    },
  }
}

/** How long processes may take to close their stores. */
const closeMs = 5000

/** Starts a process, waits until its store is open, and returns its port. */
async function startProcess(
  plan: ProcessPlan,
  running: Map<Region, Running>,
  begins: (region: Region, message: BatchStart) => void,
): Promise<number> {
  const { region } = plan
  const argv = ['--enable-source-maps', process.argv[1] as string, 'replica', JSON.stringify(plan)]
  const child = spawn(process.execPath, argv, { stdio: ['pipe', 'pipe', 'inherit'] })
  const asks: Running['asks'] = new Map()
  const fail = (reason: string): void => {
    const error = new Error(`The process ${region} ${reason}`)
    for (const { broken } of asks.values()) broken(error)
    asks.clear()
  }
  // It may die while something is written to it.
  child.stdin.on('error', () => undefined)
  const ended = new Promise<void>(resolve => {
    child.once('close', (code, signal) => {
      if (one.isKilled) for (const { answered } of asks.values()) answered(undefined)
      else fail(`exited unexpectedly: ${signal ?? code}.`)
      resolve()
    })
  })
  const one: Running = { child, asks, ended, isKilled: false }
  running.set(region, one)
  return new Promise((resolve, reject) => {
    void ended.then(() => reject(new Error(`The process ${region} did not start.`)))
    createInterface({ input: child.stdout }).on('line', line => {
      const message = JSON.parse(line) as ReplicaMessage
      if (message.kind === 'started') resolve(message.port ?? 0)
      else if (message.kind === 'begins') begins(region, message)
      else if (message.kind === 'broken') fail(`failed: ${message.error}`)
      else {
        asks.get(message.id)?.answered(message.answer)
        asks.delete(message.id)
      }
    })
  })
}
