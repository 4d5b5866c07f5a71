/**
 * The simulated connection between a client and the in-memory server.
 *
 * It reproduces the faults of a real network: latency, an unreachable server, a break before or after the request
 * arrives, and a lost response.
 */
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome, EngineUnknown } from '../../store/engine-adapter'

/** While the network is `stalled`, requests arrive but responses do not. */
export type WayState = 'whole' | 'cut' | 'stalled'

/** The network that all clients share. */
export interface Net {
  state: WayState
  delayMs: number
  /** Listeners for changes of `state`. */
  readonly changed: Set<() => void>
}

/** One client's connection to the server. */
export interface Way {
  /** Runs a request without side effects, so the outcome is never `unknown`. */
  readonly read: <T>(run: () => T, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Runs a request with side effects. */
  readonly write: <T>(run: () => T, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  readonly isOpen: () => boolean
  readonly close: () => void
}

export function wayOver(net: Net): Way {
  let isClosed = false
  const closing = new Set<() => void>()

  /** Waits half a round trip. Resolves to false if the connection broke meanwhile. */
  async function pass(): Promise<boolean> {
    if (net.delayMs === 0) await Promise.resolve()
    else await new Promise<void>(resolve => void setTimeout(resolve, net.delayMs / 2))
    return net.state !== 'cut' && !isClosed
  }

  async function write<T>(run: () => T, { deadlineMs }: EngineDeadline): Promise<EngineOutcome<T>> {
    if (isClosed) return failed('The engine is closed.')
    if (net.state === 'cut') return failed('The engine cannot be reached.')
    if (deadlineMs <= 0) return failed('The deadline passed before the request was sent.')
    const broke: EngineUnknown = { kind: 'unknown', reason: 'The connection broke.' }
    const answered = async (): Promise<EngineOutcome<T>> => {
      if (!(await pass())) return broke
      const answer = run()
      if (!(await pass())) return broke
      return net.state === 'stalled' ? new Promise(() => {}) : ok(answer)
    }
    return new Promise((resolve, reject) => {
      const end = (outcome: EngineOutcome<T>) => {
        clearTimeout(timer)
        net.changed.delete(cut)
        closing.delete(closed)
        resolve(outcome)
      }
      const cut = () => net.state === 'cut' && end(broke)
      const closed = () => end({ kind: 'unknown', reason: 'The engine was closed.' })
      const timer = setTimeout(() => end({ kind: 'unknown', reason: `No answer within ${deadlineMs} ms.` }), deadlineMs)
      net.changed.add(cut)
      closing.add(closed)
      answered().then(end, reject)
    })
  }

  return {
    write,
    async read(run, deadline) {
      const outcome = await write(run, deadline)
      return outcome.kind === 'unknown' ? failed(outcome.reason) : outcome
    },
    isOpen: () => !isClosed,
    close() {
      isClosed = true
      for (const end of [...closing]) end()
    },
  }
}
