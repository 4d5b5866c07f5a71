/**
 * The handle of session data: reads wait for what a token has seen, writes are refused where that is not here.
 *
 * Left out: what a token says (`guarantees/session/token.ts`) and which changes it names (`guarantees/session/frontier.ts`).
 */

import { InvariantError } from '../../core/base/error'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import type { CausalContext } from '../../core/clock/causal-context'
import type { StoreContext } from '../../store/context'
import type { LocalField } from '../../store/plan'
import type { ReachedOptions, Receipt } from '../../store/receipt'
import type { Runtime } from '../../store/runtime'
import type { Bound } from '../../store/waiters'
import { checkDeadline } from '../../store/waiters'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { localChange, localReader } from '../eventual/handle'
import { isTokenLong, missingIn, tokenIn } from './frontier'
import type { SessionToken } from './token'

/** Who reads: the token of what was seen before, and how long it is awaited. */
export interface SessionOptions extends ReachedOptions {
  /** From an earlier read or write, here or at another replica; nothing was seen if left out. */
  readonly token?: SessionToken
}

/** A value, and the token of all that its reader has seen now. */
export interface SessionRead<V> {
  readonly value: V
  readonly token: SessionToken
}

/** The receipt of a change in a session. */
export interface SessionReceipt extends Receipt {
  /** All that the session had seen, and this change. */
  readonly token: SessionToken
}

/** A datum that is read by whoever brings a token. */
export interface SessionHandle<T extends AnyCrdt> {
  /** What it shows, once all is here that the token has seen; `failed` when that is not so by the deadline. */
  readonly read: (options?: SessionOptions) => Promise<Outcome<SessionRead<Value<T>>>>
  /**
   * Changes it here, at once.
   *
   * @throws InvariantError `session` when something is not here that the token has seen: read with the token first.
   */
  readonly change: (recipe: (edit: Edit<T>) => unknown, options?: { readonly token?: SessionToken }) => SessionReceipt
}

/** What `open` loads for such fields. */
export const runtime: Runtime = { handle: sessionHandle }

function sessionHandle<T extends AnyCrdt>(context: StoreContext, place: LocalField): SessionHandle<T> {
  const change = localChange<T>(context, place)
  const read = localReader<T>(context, place)
  return {
    async read({ token, deadline, signal } = {}) {
      context.assertOpen()
      checkDeadline(deadline)
      const here = await arrived(context, token, { deadline, signal })
      if (here.kind !== 'ok') return here
      // Made before the value is read: both are of one moment.
      const next = tokenNow(context)
      return ok({ value: read(), token: next })
    },
    change(recipe, { token } = {}) {
      context.assertOpen()
      const missing = token === undefined ? 0 : missingIn(context.state(), token)
      if (missing > 0)
        throw new InvariantError(
          'session',
          `Session: ${textOf(missing)} Read with the token first, which waits for it.`,
        )
      const receipt = change(recipe)
      return { ...receipt, token: tokenNow(context) }
    },
  }
}

/** Whoever makes a token up can have a read wait for what never comes. */
const sessionReads: Bound = { what: 'session reads', most: 10_000 }

/** Waits until all is here that a token has seen. */
async function arrived(
  context: StoreContext,
  token: SessionToken | undefined,
  options: Pick<Parameters<StoreContext['waiters']['wait']>[0], 'deadline' | 'signal'>,
): Promise<Outcome<undefined>> {
  if (token === undefined) return ok(undefined)
  // Text that is no token is refused now.
  missingIn(context.state(), token)
  // To look at a token costs its length, and many may wait.
  let known: CausalContext | undefined
  const isHere = (): boolean => {
    const { seen } = context.state().causal.sync.replica
    const isKnown = seen === known
    known = seen
    return !isKnown && missingIn(context.state(), token) === 0
  }
  return context.waiters.wait<undefined>({
    check: () => (isHere() ? ok(undefined) : undefined),
    over: reason => failed(`${textOf(missingIn(context.state(), token))} ${reason}`),
    bound: sessionReads,
    ...options,
  })
}

function textOf(missing: number): string {
  return `Not all is here that the session has seen: changes of ${missing} ${missing === 1 ? 'writer' : 'writers'} are missing.`
}

/** The token of all that is here now. */
function tokenNow(context: StoreContext): SessionToken {
  if (isTokenLong(context.state())) context.take({ kind: 'attest', of: 'causal' })
  return tokenIn(context.state())
}
