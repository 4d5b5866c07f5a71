/** Records the calls of real clients and their outcomes as a history. */

import { show } from '../../core/base/error'
import { getOrAdd } from '../../core/base/objects'
import { type History, type Operation, refuse } from './history'

/** The name, key and input of a recorded call. */
export type Asked = Pick<Operation, 'name'> & Partial<Pick<Operation, 'key' | 'input'>>

/** The result of a recorded call, with optional white-box metadata. */
export type Answered = Partial<Pick<Operation, 'output' | 'seen' | 'dot' | 'version'>>

/** A call without an outcome yet. Pass it to `ok`, `failed` or `unknown` of the recorder that created it. */
export interface PendingCall {
  readonly process: string
}

/** Records calls and their outcomes as a history. */
export interface HistoryRecorder {
  /** Records the start of a call. Call it just before the operation; `process` names the client or session. */
  invoke(process: string, request: Asked): PendingCall
  /** Records a successful return. A read needs an `output`; use null for an empty result. */
  ok(call: PendingCall, result?: Answered): void
  /** Records that the call had no effect and never will. */
  failed(call: PendingCall): void
  /** Records a timeout or a lost connection. The process continues under a new name, such as `alice/2`. */
  unknown(call: PendingCall): void
  /** Returns the operations so far, sorted by call time. Pending calls are `unknown`. */
  history(): History
}

/**
 * Creates a recorder for the operations of one thread. Every event gets a distinct time.
 *
 * @param options.now The clock for staleness and expiry checks, in any unit. A reading that does not advance is moved
 * just after the previous event. Default: events are numbered from 1.
 * @throws InvariantError `argument` from `invoke` if the process has a pending call, and from `ok`, `failed` and
 * `unknown` if the call is not pending.
 *
 * @example
 * ```ts
 * import { checkRegister, historyRecorder } from 'meldkit/check'
 *
 * const recorder = historyRecorder()
 * const call = recorder.invoke('alice', { name: 'read', key: 'x' })
 * recorder.ok(call, { output: null })
 * checkRegister(recorder.history()).kind // => 'ok'
 * ```
 *
 * @see docs/check.md
 */
export function historyRecorder(options: { readonly now?: () => number } = {}): HistoryRecorder {
  const operations: Operation[] = []
  const pending = new Map<PendingCall, number>()
  // After an unknown outcome, a client needs a process name that was never used.
  const names = new Map<string, string>()
  const taken = new Set<string>()
  let last = 0

  function tick(): number {
    last = after(last, options.now?.() ?? last + 1, operations.length === 0)
    return last
  }

  function unusedName(client: string): string {
    let name = client
    for (let number = 2; taken.has(name); number++) name = `${client}/${number}`
    taken.add(name)
    return name
  }

  function finish(call: PendingCall): number {
    const at = pending.get(call)
    if (at === undefined)
      refuse(
        `History recorder: this call of ${show(call.process)} is not pending. ` +
          'Record each outcome once, on the recorder that created the call.',
        call,
      )
    pending.delete(call)
    return at
  }

  function ended(call: PendingCall, outcome: 'ok' | 'failed', answered: Answered): void {
    const at = finish(call)
    operations[at] = { ...(operations[at] as Operation), ...answered, outcome, return: tick() }
  }

  return {
    invoke(client, { key = '', ...request }) {
      const name = getOrAdd(names, client, () => unusedName(client))
      if ([...pending.keys()].some(call => call.process === name))
        refuse(
          `History recorder: ${show(name)} still has a pending call. ` +
            'Record its outcome first, or give each concurrent client its own name.',
          client,
        )
      const call = { process: name }
      pending.set(call, operations.length)
      operations.push({ process: name, key, ...request, outcome: 'unknown', call: tick() })
      return call
    },
    ok: (call, answered = {}) => ended(call, 'ok', answered),
    failed: call => ended(call, 'failed', {}),
    unknown(call) {
      finish(call)
      for (const [client, name] of names) if (name === call.process) names.delete(client)
    },
    history: () => operations.slice(),
  }
}

/** Keeps times strictly increasing, even if the clock stalls or goes back. */
function after(last: number, now: number, isFirst: boolean): number {
  if (isFirst || now > last) return now
  let step = 1 / 1024
  while (last + step === last) step *= 2
  return last + step
}
