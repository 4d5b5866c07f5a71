/** Starts a `worker.ts` process for each measurement, and caches the results so that a run can resume. */
import { execFile } from 'node:child_process'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import type { Peer } from './peers'

/** Resolves to a worker's result. Null if the library lacks the feature, or if the worker failed, which is reported. */
export type Ask = <R>(job: string, peer: Peer, argument: string) => Promise<R | null>

/** `kept` is a cache file with one line per result. Only missing results are measured and appended. */
export function asker(worker: string, kept: string | undefined): Ask {
  const lines = kept !== undefined && existsSync(kept) ? readFileSync(kept, 'utf8').split('\n') : []
  const known = new Map(lines.filter(Boolean).map(line => JSON.parse(line) as [string, unknown]))
  return async <R>(job: string, peer: Peer, argument: string) => {
    const key = [job, peer.name, argument].join(' ')
    if (known.has(key)) return known.get(key) as R | null
    const found = await answerOf<R>(worker, job, peer.name, argument)
    if (kept !== undefined && found !== undefined) appendFileSync(kept, `${JSON.stringify([key, found])}\n`)
    return found ?? null
  }
}

/** Runs one worker. Resolves to undefined if it fails, which is reported. */
export async function answerOf<R>(...args: [worker: string, job: string, peer: string, ...rest: string[]]) {
  const options = { timeout: 600_000, maxBuffer: 1 << 26 }
  try {
    const { stdout } = await run(process.execPath, ['--expose-gc', '--max-old-space-size=4096', ...args], options)
    const line = stdout.split('\n').findLast(line => line.startsWith('result ')) as string
    return JSON.parse(line.slice('result '.length)) as R | null
  } catch (error) {
    const { stderr = '', message } = error as { stderr?: string; message: string }
    const reason = stderr.split('\n').find(line => /Error/.test(line)) ?? stderr.slice(-500)
    console.error(`\n${args[1]} of ${args[2]} failed (${message.split('\n')[0]}): ${reason}`)
    process.exitCode = 1
    return undefined
  }
}

const run = promisify(execFile)
