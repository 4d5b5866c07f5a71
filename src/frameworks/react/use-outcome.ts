/** A hook for reads that need the network: strong, quorum and session data. */
import { useEffect, useMemo, useState } from 'react'
import type { Outcome } from '../../core/base/outcome'
import type { ReachedOptions } from '../../store/receipt'

/** The result of `useOutcome`: `pending` or an outcome. */
export type Asked<V> = Pending<V> | Outcome<V>

/** A read that has not finished yet. */
export interface Pending<V> {
  readonly kind: 'pending'
  /** The outcome of the previous read, to display while waiting. Undefined during the first read. */
  readonly last: Outcome<V> | undefined
}

/**
 * Runs a read on mount and whenever `deps` change. Returns `pending`, then the outcome: `ok`, `failed` or `unknown`.
 *
 * Use it only for reads, because StrictMode runs it twice. If `ask` throws or rejects, the error boundary receives the
 * error.
 *
 * @param ask Starts the read. Its `signal` aborts when the component unmounts or `deps` change.
 * @param deps The values that `ask` depends on, as in `useEffect`.
 *
 * @example
 * ```ts
 * import { register, strong } from 'meldkit'
 * import { useOutcome } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 * import { renderToString } from 'react-dom/server'
 *
 * const shop = await open({ stock: strong(register(10)) }, { replica: 'till-1', members: ['till-1'] })
 * function Stock() {
 *   const stock = useOutcome(options => shop.stock.read(options), [shop])
 *   return createElement('b', null, stock.kind === 'ok' ? stock.value : stock.kind)
 * }
 * renderToString(createElement(Stock)) // => '<b>pending</b>'
 * await shop.close()
 * ```
 *
 * @see docs/react.md#read-strong-data
 */
export function useOutcome<V>(
  ask: (options: Required<Pick<ReachedOptions, 'signal'>>) => Promise<Outcome<V>>,
  deps: readonly unknown[],
): Asked<V> {
  // biome-ignore lint/correctness/useExhaustiveDependencies: the caller lists the dependencies.
  const question = useMemo((): Question<V> => ({ ask }), deps)
  const [answer, setAnswer] = useState<Answer<V> | undefined>(undefined)
  useEffect(() => {
    const end = new AbortController()
    const answered = (next: Answer<V>) => {
      if (!end.signal.aborted) setAnswer(next)
    }
    question.ask({ signal: end.signal }).then(
      outcome => answered({ question, outcome }),
      error => answered({ question, error }),
    )
    return () => end.abort()
  }, [question])
  if (answer?.question !== question) return { kind: 'pending', last: answer?.outcome }
  if (answer.outcome === undefined) throw answer.error
  return answer.outcome
}

interface Question<V> {
  readonly ask: (options: Required<Pick<ReachedOptions, 'signal'>>) => Promise<Outcome<V>>
}

/** The result of a read: an outcome, or an error. */
interface Answer<V> {
  readonly question: Question<V>
  readonly outcome?: Outcome<V>
  readonly error?: unknown
}
