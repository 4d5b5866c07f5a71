/** The commands of a measured process. `bench/shared/children.ts` sends them, and `side.ts` runs them. */
import { createHash } from 'node:crypto'
import { nowMs, pause, turn, watchLoop } from '../shared/clock'
import type { Seen } from '../shared/latency'
import { wire } from '../shared/wire'
import { keyOf, type Place, type Replica, type StoreLibrary } from './peer'

/** How long a loop of changes runs before the event loop has its turn. */
const sliceMs = 5

export type Actions = ReturnType<typeof actionsOf>

/** The actions of a process that measures one store. */
export function actionsOf(library: StoreLibrary) {
  const net = wire()
  let replica: Replica
  let stopWatching = () => ({ ms: 0, wallMs: 0 })
  let counts: number[] = []
  let times: number[] = []
  let isRecording = false

  /** As many changes as fit in a slice, at most `most`. */
  function burst(most: number): number {
    const end = nowMs() + sliceMs
    let made = 0
    while (made < most && nowMs() < end) {
      const some = Math.min(16, most - made)
      replica.increment(some)
      made += some
    }
    return made
  }

  return {
    async alone() {
      replica = await library.alone()
    },
    async serve(place: Place, port: number, isListening: boolean) {
      replica = await library.serve(net.server, place)
      return { key: replica.key, port: isListening ? await net.listen(port) : 0 }
    },
    listen: (port: number) => net.listen(port),
    async connect(port: number, key: string, place: Place) {
      const startMs = nowMs()
      replica = await library.connect(`ws://127.0.0.1:${port}`, key, place)
      return startMs
    },
    close: () => replica.close(),

    /** Microseconds of a change with a subscriber that is called after each, by the clock and by processor time. */
    async changeMicros(times: number) {
      let calls = 0
      replica.onCount(() => calls++)
      const before = replica.count()
      const start = nowMs()
      const cpu = process.cpuUsage()
      for (let i = 1; i <= times; i++) {
        replica.increment(1)
        // Some libraries call subscribers in a microtask. Disks and timers also need the event loop now and then.
        if (i % 100 === 0) await turn()
        else await null
      }
      const wall = nowMs() - start
      const { user, system } = process.cpuUsage(cpu)
      if (replica.count() !== before + times) throw new Error(`expected ${before + times}, counted ${replica.count()}`)
      return { wall: (wall * 1000) / times, cpu: (user + system) / times, calls }
    },

    /** Changes the counter at full speed for `ms`. Returns the count and the start time. */
    async produce(ms: number) {
      const startMs = nowMs()
      let made = 0
      while (nowMs() < startMs + ms) {
        made += burst(Number.POSITIVE_INFINITY)
        await turn()
      }
      return { made, startMs, endMs: nowMs() }
    },
    /** The same in transactions of 1,000. */
    async produceAtOnce(ms: number) {
      const startMs = nowMs()
      let made = 0
      while (nowMs() < startMs + ms) {
        replica.incrementAtOnce(1000)
        made += 1000
        await turn()
      }
      return { made, startMs, endMs: nowMs() }
    },
    /** Changes the counter, waits, and so on; gives when each change was made. */
    async lone(times: number, gapMs: number) {
      const at: number[] = []
      for (let i = 0; i < times; i++) {
        await pause(gapMs)
        at.push(nowMs())
        replica.increment(1)
      }
      return at
    },
    /** Makes change `i` at `start + i / rate`, or as soon after it as it can; gives up after `graceMs` more. */
    async openLoop(rate: number, seconds: number, graceMs: number) {
      const startMs = nowMs() + 20
      const intended = Math.round(rate * seconds)
      const end = startMs + seconds * 1000 + graceMs
      let made = 0
      while (made < intended && nowMs() < end) {
        const due = Math.min(intended, Math.floor(((nowMs() - startMs) * rate) / 1000) + 1)
        if (due > made) {
          made += burst(due - made)
          await turn()
        } else await pause(1)
      }
      return { startMs, intended, made }
    },

    count: () => replica.count(),
    /** Starts recording the counter's values and their times. */
    record() {
      const note = (): void => {
        counts.push(replica.count())
        times.push(nowMs())
      }
      counts = []
      times = []
      if (isRecording) return
      isRecording = true
      replica.onCount(note)
    },
    recorded: (): Seen => ({ counts: Float64Array.from(counts), times: Float64Array.from(times) }),
    /** Returns the time at which the counter first reached a value, or undefined on a timeout. */
    untilCount: (value: number, limitMs: number) => until(() => replica.count() >= value, limitMs, 1),

    fill: (n: number) => replica.fill(n),
    put(from: number, n: number, value: number) {
      for (let i = 0; i < n; i++) replica.put(keyOf(from + i * 997), value)
    },
    /** Returns the time at which the map first had this size and the entries of `put`. */
    untilMap(size: number, put: readonly [from: number, n: number, value: number] | undefined, limitMs: number) {
      const keys = put === undefined ? [] : Array.from({ length: put[1] }, (_, i) => keyOf(put[0] + i * 997))
      // Check the map only after a change, because counting an object's keys takes milliseconds.
      let isNew = true
      replica.onMap(() => {
        isNew = true
      })
      const isThere = (): boolean => {
        if (!isNew) return false
        isNew = false
        return keys.every(key => replica.get(key) === put?.[2]) && replica.size() >= size
      }
      return until(isThere, limitMs, 1)
    },
    snapshotBytes: () => replica.snapshotBytes(),
    /** Equal for equal data. */
    digest() {
      const hash = createHash('sha256').update(String(replica.count()))
      for (const [key, value] of [...replica.entries()].sort(([a], [b]) => (a < b ? -1 : 1)))
        hash.update(`${key}=${value};`)
      return hash.digest('hex')
    },

    watch() {
      stopWatching = watchLoop()
    },
    block: () => stopWatching(),
    cut: () => net.cut(),
    reset: () => net.reset(),
    traffic: () => net.traffic(),
    idle: (ms: number) => pause(ms),
  }
}

async function until(isThere: () => boolean, limitMs: number, everyMs: number): Promise<number | undefined> {
  const end = nowMs() + limitMs
  while (nowMs() < end) {
    if (isThere()) return nowMs()
    await pause(everyMs)
  }
  return undefined
}
