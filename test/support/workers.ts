// A pool of worker threads for long simulations.

import { Worker } from 'node:worker_threads'

/** Idle workers are reused, since a new one would compile everything again. They do not keep the process alive. */
const idle: Worker[] = []

/** Sends jobs to workers that run `program`, until none is left or `take` ends the run. Each job has one result. */
export async function share<Job, Result>(
  program: URL,
  jobs: Iterator<Job>,
  workers: number,
  take: (result: Result) => boolean,
): Promise<void> {
  let isOver = false
  const one = () =>
    new Promise<void>((resolve, reject) => {
      const worker = idle.pop() ?? new Worker(program)
      const next = () => {
        const { done, value } = isOver ? { done: true, value: undefined } : jobs.next()
        if (done !== true) {
          worker.postMessage(value)
          return
        }
        worker.removeAllListeners('message').removeAllListeners('error')
        worker.unref()
        idle.push(worker)
        resolve()
      }
      worker.ref()
      worker.on('error', reject)
      worker.on('message', (result: Result) => {
        if (!take(result)) isOver = true
        next()
      })
      next()
    })
  await Promise.all(Array.from({ length: workers }, one))
}
