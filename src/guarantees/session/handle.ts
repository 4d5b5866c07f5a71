/**
 * The handle of a session field. If changes of a token are missing, reads wait and writes throw.
 *
 * See `schema/fields/session-token.ts` for the format of a token, and `frontier.ts` for the changes that it names.
 */

import type { CausalContext } from '../../clocks/causal-context'
import { InvariantError } from '../../core/base/error'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { shownOf } from '../../protocol/kernel/outbox-context'
import { type Runtime, type StoreContext, waitFor } from '../../runtime/context'
import type { LocalField } from '../../runtime/plan'
import type { ReachedOptions, Receipt } from '../../runtime/receipt'
import { type Bound, checkDeadline } from '../../runtime/waiters'
import type { SessionToken } from '../../schema/fields/session-token'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { localChange, localReader } from '../eventual/handle'
import { isTokenLong, missingIn, tokenIn } from './frontier'

/** Options of a session read. */
export interface SessionOptions extends ReachedOptions {
  /** The token of an earlier read or change, from any replica. Default: none, which starts a new session. */
  readonly token?: SessionToken
}

/** A value, and the token to send with the next request. */
export interface SessionRead<V> {
  readonly value: V
  readonly token: SessionToken
}

/** The receipt of a change to a session field. */
export interface SessionReceipt extends Receipt {
  /** The token for the next request. It covers this change and everything that the session has seen. */
  readonly token: SessionToken
}

/**
 * The handle of a session field.
 *
 * @see docs/guarantees/session.md
 */
export interface SessionHandle<T extends AnyCrdt> {
  /**
   * Reads the value once this replica has everything that the token covers. The outcome is `failed` if the deadline
   * passes first.
   *
   * @example
   * ```ts
   * import { lwwRegister, session } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ name: session(lwwRegister('')) })
   * const { token } = store.name.change(name => name.set('Ann'))
   * const read = await store.name.read({ token, deadline: '5s' })
   * read.kind === 'ok' && read.value.value // => 'Ann'
   * ```
   */
  readonly read: (options?: SessionOptions) => Promise<Outcome<SessionRead<Value<T>>>>
  /**
   * Applies a change locally and returns a receipt with the next token.
   *
   * @throws InvariantError `session` if this replica lacks changes that the token covers. Read with the token first.
   *
   * @example
   * ```ts
   * import { lwwRegister, session } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ name: session(lwwRegister('')) })
   * const { token } = store.name.change(name => name.set('Ann'))
   * const cookie = `seen=${token}`
   * ```
   */
  readonly change: (recipe: (edit: Edit<T>) => unknown, options?: { readonly token?: SessionToken }) => SessionReceipt
}

export const runtime: Runtime = { handle: sessionHandle }

function sessionHandle<T extends AnyCrdt>(context: StoreContext, field: LocalField): SessionHandle<T> {
  const change = localChange<T>(context, field)
  const read = localReader<T>(context, field)
  return {
    async read(options = {}) {
      const { token, deadline } = options
      context.assertOpen()
      checkDeadline(deadline)
      const here = await (token === undefined ? ok(undefined) : arrived(context, token, options))
      if (here.kind !== 'ok') return here
      // The token and the value must come from the same state, so nothing is awaited between them.
      const next = tokenNow(context)
      return ok({ value: read(), token: next })
    },
    change(recipe, { token } = {}) {
      context.assertOpen()
      const missing = token === undefined ? 0 : missingIn(context.state(), token)
      if (missing > 0)
        throw new InvariantError('session', `Session: ${textOf(missing)} Read with the token first to wait for them.`)
      const receipt = change(recipe)
      return { ...receipt, token: tokenNow(context) }
    },
  }
}

/** A forged token makes a read wait for changes that never arrive, so these waits have their own limit. */
const sessionReads: Bound = { what: 'session reads', most: 10_000 }

/** Waits until this replica has all changes that a token covers. */
function arrived(context: StoreContext, token: SessionToken, options: ReachedOptions): Promise<Outcome<undefined>> {
  let checked: CausalContext | undefined
  // Throws immediately for an invalid token.
  let missing = missingIn(context.state(), token)
  return waitFor(context, options, {
    check() {
      const { seen } = shownOf(context.state(), 'causal')
      // Checking a token is O(length) and many reads may wait, so it is checked only after new changes.
      if (seen !== checked) missing = missingIn(context.state(), token)
      checked = seen
      return missing === 0 ? ok(undefined) : undefined
    },
    over: reason => failed(`${textOf(missingIn(context.state(), token))} ${reason}`),
    bound: sessionReads,
  })
}

function textOf(missing: number): string {
  return `This replica lacks changes of ${missing} ${missing === 1 ? 'writer' : 'writers'} that the session has seen.`
}

function tokenNow(context: StoreContext): SessionToken {
  if (isTokenLong(context.state())) context.take({ kind: 'attest', of: 'causal' })
  return tokenIn(context.state())
}
