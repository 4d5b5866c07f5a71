// The stream of a relay engine in virtual time. Each server reaches it over a line that can be cut.

import type { RelayEngine, RelaySnapshot } from '../../../src/runtime/engine-adapter'
import type { Process, Time } from './time'

export interface Relay {
  readonly line: () => RelayLine
}

export interface RelayLine {
  latencyMs: number
  /** Loses the requests and answers in flight, and fails all requests until `heal`. */
  readonly cut: () => void
  readonly heal: () => void
  readonly engine: (process: Process) => RelayEngine
}

export function relay(time: Time): Relay {
  const messages: Uint8Array[] = []
  const readers = new Set<() => void>()
  let snapshot: RelaySnapshot | undefined

  function line(): RelayLine {
    let isCut = false
    const setCut = (next: boolean) => (): void => {
      isCut = next
      for (const wake of readers) wake()
    }
    const self: RelayLine = { latencyMs: 2, cut: setCut(true), heal: setCut(false), engine }
    const travel = () => new Promise<boolean>(resolve => time.after(self.latencyMs, () => resolve(!isCut)))

    function engine(process: Process): RelayEngine {
      async function request<T>(run: () => T) {
        if (isCut || !process.isAlive()) return { kind: 'failed', reason: 'The line is cut.' } as const
        const value = (await travel()) ? [run()] : []
        const isAnswered = value.length > 0 && (await travel())
        if (!process.isAlive()) return new Promise<never>(() => {})
        return isAnswered
          ? ({ kind: 'ok', value: value[0] as T } as const)
          : ({ kind: 'unknown', reason: 'The connection broke.' } as const)
      }
      return {
        capability: 'relay',
        label: 'virtual relay',
        messageBytesMax: 1 << 20,
        publish: (_, message) =>
          request(() => {
            for (const wake of readers) wake()
            return String(messages.push(message.slice()))
          }),
        saveSnapshot: (_, next) =>
          request(() => {
            if (Number(next.upTo) > Number(snapshot?.upTo ?? 0)) snapshot = next
          }),
        async loadSnapshot() {
          const outcome = await request(() => snapshot)
          return outcome.kind === 'unknown' ? { ...outcome, kind: 'failed' } : outcome
        },
        async follow(_, after, listener) {
          let [position, isBusy, wasCut] = [Number(after ?? 0), false, undefined as boolean | undefined]
          const isOpen = () => readers.has(wake) && process.isAlive()
          async function deliver(): Promise<void> {
            if (isOpen() && wasCut !== isCut) listener.connected(!isCut)
            wasCut = isCut
            if (isBusy) return
            isBusy = true
            while (isOpen() && !isCut && position < messages.length)
              await listener.message(messages[position]!.slice(), String(++position))
            isBusy = false
          }
          const wake = (): void => void time.after(self.latencyMs, () => void deliver())
          readers.add(wake)
          process.onCrash(() => readers.delete(wake))
          wake()
          return () => void readers.delete(wake)
        },
        async close() {},
      }
    }
    return self
  }
  return { line }
}
