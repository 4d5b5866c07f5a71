/** Repeats work of a node that has thrown, and that nothing else would repeat, such as the step of a timer. */

import type { Clock } from './platform'
import { type Alarm, alarm } from './timers'

const retryMsMin = 100
const retryMsMax = 30_000

/** Keeps one piece of work per key. All share one timer, whose pause doubles until the failures have stopped. */
export class Retries {
  readonly #work = new Map<string, () => void>()
  #pauseMs = retryMsMin
  #failedMs = -Infinity
  readonly #clock: Clock
  readonly #alarm: Alarm

  constructor(clock: Clock) {
    this.#clock = clock
    this.#alarm = alarm(clock, () => {
      this.#pauseMs = Math.min(2 * this.#pauseMs, retryMsMax)
      for (const key of [...this.#work.keys()]) this.run(key)
    })
  }

  /** @param work must not throw. If it fails again, it adds itself again. */
  add(key: string, work: () => void): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#failedMs > 2 * retryMsMax) this.#pauseMs = retryMsMin
    this.#failedMs = nowMs
    this.#work.set(key, work)
    this.#alarm.set(this.#pauseMs)
  }

  has(key: string): boolean {
    return this.#work.has(key)
  }

  /** Returns true if the latest failure came after a retry. */
  isRepeated(): boolean {
    return this.#pauseMs > retryMsMin
  }

  /** Runs the work of a key now, if there is any. */
  run(key: string): void {
    const work = this.#work.get(key)
    this.delete(key)
    work?.()
  }

  delete(key: string): void {
    this.#work.delete(key)
  }

  stop(): void {
    this.#work.clear()
    this.#alarm.cancel()
  }
}
