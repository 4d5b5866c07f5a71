/**
 * The handles of quorum data: what they ask of the members, and what they make of the answer.
 */
import { named } from '../base/error'
import { mapOutcome, type Outcome } from '../base/outcome'
import type { AnyCrdt, Edit, Value } from '../crdt/contract'
import type { RegisterEdit } from '../crdt/register'
import type { QuorumRecipe } from '../node/node-request'
import { checkFunction } from './check-function'
import { type Core, guard } from './core'
import type { AskOptions, QuorumHandle, QuorumRegisterHandle } from './handles'
import type { QuorumPlace } from './plan'

/** The handle of a quorum register. */
export function quorumRegisterHandle<V>(core: Core, place: QuorumPlace): QuorumRegisterHandle<V> {
  return {
    read: options => ask(core, place, undefined, options) as Promise<Outcome<V>>,
    write: (value, options) =>
      ask(core, place, (edit: RegisterEdit<V>) => edit.set(value), options) as Promise<Outcome<V>>,
  }
}

/** The handle of any other quorum datum. */
export function quorumHandle<T extends AnyCrdt>(core: Core, place: QuorumPlace): QuorumHandle<T> {
  type Shown = Promise<Outcome<Value<T>>>
  return {
    read: options => ask(core, place, undefined, options) as Shown,
    async change(recipe: (edit: Edit<T>, value: Value<T>) => unknown, options) {
      checkFunction(`${place.name}.change`, recipe)
      return ask(core, place, recipe as QuorumRecipe, options) as Shown
    },
  }
}

/** What a recipe throws is thrown, and has changed nothing. */
async function ask(
  core: Core,
  { name: key, datum: { otherwise } }: QuorumPlace,
  recipe: QuorumRecipe | undefined,
  options: AskOptions = {},
): Promise<Outcome<unknown>> {
  const guarded =
    recipe &&
    guard((...given) =>
      named(
        () => key,
        () => recipe(...given),
      ),
    )
  const request = { kind: 'quorum', key, ...(guarded && { recipe: guarded.recipe }) } as const
  const outcome = await core.ask(request, options, otherwise)
  const thrown = guarded?.thrown()
  if (thrown !== undefined) throw thrown.error
  return mapOutcome(outcome, reply => (reply.kind === 'shown' ? reply.value : undefined))
}
