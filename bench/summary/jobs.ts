/** The measurements behind the rows. Each call measures one library once, in new processes. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { answerOf } from '../ask'
import type { Measured } from '../jobs/job'
import { part, type Sequential, type Trace, trace } from '../jobs/traces'
import { longTypist, oneTypist } from '../load/typing'
import { opening } from '../rooms/jobs'
import type { Run } from '../shared/attempts'
import { type Child, startChild, withStarted } from '../shared/children'
import type { Figures } from '../shared/figures'
import { isCpuTime } from '../shared/stopwatch'
import { local } from '../store/jobs'
import type { sessionActions } from './sessions'

export interface Setting {
  /** The folder into which run.mjs has bundled the entry points of all parts. */
  readonly bundles: string
  readonly scale: number
}

export type Measure = (peer: string, setting: Setting) => Promise<Figures>

/** A job on data types. With `column`, it skips its other timed columns. */
export const dataTypes =
  (job: string, column?: string): Measure =>
  async (peer, { bundles, scale }) => {
    const measured = await answerOf<Measured>(join(bundles, 'worker.mjs'), job, peer, String(scale), column ?? '')
    if (!measured) throw new Error(`${peer} has no result in ${job}.`)
    if (/edits, scaled|made up/.test(measured.note ?? '')) process.stderr.write(`${job} ${peer}: ${measured.note}\n`)
    return measured.values
  }

const ofPart =
  (folder: string, job: (run: Run) => Promise<Figures>): Measure =>
  (peer, { bundles, scale }) =>
    job({ file: join(bundles, folder, 'side.mjs'), peer, scale })

export const storeChange = ofPart('store', async run => {
  const { wall, cpu } = await local(run)
  return { us: isCpuTime() ? cpu : wall }
})
export const manyClients = ofPart('load', oneTypist(700))
export const manyKeystrokes = ofPart('load', longTypist(700))
export const manyRooms = ofPart('rooms', opening(1000))

type Session = Child<ReturnType<typeof sessionActions>>

/** The first edits of some traces, each in a process of its own. `ms` is their sum. */
export const cold =
  (action: 'edit' | 'update' | 'receive' | 'sync', names: readonly Sequential[], edits: number): Measure =>
  async (peer, { bundles, scale }) => {
    const inProcess = <R>(work: (session: Session) => Promise<R>): Promise<R> =>
      withStarted([startChild(join(bundles, 'summary', 'side.mjs'), [peer], ['--expose-gc']) as Promise<Session>], work)
    const count = Math.ceil(edits * scale)
    const times: Record<string, number> = {}
    for (const name of names) {
      const some = await remembered(`${name} ${count}`, () => firstEdits(name, count))
      if (action === 'receive') {
        const record = () => inProcess(session => session.call('record', some))
        const updates = await remembered(`${name} ${count} ${peer}`, record)
        times[name] = await inProcess(session => session.call('receive', updates, some.end))
      } else times[name] = await inProcess(session => session.call(action, some))
    }
    return { ...times, ms: Object.values(times).reduce((sum, ms) => sum + ms) }
  }

function firstEdits(name: Sequential, count: number): Trace {
  const all = trace(name, 1)
  if (all === undefined) throw new Error(`The trace ${name} is missing. See bench/README.md.`)
  return part(all, count)
}

const inputs = new Map<string, unknown>()

async function remembered<T>(key: string, make: () => T | Promise<T>): Promise<T> {
  if (!inputs.has(key)) inputs.set(key, await make())
  return inputs.get(key) as T
}

/** Each package is found from `cwd`. Meldkit's own name leads to the built files, through its `exports`. */
const packages: Readonly<Record<string, { readonly cwd: string; readonly names: Readonly<Record<string, string>> }>> = {
  meldkit: { cwd: '.', names: { meldkit: 'change', 'meldkit/store': 'open' } },
  yjs: { cwd: 'bench', names: { yjs: 'Doc' } },
}

export const importing: Measure = async peer => {
  const { cwd, names } = packages[peer] as (typeof packages)[string]
  const program = `
    const cpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000
    const now = () => (${isCpuTime()} ? cpuMs() : performance.now())
    const [found, startMs] = [[], now()]
    for (const [name, used] of ${JSON.stringify(Object.entries(names))}) found.push((await import(name))[used])
    const ms = now() - startMs
    if (found.some(value => typeof value !== 'function')) throw new Error('An export is missing.')
    console.log(ms)`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { cwd })
  return { ms: Number(stdout) }
}
