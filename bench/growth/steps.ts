/** Measures one step after the other, and ends where one takes too long. */
import type { AnyActions, Child } from '../shared/children'
import type { Figures } from '../shared/figures'

/** The figures that a job has so far. */
export type Found = Record<string, number | undefined>

/** Names the figure that some work leads to. */
export type Step = <R>(id: string, work: Promise<R>) => Promise<R>

/** Stands for a time above the limit. */
export const over = Number.POSITIVE_INFINITY

class TooLong extends Error {}

/**
 * Returns what the job has found. Where a step takes too long, its figure is `over`, and those after it are missing.
 */
export async function inSteps(job: (step: Step, found: Found) => Promise<void>): Promise<Figures> {
  const found: Found = {}
  const step: Step = async (id, work) => {
    try {
      return await work
    } catch (error) {
      if (error instanceof TooLong) found[id] = over
      throw error
    }
  }
  try {
    await job(step, found)
  } catch (error) {
    if (!(error instanceof TooLong)) throw error
  }
  return found
}

/** Adds a timeout to the commands of a process. */
export const limited = <All extends AnyActions>(process: Child<All>, limitMs: number): Child<All> => ({
  call: (action, ...args) => within(limitMs, action, process.call(action, ...args)),
  end: process.end,
})

async function within<R>(limitMs: number, what: string, work: Promise<R>): Promise<R> {
  let timer: ReturnType<typeof setTimeout> | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new TooLong(`${what} took more than ${limitMs} ms.`)), limitMs)
  })
  try {
    return await Promise.race([work, late])
  } finally {
    clearTimeout(timer)
  }
}
