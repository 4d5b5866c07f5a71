/** Schedules input. */
import { FewSet } from '../few'
import type { Link } from './link'

/** Processes the input of links round robin. Together they get `bytesMax` per turn of the event loop. */
export class InputScheduler {
  /** In the order in which they get their turn. */
  readonly queue = new FewSet<Link>()
  #left: number
  #isPlanned = false
  #isRunning = false
  readonly #bytesMax: number
  readonly #soon: (run: () => void) => void

  constructor(bytesMax: number, soon: (run: () => void) => void) {
    this.#bytesMax = bytesMax
    this.#soon = soon
    this.#left = bytesMax
  }

  waiting(link: Link): void {
    if (!this.#isRunning && this.#left > 0 && this.queue.size === 0) this.#runAlone(link)
    else {
      this.queue.add(link)
      if (!this.#isRunning && this.#left > 0) this.#run()
    }
  }

  #run(): void {
    const { queue } = this
    this.#isRunning = true
    try {
      while (this.#left > 0 && queue.size > 0) {
        const share = Math.max(1, Math.floor(this.#left / queue.size))
        for (const each of [...queue]) {
          queue.delete(each)
          this.#left -= each.turn(share)
          if (each.isWaiting()) queue.add(each)
          if (this.#left <= 0) break
        }
      }
    } finally {
      this.#isRunning = false
      // Refills the budget even if nothing is queued, because later input draws on it. That can wait until half is
      // used.
      if (2 * this.#left < this.#bytesMax) this.#plan()
    }
  }

  /** A fast path without the queue, since usually only one link has input. */
  #runAlone(link: Link): void {
    this.#isRunning = true
    try {
      this.#left -= link.turn(this.#left)
      if (link.isWaiting()) this.queue.add(link)
    } finally {
      this.#isRunning = false
    }
    if (this.queue.size > 0 || 2 * this.#left < this.#bytesMax) this.#run()
  }

  #plan(): void {
    if (this.#isPlanned) return
    this.#isPlanned = true
    this.#soon(() => {
      this.#isPlanned = false
      this.#left = this.#bytesMax
      this.#run()
    })
  }
}
