/** The commands of the load generator, which runs all clients. */
import { atRate } from '../scale/open-loop'
import { nowMs, pause, turn, until } from '../shared/clock'
import { quantiles } from '../shared/latency'
import { mainThreadMs } from '../shared/process-usage'
import { type Confirm, clientsPerRoom, type MixedLibrary } from './peer'
import { Room } from './room'

/** Busy rooms get this many changes at once, and then pause for as many milliseconds. */
const burst = 5
/** They wait for the server after this many changes, so that no backlog builds up. */
const changesPerWait = 250

const p99Of = (all: readonly number[]): number | undefined => quantiles(Float64Array.from(all), [0.99])[0]

export function clientActions(library: MixedLibrary) {
  let rooms: readonly Room[] = []
  let made = 0
  /** The milliseconds from the scheduled time of each offered change. */
  let delays = { arrivals: [] as number[], receipts: [] as number[] }
  let receipts: Promise<unknown>[] = []

  /** The rooms take turns. */
  function change(onArrival?: (atMs: number) => void): Confirm {
    const number = made++
    const at = number % rooms.length
    return (rooms[at] as Room).change(Math.floor(number / rooms.length) + at, number, onArrival)
  }

  async function converged(): Promise<void> {
    for (const room of rooms) await until('the clients of a room to converge', () => room.hasConverged())
  }

  return {
    async connect(url: string, names: readonly string[]) {
      rooms = names.map(() => new Room())
      for (let i = 0; i < names.length * clientsPerRoom; i++) {
        const room = rooms[i % names.length] as Room
        room.clients.push(await library.connect(url, names[i % names.length] as string, `u${i}`))
        // This limits the handshakes in flight, which would otherwise time out in a large run.
        await (i % 50 === 49 ? until('the first sync', () => room.hasRows()) : turn())
      }
      for (const room of rooms) await until('the first sync', () => room.hasRows())
    },
    /** Makes up to 1,000 changes a second, and resolves when they are saved. A late one does not hurry the next. */
    async work(count: number) {
      for (let i = 1; i <= count; i++) {
        change()
        if (i % burst === 0) await pause(burst)
        if (i % changesPerWait === 0 || i === count)
          await until('the keystrokes', () => rooms.every(room => room.hasText()))
      }
      await Promise.all(rooms.map(room => room.confirmed()))
    },
    converged,

    observe() {
      for (const room of rooms) room.observe()
    },
    /** Makes changes on a fixed schedule, however slow the server is. Returns the main thread's share of a core. */
    async offer(perSecond: number, durationMs: number) {
      delays = { arrivals: [], receipts: [] }
      receipts = []
      const [startMs, startMainMs] = [nowMs(), mainThreadMs()]
      await atRate(perSecond, durationMs, Number.POSITIVE_INFINITY, dueMs => {
        const confirm = change(atMs => delays.arrivals.push(atMs - dueMs))
        if (confirm) receipts.push(confirm().then(() => delays.receipts.push(nowMs() - dueMs)))
      })
      return (mainThreadMs() - startMainMs) / (nowMs() - startMs)
    },
    /** Waits for all offered changes, and returns their latencies. */
    async latencies() {
      await Promise.all(receipts)
      // Comparing all rows takes a while, and must not delay the last arrivals.
      await until('the keystrokes', () => rooms.every(room => room.hasText()))
      await pause(20)
      await converged()
      for (const room of rooms) room.settleHidden()
      return { p99: p99Of(delays.arrivals), receiptP99: p99Of(delays.receipts) }
    },
  }
}
