/**
 * How long an engine waits for an answer: never longer than it may, and not after it was closed.
 *
 * Clients have deadlines of their own, which some of their ways do not keep.
 */

/** Awaits answers for one engine. */
export interface Answers {
  /** What the call gives. Rejects when the time is over, or as below; the call may go on, and nobody hears of it. */
  readonly within: <T>(ms: number, call: () => Promise<T>) => Promise<T>
  /** Waits, or less when the engine is closed. */
  readonly pause: (ms: number) => Promise<void>
  /** Nothing that is awaited now will be answered. */
  readonly interrupt: (reason: string) => void
  readonly isClosed: () => boolean
  /** Interrupts for good. */
  readonly close: () => void
}

/** Begins to await. */
export function answers(): Answers {
  const waiting = new Set<(reason: string) => void>()
  let isClosed = false

  function within<T>(ms: number, call: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const over = (reason: string) => {
        settle()
        reject(new Error(reason))
      }
      const timer = setTimeout(() => over(`No answer within ${Math.round(ms)} ms.`), ms)
      const settle = () => {
        clearTimeout(timer)
        waiting.delete(over)
      }
      waiting.add(over)
      call().then(
        answer => {
          settle()
          resolve(answer)
        },
        error => {
          settle()
          reject(error)
        },
      )
    })
  }

  const interrupt = (reason: string) => {
    for (const over of [...waiting]) over(reason)
  }

  return {
    within,
    interrupt,
    pause: ms => within<void>(isClosed ? 0 : ms, () => new Promise(() => {})).catch(() => {}),
    isClosed: () => isClosed,
    close() {
      isClosed = true
      interrupt('The engine was closed.')
    },
  }
}
