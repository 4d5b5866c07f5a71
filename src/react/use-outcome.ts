/**
 * A hook for data that others must be asked for: strong, quorum and session data.
 */
import { useEffect, useMemo, useState } from 'react'
import type { Outcome } from '../core/base/outcome'
import type { ReachedOptions } from '../store/receipt'

/** An outcome, or none yet. */
export type Asked<V> = Pending<V> | Outcome<V>

/** A question that is not answered yet. */
export interface Pending<V> {
  readonly kind: 'pending'
  /** The outcome of the question before it, to be shown meanwhile; undefined for the first. */
  readonly last: Outcome<V> | undefined
}

/**
 * Asks when the component appears and whenever `deps` change, and gives the outcome: `pending` until then, `ok`, `failed` or `unknown`.
 *
 * It reads once; `useDatum` follows strong and quorum data. To ask again, change a dependency. A
 * question whose component is gone, or whose `deps` have changed, is ended by its signal. What `ask` throws goes to the error boundary. On
 * a server it is `pending`.
 *
 * For reads: React may ask twice, in StrictMode it does, and changes belong into event handlers.
 *
 * @param ask gets the signal that ends the question: `options => shop.stock.read(options)`.
 * @param deps what `ask` depends on, as for `useEffect`.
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
 */
export function useOutcome<V>(
  ask: (options: Required<Pick<ReachedOptions, 'signal'>>) => Promise<Outcome<V>>,
  deps: readonly unknown[],
): Asked<V> {
  // biome-ignore lint/correctness/useExhaustiveDependencies: the caller says what it depends on.
  const question = useMemo((): Question<V> => ({ ask }), deps)
  const [answer, setAnswer] = useState<Answer<V> | undefined>(undefined)
  useEffect(() => {
    const end = new AbortController()
    const answered = (next: Answer<V>) => {
      if (!end.signal.aborted) setAnswer(next)
    }
    question.ask({ signal: end.signal }).then(
      outcome => answered({ question, outcome, thrown: [] }),
      error => answered({ question, outcome: undefined, thrown: [error] }),
    )
    return () => end.abort()
  }, [question])
  if (answer?.question !== question) return { kind: 'pending', last: answer?.outcome }
  if (answer.outcome === undefined) throw answer.thrown[0]
  return answer.outcome
}

interface Question<V> {
  readonly ask: (options: Required<Pick<ReachedOptions, 'signal'>>) => Promise<Outcome<V>>
}

/** What came of a question: an outcome, or an error. */
interface Answer<V> {
  readonly question: Question<V>
  readonly outcome: Outcome<V> | undefined
  readonly thrown: readonly unknown[]
}
