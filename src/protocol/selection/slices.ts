/**
 * Long work runs in slices, so that one client never blocks a server. A step has no clock, so work is measured in
 * tested rows.
 */

/** Work that can pause. It yields the cost of each slice. */
export type Slices<Result = void> = Generator<number, Result, void>

/** Work that outlasts a step. It reads only immutable versions, so its result does not depend on when it runs. */
export interface Job<Result> {
  readonly slices: Slices<Result>
  done?: { readonly result: Result }
}

/** Runs one slice of a job, and returns its cost. */
function advance<Result>(job: Job<Result>): number {
  const next = job.slices.next()
  if (!next.done) return next.value
  job.done = { result: next.value }
  return 0
}

/** Runs a job until it is done, or has cost `rowsMax`. Returns its cost. */
export function runTurn(job: Job<unknown>, rowsMax: number): number {
  let cost = 0
  while (!job.done && cost < rowsMax) cost += advance(job)
  return cost
}

/** Does some work without a pause. */
export function atOnce<Result>(slices: Slices<Result>): Result {
  const job: Job<Result> = { slices }
  while (!job.done) advance(job)
  return job.done.result
}

/** Returns the result of a job. All who wait for it share its remaining work. */
export function* resultOf<Result>(job: Job<Result>): Slices<Result> {
  while (!job.done) yield advance(job)
  return job.done.result
}

/** Runs some work, and also returns its cost. */
export function* withCost<Result>(slices: Slices<Result>): Slices<readonly [result: Result, cost: number]> {
  for (let cost = 0; ; ) {
    const next = slices.next()
    if (next.done) return [next.value, cost]
    cost += next.value
    yield next.value
  }
}

/** Visits some items. `visit` returns the cost of one. */
export function* eachInSlices<Item>(items: Iterable<Item>, sliceRows: number, visit: (item: Item) => number): Slices {
  let cost = 0
  for (const item of items) {
    cost += visit(item)
    if (cost < sliceRows) continue
    yield cost
    cost = 0
  }
  if (cost > 0) yield cost
}
