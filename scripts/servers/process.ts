// Runs server processes, each with a local port and its own folder. They stop when this process ends, even if it is
// killed. No other process is ever signalled.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, closeSync, mkdtempSync, openSync, readFileSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** How to start one server. */
export interface Recipe {
  readonly name: string
  /** Where clients find it, as `127.0.0.1:4001`. */
  readonly address: string
  readonly command: readonly [program: string, ...args: readonly string[]]
  /** True if this process is serving. Another process may be answering on its port. */
  readonly isReady: (pid: number) => Promise<boolean>
  /** The signal for the final stop. Default `SIGKILL`, since the data is discarded. */
  readonly ends?: NodeJS.Signals
}

/** One server, which may be killed and started again with what it has on disk. */
export interface ServerNode {
  readonly name: string
  readonly address: string
  readonly port: number
  readonly isRunning: () => boolean
  /** Resolves once the server is ready. Rejects if it exits first, or times out. */
  readonly start: (withinMs?: number) => Promise<void>
  /** Sends SIGKILL, and resolves once the process has exited. */
  readonly kill: () => Promise<void>
  /** Stops the process where it stands, by SIGSTOP: connections stay open, and nothing answers. */
  readonly pause: () => void
  readonly resume: () => void
}

/** Some servers and the folder with their data. */
export interface Pen {
  readonly folder: string
  readonly add: (recipe: Recipe) => ServerNode
  /** Ends all that run and removes the folder. */
  readonly stop: () => Promise<void>
}

/**
 * A watchdog that tracks which servers run. When its input closes, it stops them and removes the folder. It is a shell
 * script, so that it works after this process has died.
 */
const guard = `
  left=''
  while read -r what pid signal; do
    case $what in
      started) left="$left $signal:$pid" ;;
      ended)
        others=''
        for each in $left; do [ "\${each#*:}" = "$pid" ] || others="$others $each"; done
        left=$others ;;
    esac
  done
  for each in $left; do kill -s "\${each%%:*}" "\${each#*:}" 2>/dev/null; done
  for attempt in 1 2 3 4 5 6 7 8 9 10; do rm -rf "$1" 2>/dev/null && exit; sleep 0.2; done
`

export function openPen(label: string): Pen {
  const folder = mkdtempSync(join(isRoomy(memory) ? memory : tmpdir(), `meldkit-${label}-`))
  // Servers that run as a user of their own must get to their folder in it.
  chmodSync(folder, 0o755)
  // In a session of its own, so that Ctrl-C does not reach it.
  const guardian = spawn('/bin/sh', ['-c', guard, 'guard', folder], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  })
  const nodes: ServerNode[] = []
  const ending: (() => Promise<void>)[] = []
  return {
    folder,
    add(recipe) {
      const { node, end } = serverNode(recipe, join(folder, `${recipe.name}.log`), line => guardian.stdin.write(line))
      nodes.push(node)
      ending.push(end)
      return node
    },
    async stop() {
      await Promise.all(ending.map(end => end()))
      if (guardian.exitCode !== null) return
      const gone = once(guardian, 'exit')
      guardian.stdin.end()
      await gone
    },
  }
}

/** A folder in memory: data survives a server's restart, and a busy disk cannot slow down the tests. */
const memory = '/dev/shm'

/** Containers often have 64 MB there, which is too little. */
function isRoomy(folder: string): boolean {
  try {
    const { bavail, bsize } = statfsSync(folder)
    return bavail * bsize > 4 * 1024 ** 3
  } catch {
    return false
  }
}

function serverNode(recipe: Recipe, log: string, notifyGuard: (line: string) => void) {
  const { name, address, isReady, ends = 'SIGKILL' } = recipe
  let child: ChildProcess | undefined

  async function end(signal: NodeJS.Signals): Promise<void> {
    if (child === undefined || !isRunning(child)) return
    const gone = once(child, 'exit')
    // A process that was stopped takes no other signal than SIGKILL.
    child.kill('SIGCONT')
    child.kill(signal)
    await gone
  }

  const node: ServerNode = {
    name,
    address,
    port: Number(address.slice(address.lastIndexOf(':') + 1)),
    isRunning: () => child !== undefined && isRunning(child),
    async start(withinMs = 30_000) {
      if (child !== undefined && isRunning(child)) throw new Error(`${name} runs already.`)
      child = await launch(recipe.command, log)
      const { pid } = child
      notifyGuard(`started ${pid} ${ends.slice(3)}\n`)
      child.once('exit', () => notifyGuard(`ended ${pid}\n`))
      const until = performance.now() + withinMs
      while (!(await isReady(pid as number).catch(() => false))) {
        if (!isRunning(child)) throw new Error(`${name} ended before it served:\n${lastOf(log)}`)
        if (performance.now() > until) throw new Error(`${name} does not serve after ${withinMs} ms:\n${lastOf(log)}`)
        await new Promise(resolve => setTimeout(resolve, 20))
      }
    },
    kill: () => end('SIGKILL'),
    pause: () => child?.kill('SIGSTOP'),
    resume: () => child?.kill('SIGCONT'),
  }
  return { node, end: () => end(ends) }
}

/** The server gets its own session, so that Ctrl-C does not reach it. */
async function launch([program, ...args]: Recipe['command'], log: string): Promise<ChildProcess> {
  const output = openSync(log, 'a')
  const child = spawn(program, args, { stdio: ['ignore', output, output], detached: true, cwd: '/' })
  closeSync(output)
  await once(child, 'spawn')
  return child
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null
}

const lastOf = (log: string): string => readFileSync(log, 'utf8').slice(-2000)
