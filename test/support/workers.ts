// Shares work out to threads that run the program anew: for long runs over many schedules.

import { Worker } from 'node:worker_threads'

/**
 * Those without work, kept for the next: a new one would compile everything once more. They do not keep the process
 * alive.
 */
const idle: Worker[] = []

/**
 * Gives jobs to workers that run `program` until there are no more, or `take` says that it is enough. Each job is
 * answered by one result.
 */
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
