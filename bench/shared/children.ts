/** Starts the processes of a measurement, sends them commands, and ends them. */
import { fork } from 'node:child_process'

export type AnyActions = { readonly [action: string]: (...args: never[]) => unknown }

/** A process and its commands. */
export interface Child<All extends AnyActions> {
  readonly call: <A extends keyof All & string>(
    action: A,
    ...args: Parameters<All[A]>
  ) => Promise<Awaited<ReturnType<All[A]>>>
  readonly end: () => Promise<void>
}

interface Waiting {
  readonly resolve: (result: never) => void
  readonly reject: (error: Error) => void
}

/** Starts a process, which calls `answer` with its actions; resolves when it listens. */
export async function startChild<All extends AnyActions>(
  file: string,
  args: readonly string[],
  nodeArgs: readonly string[] = [],
): Promise<Child<All>> {
  // For profiles: MELDKIT_BENCH_NODE="--cpu-prof --cpu-prof-dir=.reports/profiles".
  const execArgv = (process.env.MELDKIT_BENCH_NODE ?? '').split(' ').filter(option => option !== '')
  // Some libraries log to stdout, so show only errors.
  const child = fork(file, args, {
    serialization: 'advanced',
    execArgv: [...nodeArgs, ...execArgv],
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  const waiting = new Map<number, Waiting>()
  let asked = 0
  const gone = new Promise<void>(resolve => child.on('exit', () => resolve()))
  const ready = new Promise<void>((resolve, reject) => waiting.set(0, { resolve: resolve as never, reject }))
  child.on('message', (message: { id: number; result?: unknown; error?: string }) => {
    const { resolve, reject } = waiting.get(message.id) as Waiting
    waiting.delete(message.id)
    if (message.error === undefined) resolve(message.result as never)
    else reject(new Error(message.error))
  })
  child.on('exit', code => {
    for (const { reject } of waiting.values()) reject(new Error(`A process of ${args.join(' ')} ended with ${code}.`))
  })
  await ready
  return {
    call: (action, ...args) =>
      new Promise((resolve, reject) => {
        const id = ++asked
        waiting.set(id, { resolve, reject })
        child.send({ id, action, args })
      }),
    async end() {
      if (child.connected) child.disconnect()
      const timer = setTimeout(() => child.kill('SIGKILL'), 2000)
      await gone
      clearTimeout(timer)
    },
  }
}

/** Runs `work` with processes that are starting, and ends them. */
export async function withStarted<C extends Pick<Child<AnyActions>, 'end'>, R>(
  starting: readonly Promise<C>[],
  work: (...children: C[]) => Promise<R>,
): Promise<R> {
  const children = await Promise.all(starting)
  try {
    return await work(...children)
  } finally {
    await Promise.all(children.map(child => child.end()))
  }
}
