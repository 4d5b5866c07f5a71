/**
 * The way between a client and the server that is only played: requests and answers take their time, and can be lost.
 *
 * So a test meets all that a network does: nobody is there, the connection breaks before the request arrived or after,
 * the answer never comes.
 */
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome, EngineUnknown } from '../../store/engine-adapter'

/** How the network is. `stalled`: requests arrive, answers do not. */
export type WayState = 'whole' | 'cut' | 'stalled'

/** The network that all clients share. */
export interface Net {
  state: WayState
  delayMs: number
  /** Are called when the network has become another. */
  readonly changed: Set<() => void>
}

/** One client's way to the server. */
export interface Way {
  /** Carries out something that has no effect: answered, or `failed`. */
  readonly read: <T>(run: () => T, deadline: EngineDeadline) => Promise<Ok<T> | Failed>
  /** Carries out something that has an effect. */
  readonly write: <T>(run: () => T, deadline: EngineDeadline) => Promise<EngineOutcome<T>>
  readonly isOpen: () => boolean
  readonly close: () => void
}

/** Makes the way of a new client. */
export function wayOver(net: Net): Way {
  let isClosed = false
  const closing = new Set<() => void>()

  /** Waits half a way; false when the connection broke meanwhile. */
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
