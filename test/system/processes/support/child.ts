// The parent's handle on a child process with a store.

import { type ChildProcess, fork } from 'node:child_process'
import type { LocalOrder, Order, Report, Shown, StrongOrder, WorkerConfig } from './orders'

type ReportOf<K extends Report['kind']> = Extract<Report, { readonly kind: K }>

export interface Child {
  readonly name: string
  readonly session: string
  readonly port: number
  readonly isAlive: () => boolean
  /** Undefined when it died before it answered. */
  readonly make: (order: LocalOrder) => Promise<ReportOf<'made'> | undefined>
  readonly ask: (order: StrongOrder) => Promise<ReportOf<'answered'> | undefined>
  readonly show: () => Promise<Shown | undefined>
  /** Kills the process. Resolves once it has exited and all its messages have arrived. */
  readonly kill: () => Promise<void>
}

export interface ChildEvents {
  readonly safe: (report: ReportOf<'safe'>, name: string) => void
  readonly wrong: (text: string) => void
}

/** Starts a process; resolves when its store is open. Rejects when it ends before. */
export function startChild(file: string, config: WorkerConfig, events: ChildEvents): Promise<Child> {
  const process = fork(file, [JSON.stringify(config)], {
    execArgv: ['--enable-source-maps'],
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
  })
  const asked = new Map<number, (report: Report | undefined) => void>()
  let lastId = 0
  let isAlive = true
  let isWanted = true
  let lastWords = ''
  process.stderr?.on('data', (data: Buffer) => {
    lastWords = `${lastWords}${data}`.slice(-2000)
  })
  const gone = goneOf(process).then(() => {
    isAlive = false
    for (const answer of asked.values()) answer(undefined)
    if (isWanted) events.wrong(`${config.name} ended by itself (${process.exitCode}): ${lastWords}`)
  })

  function order(given: Omit<Order, 'id'>): Promise<Report | undefined> {
    if (!isAlive || !process.connected) return Promise.resolve(undefined)
    const id = ++lastId
    return new Promise(resolve => {
      asked.set(id, resolve)
      process.send({ ...given, id }, () => {})
    })
  }

  return new Promise((resolve, reject) => {
    void gone.then(() => reject(new Error(`${config.name} ended before it was open: ${lastWords}`)))
    process.on('message', (report: Report) => {
      if (report.kind === 'safe') events.safe(report, config.name)
      else if (report.kind === 'wrong') events.wrong(report.text)
      else if (report.kind === 'open') {
        const { port, session } = report
        resolve({
          ...{ name: config.name, port, session },
          isAlive: () => isAlive,
          make: given => order(given) as Promise<ReportOf<'made'> | undefined>,
          ask: given => order(given) as Promise<ReportOf<'answered'> | undefined>,
          show: async () => ((await order({ do: 'show' })) as ReportOf<'shown'> | undefined)?.shown,
          async kill() {
            isWanted = false
            process.kill('SIGKILL')
            await gone
          },
        })
      } else {
        asked.get(report.id)?.(report)
        asked.delete(report.id)
      }
    })
  })
}

/** Resolves once the process has exited and all its messages have arrived. */
async function goneOf(process: ChildProcess): Promise<void> {
  await Promise.all([
    new Promise(resolve => process.once('close', resolve)),
    new Promise(resolve => process.once('disconnect', resolve)),
  ])
}
