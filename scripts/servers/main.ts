// `npm run servers` runs real servers on free local ports, until Ctrl-C, `-- --stop`, or the exit of its parent.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { askToStop, isListening, listenForStop } from './control'
import type { ServerGroup } from './group'
import { type Kind, kinds, missing } from './programs'
import { startServers } from './start'

const usage = `npm run servers                       starts ${kinds.join(', ')}
npm run servers -- --only etcd,nats   starts these alone
npm run servers -- --stop             ends what runs

Their data are in a temporary folder and go with them. The addresses are in .generated/servers.json, too.`

/** The control port, and the addresses of the running servers by kind. */
interface Running {
  readonly control: number
  readonly addresses: Readonly<Record<string, readonly string[]>>
}

/** Runs the command in the project's folder, and resolves to its exit code. */
export async function main(root: string, args: readonly string[]): Promise<number> {
  const file = join(root, '.generated', 'servers.json')
  try {
    const options = { only: { type: 'string' }, stop: { type: 'boolean' }, help: { type: 'boolean' } } as const
    const { values } = parseArgs({ args: [...args], options })
    if (values.help) console.log(usage)
    else if (values.stop) await stopRunning(file)
    else await serve(file, values.only === undefined ? kinds : chosen(values.only))
    return 0
  } catch (error) {
    console.error((error as Error).message)
    return 2
  }
}

function chosen(only: string): readonly Kind[] {
  const names = only.split(',')
  const strange = names.find(name => !kinds.some(kind => kind === name))
  if (strange !== undefined) throw new Error(`--only takes ${kinds.join(', ')}; got ${JSON.stringify(strange)}.`)
  return kinds.filter(kind => names.includes(kind))
}

async function serve(file: string, wanted: readonly Kind[]): Promise<void> {
  const before = controlOf(file)
  if (before !== undefined && (await isListening(before)))
    throw new Error(`They run already, see ${file}. To end them: npm run servers -- --stop`)
  const ended = endOfUse()
  const control = await listenForStop(() => ended.end('--stop'))
  const groups: ServerGroup[] = []
  mkdirSync(join(file, '..'), { recursive: true })
  try {
    const addresses: Record<string, readonly string[]> = {}
    for (const kind of wanted) {
      const reason = missing(kind)
      if (reason !== undefined) {
        console.log(`${kind.padEnd(10)} skipped: ${reason}`)
        continue
      }
      const group = await startServers(kind)
      groups.push(group)
      addresses[kind] = group.nodes.map(node => node.address)
      console.log(`${kind.padEnd(10)} ${addresses[kind].join(' ')}`)
      writeFileSync(file, JSON.stringify({ control, addresses } satisfies Running, null, 2))
      if (ended.isOver()) break
    }
    console.log('Ctrl-C ends them, and: npm run servers -- --stop')
    console.log(`They end: ${await ended.reason}.`)
  } finally {
    await Promise.all(groups.map(group => group.stop()))
    rmSync(file, { force: true })
  }
}

/** Detects when the servers must stop: on request, on a signal, or when the parent process exits. */
function endOfUse() {
  const parent = process.ppid
  let over = false
  let finish: (why: string) => void
  const reason = new Promise<string>(resolve => {
    finish = resolve
  })
  function end(why: string): void {
    over = true
    clearInterval(watch)
    finish(why)
  }
  const watch = setInterval(() => process.ppid !== parent && end('who started them is gone'), 250)
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => end(signal))
  return { reason, end, isOver: () => over }
}

async function stopRunning(file: string): Promise<void> {
  const control = controlOf(file)
  const hasStopped = control !== undefined && (await askToStop(control))
  console.log(hasStopped ? 'The servers have ended.' : 'No servers run.')
}

function controlOf(file: string): number | undefined {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as Running).control
  } catch {
    return undefined
  }
}
