// Counts work instead of measuring time: how often the functions, loops and branches of src/ run, from V8's coverage
// counters. The count hardly depends on the machine. Work inside a built-in, such as copying an array, is not counted.
//
// V8 only counts code that it compiles after coverage has started. So `*.cost.test.ts` files are a separate project,
// which loads this file before src/.

import { type Profiler, Session } from 'node:inspector'
import { setFlagsFromString } from 'node:v8'

const session = new Session()
session.connect()
session.post('Profiler.enable')
const startCounting = () => session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
startCounting()

/**
 * Stops V8's optimizer, and returns a function that starts it again. Optimized functions count a few percent fewer
 * steps, and the machine's load decides when they are ready.
 */
export function stopOptimizer(): () => void {
  setFlagsFromString('--no-opt')
  // This discards the code that is optimized already.
  startCounting()
  return () => setFlagsFromString('--opt')
}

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
