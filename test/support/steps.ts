// Counts work instead of measuring time: how often the functions, loops and branches of src/ run, from V8's coverage
// counters. The count is the same on every machine. Work inside a built-in, such as copying an array, is not counted.
//
// V8 only counts code that it compiles after coverage has started. So `*.cost.test.ts` files are a separate project,
// which loads this file before src/.

import { type Profiler, Session } from 'node:inspector'

const session = new Session()
session.connect()
session.post('Profiler.enable')
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })

/** Returns the steps since the last call. `isCounted` selects scripts by their URL. */
export function stepsSinceLastCount(isCounted = (url: string) => url.includes('/src/')): number {
  let scripts: readonly Profiler.ScriptCoverage[] = []
  session.post('Profiler.takePreciseCoverage', (error, { result }) => {
    if (error !== null) throw error
    scripts = result
  })
  let steps = 0
  for (const { url, functions } of scripts)
    if (isCounted(url)) for (const { ranges } of functions) for (const { count } of ranges) steps += count
  return steps
}

/** How many steps of src/ the work takes. */
export function stepsOf(work: () => unknown): number {
  stepsSinceLastCount()
  work()
  return stepsSinceLastCount()
}

/** The same for work that is awaited; nothing else may run meanwhile. */
export async function stepsOfAsync(work: () => Promise<unknown>): Promise<number> {
  stepsSinceLastCount()
  await work()
  return stepsSinceLastCount()
}

/** Returns the factor by which the steps grow when the size doubles: 2 for linear work, 4 for quadratic. */
export function growth(work: (size: number) => unknown, size: number): number {
  // A warm-up, so that one-time setup is not counted.
  work(size)
  const [once, twice] = [stepsOf(() => work(size)), stepsOf(() => work(2 * size))]
  return twice / once
}
