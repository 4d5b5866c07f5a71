/**
 * The handles of quorum data: what they ask of the members, and what they make of the answer.
 */

import { invariant, named, show } from '../../core/base/error'
import { mapOutcome, type Outcome } from '../../core/base/outcome'
import { askMembers } from '../../store/ask-members'
import { checkFunction, guard, type StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'
import { containsType } from '../../store/plan'
import type { AskOptions } from '../../store/receipt'
import type { Runtime } from '../../store/runtime'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { shownType } from '../../types/contract'
import type { RegisterEdit } from '../../types/register'
import { type LiveHandle, type Methods, withLive } from '../live/handle'
import { livePart } from '../live/part'
import { operationsMaxDefault } from '../membership/operations'
import { isPlainDatum } from '../strong/register-value'
import type { QuorumRecipe } from './copy'
import type { Quorum } from './declaration'
import { quorumProblem } from './level'
import { quorumPart } from './part'

/** A register that is read from some members and written to some. */
export interface QuorumRegisterHandle<V> extends LiveHandle<V> {
  /** The last acknowledged value, or a newer one. */
  readonly read: (options?: AskOptions) => Promise<Outcome<V>>
  /** Writes a value over the newest that the members it asks have. */
  readonly write: (value: V, options?: AskOptions) => Promise<Outcome<V>>
}

/** Any other datum that is read from some members and written to some. */
export interface QuorumHandle<T extends AnyCrdt> extends LiveHandle<Value<T>> {
  /** All acknowledged changes are in it. */
  readonly read: (options?: AskOptions) => Promise<Outcome<Value<T>>>
  /** Changes it; the recipe sees what a read gives. */
  readonly change: (
    recipe: (edit: Edit<T>, value: Value<T>) => unknown,
    options?: AskOptions,
  ) => Promise<Outcome<Value<T>>>
}

type QuorumField = Field<Quorum<AnyCrdt>>

/** What `open` loads for such fields. */
export const runtime: Runtime<Quorum<AnyCrdt>> = {
  check(fields, _, members) {
    for (const { label: name, type, datum } of fields) {
      invariant(!containsType(type, 'boundedCounter'), 'argument', () => {
        return `Schema: quorum data have other writers all the time, so nobody keeps the rights of the boundedCounter() in ${show(name)}. Use strong(register(0)).`
      })
      const problem = members.length === 0 ? undefined : quorumProblem(datum, members)
      invariant(problem === undefined, 'argument', () => `Schema: ${show(name)} is no quorum datum here. ${problem}`)
    }
  },
  part: (fields, options) =>
    quorumPart(Object.fromEntries(fields.map(({ name, datum }) => [name, datum])), options, operationsMaxDefault),
  livePart,
  handle: (context, field) =>
    withLive(
      context,
      field,
      isPlainDatum(shownType(field.type)) ? quorumRegisterHandle(context, field) : quorumHandle(context, field),
    ),
}

function quorumRegisterHandle<V>(context: StoreContext, place: QuorumField): Methods<QuorumRegisterHandle<V>> {
  return {
    read: options => ask(context, place, undefined, options) as Promise<Outcome<V>>,
    write: (value, options) =>
      ask(context, place, (edit: RegisterEdit<V>) => edit.set(value), options) as Promise<Outcome<V>>,
  }
}

/** The handle of any other quorum datum. */
function quorumHandle<T extends AnyCrdt>(context: StoreContext, place: QuorumField): Methods<QuorumHandle<T>> {
  type Shown = Promise<Outcome<Value<T>>>
  return {
    read: options => ask(context, place, undefined, options) as Shown,
    async change(recipe: (edit: Edit<T>, value: Value<T>) => unknown, options) {
      checkFunction(`${place.label}.change`, recipe)
      return ask(context, place, recipe as QuorumRecipe, options) as Shown
    },
  }
}

/** What a recipe throws is thrown, and has changed nothing. */
async function ask(
  context: StoreContext,
  { name: key, label, datum: { otherwise } }: QuorumField,
  recipe: QuorumRecipe | undefined,
  options: AskOptions = {},
): Promise<Outcome<unknown>> {
  const guarded =
    recipe &&
    guard((...given) =>
      named(
        () => label,
        () => recipe(...given),
      ),
    )
  const request = { kind: 'quorum', key, ...(guarded && { recipe: guarded.recipe }) } as const
  const outcome = await askMembers(context, { request, isRead: recipe === undefined, otherwise }, options)
  const thrown = guarded?.thrown()
  if (thrown !== undefined) throw thrown.error
  return mapOutcome(outcome, reply => (reply.kind === 'shown' ? reply.value : undefined))
}
