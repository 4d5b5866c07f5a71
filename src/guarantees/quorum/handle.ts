/** The handles of quorum fields: they turn calls into requests to the members, and replies into outcomes. */

import { invariant, named, show } from '../../core/base/error'
import { mapOutcome, type Outcome } from '../../core/base/outcome'
import { schemasOf } from '../../protocol/state/schema-state'
import { checkFunction, guard, type Runtime, type StoreContext } from '../../runtime/context'
import { containsType, type Field } from '../../runtime/plan'
import type { AskOptions } from '../../runtime/receipt'
import { type Quorum, quorumProblem } from '../../schema/fields/quorum'
import { type AnyCrdt, type Edit, shownType, type Value } from '../../types/contract'
import type { RegisterEdit } from '../../types/register'
import { isSaved, type LiveHandle, type Methods, type Saveable, withLive } from '../live/handle'
import { lastValueOf, type WithLastValues } from '../live/last-values'
import { livePart } from '../live/part'
import { operationsMaxDefault } from '../membership/operations'
import { isPlainType } from '../strong/register/register-value'
import { entriesFor, heldInEntries, rememberDecoded } from './cache'
import { copiesOf, type QuorumRecipe } from './copy'
import { askQuorum } from './handle-rounds'
import { quorumPart } from './part'
import type { Held } from './records'
import { hasThrown } from './writes'

/**
 * The handle of a quorum register.
 *
 * @see docs/guarantees/quorum.md
 */
export interface QuorumRegisterHandle<V> extends LiveHandle<V> {
  /**
   * Reads the last acknowledged value, or a newer one.
   *
   * @example
   * ```ts
   * import { quorum, register } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ banner: quorum(register('Welcome')) }, { replica: 'a', members: ['a'] })
   * const banner = await store.banner.read({ deadline: '5s' })
   * banner.kind === 'ok' && banner.value // => 'Welcome'
   * ```
   */
  readonly read: (options?: AskOptions) => Promise<Outcome<V>>
  /**
   * Replaces the value on a quorum of members. Of two concurrent writes, one wins.
   *
   * @example
   * ```ts
   * import { quorum, register } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ banner: quorum(register('')) }, { replica: 'a', members: ['a'] })
   * const outcome = await store.banner.write('Closed today', { deadline: '5s' })
   * outcome.kind // => 'ok'
   * ```
   */
  readonly write: (value: V, options?: AskOptions) => Promise<Outcome<V>>
}

/**
 * The handle of a quorum field of any type except `register`.
 *
 * @see docs/guarantees/quorum.md
 */
export interface QuorumHandle<T extends AnyCrdt> extends LiveHandle<Value<T>> {
  /**
   * Reads a value that includes all acknowledged changes.
   *
   * @example
   * ```ts
   * import { pnCounter, quorum } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ votes: quorum(pnCounter()) }, { replica: 'a', members: ['a'] })
   * const votes = await store.votes.read({ deadline: '5s' })
   * votes.kind === 'ok' && votes.value // => 0
   * ```
   */
  readonly read: (options?: AskOptions) => Promise<Outcome<Value<T>>>
  /**
   * Reads the value, runs `recipe` on it, and stores the change on a quorum of members. Concurrent changes are merged.
   *
   * @example
   * ```ts
   * import { pnCounter, quorum } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ votes: quorum(pnCounter()) }, { replica: 'a', members: ['a'] })
   * const votes = await store.votes.change(votes => votes.increment())
   * votes.kind === 'ok' && votes.value // => 1
   * ```
   */
  readonly change: (
    recipe: (edit: Edit<T>, value: Value<T>) => unknown,
    options?: AskOptions,
  ) => Promise<Outcome<Value<T>>>
}

type SchemaField = Field<Quorum<AnyCrdt>>

/** The code that `open` loads for quorum fields. */
export const runtime: Runtime<Quorum<AnyCrdt>> = {
  check(fields, _, members) {
    for (const { label: name, type, datum: declared } of fields) {
      invariant(!containsType(type, 'boundedCounter'), 'argument', () => {
        return (
          `Schema: the quorum field ${show(name)} cannot contain a boundedCounter(), ` +
          'because no writer keeps its quota. Use strong(register(0)).'
        )
      })
      const problem = members.length === 0 ? undefined : quorumProblem(declared, members)
      invariant(
        problem === undefined,
        'argument',
        () => `Schema: the quorum sizes of ${show(name)} do not fit the members. ${problem}`,
      )
    }
  },
  part: (fields, options) =>
    quorumPart(Object.fromEntries(fields.map(field => [field.name, field.datum])), options, operationsMaxDefault),
  livePart,
  handle: (context, field) => withLive(context, field, methodsOf(context, field), saveable(context, field)),
}

function saveable(context: StoreContext, field: SchemaField): Saveable<unknown> {
  const { name: key, datum: declared } = field
  const stored = { declared, copies: copiesOf(declared.type) }
  return {
    async read(options) {
      const outcome = (await askQuorum(context, field, { wantsCopy: true }, options)) as Outcome<Held>
      return mapOutcome(outcome, held => {
        if (!isSaved(context, field)) return rememberDecoded({}, stored, held)
        return entriesFor(stored, held, lastValueOf(context.state<WithLastValues>(), key))
      })
    },
    show: entries => stored.copies.shown(heldInEntries(stored, entries, schemasOf(context.state())).copy),
  }
}

function methodsOf(
  context: StoreContext,
  field: SchemaField,
): Methods<QuorumRegisterHandle<unknown>> | Methods<QuorumHandle<AnyCrdt>> {
  const read = (options?: AskOptions) => ask(context, field, undefined, options)
  if (isPlainType(shownType(field.type)))
    return {
      read,
      write: (value, options) => ask(context, field, (edit: RegisterEdit<unknown>) => edit.set(value), options),
    }
  return {
    read,
    async change(recipe, options) {
      checkFunction(`${field.label}.change`, recipe)
      return ask(context, field, recipe, options)
    },
  }
}

/** Rethrows an error of the recipe, in which case nothing was changed. */
async function ask(
  context: StoreContext,
  field: SchemaField,
  recipe: QuorumRecipe | undefined,
  options: AskOptions = {},
): Promise<Outcome<unknown>> {
  const guarded =
    recipe &&
    guard((...given) =>
      named(
        () => field.label,
        () => recipe(...given),
      ),
    )
  const outcome = await askQuorum(context, field, guarded ? { recipe: guarded.recipe } : {}, options)
  const thrown = guarded?.thrown()
  // In a shared round, an error counts only if the changes that caused it were stored.
  if (thrown !== undefined && hasThrown(outcome)) throw thrown.error
  return outcome
}
