/** Long work that can pause. It yields the cost of each step, and returns the result. Decoding one byte costs 1. */
export type Steps<Result> = Generator<number, Result>
