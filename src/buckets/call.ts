/** One call: its deadline, its admission, and its requests through the servers' queues. */

import { overloaded } from '../core/base/admission'
import { type Failed, failed, type Outcome } from '../core/base/outcome'
import { deferred, type KeyMethod, timeoutError } from '../quorum/kv/backend'
import type { Session } from '../quorum/kv/backend-queue'
import { notify, pause } from '../quorum/kv/cluster'
import { abortedReason, reasonOf, type StepLimits } from '../quorum/kv/steps'
import { type RunOutcome, withErrors } from '../quorum/protocols/run-operation'
import { Mismatch } from './core/manifest'
import type { Leave, Server, Servers } from './servers'

export type Finished<Value> = RunOutcome<Value> & { readonly done: Promise<void> }

export interface Call {
  readonly servers: Servers
  readonly deadlineMs: number
  /** Returns true once the call may send nothing more. */
  readonly isClosed: () => boolean
  /** Resolves to a `failed` outcome if the call is refused. Otherwise it holds a slot until it ends or is stuck. */
  readonly enter: (work: 'read' | 'write', needed: number, key: string) => Promise<Failed | undefined>
  /** Resolves to the result of some work with a server, or to `undefined` if that fails or the call closes first. */
  readonly ask: <Answer>(server: Server, work: () => Promise<Answer>) => Promise<Answer | undefined>
  /** Sends a request through a server's queue. */
  readonly send: <Answer>(server: Server, method: KeyMethod, request: () => Promise<Answer>) => Promise<Answer>
  /** Resolves after `ms`, or earlier with the promise or when the call closes. */
  readonly wait: (ms: number, until?: Promise<unknown>) => Promise<void>
  /** Returns the reason for an outcome, with the servers' errors. */
  readonly reason: (cause: string) => string
  /** Returns a `failed` outcome with the servers' errors. */
  readonly failure: (cause: string) => RunOutcome<never>
  /** Ends a call that has no outcome of its own. */
  readonly end: () => void
  /** Ends the call. `background` may go on sending for another deadline. */
  readonly finish: <Value>(outcome: Outcome<Value>, background?: Promise<unknown>) => Finished<Value>
}

/** How often a call that takes long looks for lost requests. */
const watchMs = 500

export function startCall(servers: Servers, { deadlineMs, signal, renew }: StepLimits): Call {
  renew?.()
  const { monotonicMs } = servers
  const sinceMs = monotonicMs()
  const deadlineAtMs = sinceMs + deadlineMs
  const [closed, onClosed] = deferred<undefined>()
  const [finished, onFinished] = deferred()
  const sessions = new Map<Server, Session>()
  /** The servers whose answers are missing, each with their number. */
  const open = new Map<Server, number>()
  const errors = new Map<string, unknown>()
  let mismatch: Mismatch | undefined
  let leave: Leave | undefined
  let isClosed = false
  let isFinished = false

  function close(): void {
    isClosed = true
    for (const session of sessions.values()) session.close()
    onClosed(undefined)
  }

  async function watch(): Promise<void> {
    for (let leftMs = deadlineMs; leftMs > 0; leftMs = deadlineAtMs - monotonicMs()) {
      const dueMs = monotonicMs() + Math.min(leftMs, watchMs)
      await Promise.race([servers.sleep(Math.min(leftMs, watchMs), finished), finished])
      if (isFinished) return
      monotonicMs(dueMs)
      const awaited = [...open].flatMap(([{ queue }, count]) => (count > 0 ? [queue] : []))
      for (const queue of awaited) queue.inspect()
      // Other calls may get by without the server that this one is waiting for.
      if (awaited.length > 0 && awaited.every(queue => queue.isSilent())) leave?.(false)
    }
    for (const [{ name }, count] of open) if (count > 0 && !errors.has(name)) errors.set(name, timeoutError())
    close()
  }

  function stopWatching(isComplete: boolean): void {
    isFinished = true
    onFinished()
    signal?.removeEventListener('abort', close)
    leave?.(isComplete)
  }

  function reason(cause: string): string {
    if (mismatch !== undefined) return reasonOf(mismatch.message, new Map())
    return signal?.aborted ? abortedReason : reasonOf(cause, errors)
  }

  if (signal?.aborted) close()
  signal?.addEventListener('abort', close)
  watch().catch(close)

  return {
    servers,
    deadlineMs,
    reason,
    isClosed: () => isClosed,
    wait: (ms, until = closed) => pause(servers, ms, until, closed),
    async enter(work, needed, key) {
      leave = await servers.enter({ work, sinceMs, deadlineAtMs, closed }, needed, key)
      if (leave !== undefined) return undefined
      if (isClosed && signal?.aborted) return failed(abortedReason)
      notify(servers, observer => observer.overloaded?.('kv'))
      for (const { queue } of servers.all) queue.onOverload()
      return failed(overloaded('buckets'))
    },
    async ask(server, work) {
      if (isClosed) return undefined
      open.set(server, (open.get(server) ?? 0) + 1)
      try {
        return await Promise.race([work(), closed])
      } catch (error) {
        if (!isClosed) errors.set(server.name, error)
        if (!(error instanceof Mismatch)) return undefined
        mismatch ??= error
        return void close()
      } finally {
        open.set(server, (open.get(server) as number) - 1)
      }
    },
    send(server, method, request) {
      if (isClosed) return Promise.reject(timeoutError())
      const session = sessions.get(server) ?? server.queue.open(deadlineMs)
      sessions.set(server, session)
      return session.submit(method, request)
    },
    failure: cause => withErrors(failed(reason(cause)), errors),
    end() {
      stopWatching(false)
      close()
    },
    finish(outcome, background) {
      stopWatching(outcome.kind === 'ok')
      const ending = background && pause(servers, deadlineMs, background)
      return { ...withErrors(outcome, errors), done: ending?.then(close, close) ?? Promise.resolve(close()) }
    },
  }
}
