/**
 * Doing something again and again, never twice at once: soon when it is woken, else after a while.
 */

/** Goes on until it is ended. */
export interface Again {
  readonly wake: () => void
  readonly end: () => void
  readonly isOver: () => boolean
}

/** Begins when it is woken for the first time. `work` gives the time until it is done again, and does not reject. */
export function again(work: () => Promise<number>): Again {
  let [isOver, isWorking, isWoken] = [false, false, false]
  let timer: ReturnType<typeof setTimeout> | undefined

  async function go(): Promise<void> {
    isWoken = true
    if (isWorking || isOver) return
    isWorking = true
    clearTimeout(timer)
    let afterMs = 0
    while (isWoken && !isOver) {
      isWoken = false
      afterMs = await work()
    }
    isWorking = false
    if (!isOver) timer = setTimeout(wake, afterMs)
  }
  const wake = () => void go()

  return {
    wake,
    isOver: () => isOver,
    end() {
      isOver = true
      clearTimeout(timer)
    },
  }
}
