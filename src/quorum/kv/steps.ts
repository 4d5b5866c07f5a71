/** The steps of `list` and `repair`. Their number grows with the data, so each has its own deadline. */

import { show } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { failed } from '../../core/base/outcome'
import { sharedListener } from '../../core/base/shared-listener'
import { type AbortSignalLike, type RunOutcome, withErrors } from '../protocols/run-operation'
import { deferred, type KvBackend, recordDeadline, timeoutError } from './backend'
import { type Cluster, pause } from './cluster'
import { BlockedByOthers, type Members } from './members'

export interface Steps {
  /** Runs a request. Rejects at the deadline, when the call is aborted, and after `end`. */
  readonly ask: <Value>(request: () => Promise<Value>) => Promise<Value>
  /** Returns the outcome of a call whose requests were rejected. */
  readonly failure: (cause: string, errors?: ReadonlyMap<string, unknown>) => RunOutcome<never>
  /** Stops waiting for the open requests. */
  readonly end: () => void
}

export interface StepLimits {
  readonly deadlineMs: number
  readonly signal: AbortSignalLike | undefined
  /** Records the deadline again for the backends, before the next step. */
  readonly renew?: () => void
}

/** The number of keys that one call reads or heals at a time. */
export const keysMax = 32
export const abortedReason = 'The call was aborted.'

const onAbort = /* @__PURE__ */ sharedListener((signal: AbortSignalLike, notify) => {
  signal.addEventListener('abort', notify)
  return () => signal.removeEventListener('abort', notify)
})

/** Returns the limits of a call, and records its deadline for the backends. */
export function limitsOfCall(
  backends: Readonly<Record<string, KvBackend>>,
  deadlineMs: number,
  signal: AbortSignalLike | undefined,
): StepLimits {
  const renew = (): void => recordDeadline(backends, deadlineMs)
  renew()
  return { deadlineMs, signal: signal && sharedSignal(signal), renew }
}

/** Returns a signal that takes any number of listeners. Node warns about more than ten, and each key adds one. */
function sharedSignal(signal: AbortSignalLike): AbortSignalLike {
  const stops = new Map<() => void, () => void>()
  return {
    get aborted() {
      return signal.aborted
    },
    addEventListener: (_, listener) => void stops.set(listener, onAbort(signal, listener)),
    removeEventListener(_, listener) {
      stops.get(listener)?.()
      stops.delete(listener)
    },
  }
}

export function stepsOf(cluster: Cluster, members: Members, { deadlineMs, signal, renew }: StepLimits): Steps {
  const open = new Set<() => void>()
  let isEnded = false
  members.onCall(deadlineMs)
  return {
    async ask(request) {
      if (isEnded || signal?.aborted) throw timeoutError()
      const [stopped, stop] = deferred()
      renew?.()
      const answer = request()
      let isAnswered = false
      const answered = answer.then(() => (isAnswered = true))
      open.add(stop)
      signal?.addEventListener('abort', stop)
      try {
        await pause(cluster, deadlineMs, answered, stopped)
      } finally {
        open.delete(stop)
        signal?.removeEventListener('abort', stop)
      }
      if (!isAnswered) throw timeoutError()
      return answer
    },
    failure(cause, all = new Map()) {
      if (signal?.aborted) return failed(abortedReason)
      const refusal = members.refusal()
      const errors = new Map([...all].filter(([, error]) => !(refusal && error instanceof BlockedByOthers)))
      return withErrors(failed(reasonOf(refusal ?? cause, errors)), errors)
    },
    end() {
      isEnded = true
      for (const stop of open) stop()
    },
  }
}

/** Appends the error of each server to a cause. */
export const reasonOf = (cause: string, errors: ReadonlyMap<string, unknown>): string =>
  escapeControls(cause + [...errors].map(([server, error]) => ` ${server}: ${messageOf(error)}`).join(';'))

/** Node reports a refused connection to several addresses with a code and an empty message. */
export function messageOf(error: unknown): string {
  const { message, code, name } = Object(error) as Readonly<Record<string, unknown>>
  return [error, message, code, name].find(text => typeof text === 'string' && text !== '')?.toString() ?? show(error)
}
