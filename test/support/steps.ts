// Counts work instead of measuring time: how often functions, loops and branches of src/ are run, as V8 counts them for
// coverage. The count is the same on every machine. What engines do inside a built-in, such as copying an array, counts
// as nothing.
//
// V8 counts blocks of what is compiled after it was told to, so the files that use this (`*.cost.test.ts`) are a
// project of their own, which loads this file before src/.

import { type Profiler, Session } from 'node:inspector'

const session = new Session()
session.connect()
session.post('Profiler.enable')
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })

/** The steps since it was asked last. */
function taken(): number {
  let scripts: readonly Profiler.ScriptCoverage[] = []
  session.post('Profiler.takePreciseCoverage', (error, { result }) => {
    if (error !== null) throw error
    scripts = result
  })
  let steps = 0
  for (const { url, functions } of scripts)
    if (url.includes('/src/')) for (const { ranges } of functions) for (const { count } of ranges) steps += count
  return steps
}

/** How many steps of src/ the work takes. */
export function stepsOf(work: () => unknown): number {
  taken()
  work()
  return taken()
}

/** The same for work that is awaited; nothing else may run meanwhile. */
export async function stepsOfAsync(work: () => Promise<unknown>): Promise<number> {
  taken()
  await work()
  return taken()
}

/** How many times as many steps the work takes for twice the size: 2 if it grows evenly, 4 if with the square. */
export function growth(work: (size: number) => unknown, size: number): number {
  // What is made once, such as a table, counts for neither.
  work(size)
  const [once, twice] = [stepsOf(() => work(size)), stepsOf(() => work(2 * size))]
  return twice / once
}
