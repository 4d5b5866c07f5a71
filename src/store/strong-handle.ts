/**
 * The handles of strong data: what they ask of the members, and what they make of the answer.
 */
import { invariant, named, show } from '../base/error'
import { failed, mapOutcome, type Outcome } from '../base/outcome'
import { checkValue, type Json } from '../codec/value'
import type { AnyCrdt, Edit, Value } from '../crdt/contract'
import { checkData, checkSize, valueOfDatum, withChange } from '../node/datum'
import type { NodeReply, RegisterChange } from '../node/node-request'
import type { RegisterValue } from '../node/register-value'
import { checkFunction } from './check-function'
import { type Core, checkDeadline } from './core'
import type { AskOptions, CopyOptions, CopyRead, RecipeResult, StrongHandle, StrongRegisterHandle } from './handles'
import type { StrongPlace } from './plan'
import { refusePromise, unheard } from './promises'
import { watched } from './strong-function'

/** The handle of a strong register. */
export function registerHandle<V>(core: Core, place: StrongPlace): StrongRegisterHandle<V> {
  return {
    read: options => read(core, place, options) as Promise<Outcome<V>>,
    readCopy: options => readCopy(core, place, options) as ReturnType<StrongRegisterHandle<V>['readCopy']>,
    async update(f, options) {
      checkFunction(`${place.name}.update`, f)
      const run = watched(`${place.name}.update`, f)
      return update(core, [place], options, data => {
        const next = checkedFor(place.name, atOnce(run(valueOfDatum(place.type, data[place.name]) as V)))
        return { data: withValue(data, place.name, next as Json), result: next }
      }) as Promise<Outcome<V>>
    },
  }
}

/** The handle of any other strong datum. */
export function strongHandle<T extends AnyCrdt>(core: Core, place: StrongPlace): StrongHandle<T> {
  const name = place.name
  const type = place.type as T
  return {
    read: options => read(core, place, options) as Promise<Outcome<Value<T>>>,
    readCopy: options => readCopy(core, place, options) as ReturnType<StrongHandle<T>['readCopy']>,
    async change<R extends RecipeResult>(
      recipe: (edit: Edit<T>, value: Value<T>) => R,
      options?: AskOptions,
    ): Promise<Outcome<R>> {
      checkFunction(`${name}.change`, recipe)
      const watching = watched(`${name}.change`, recipe)
      return update(core, [place], options, data => {
        let result: R | undefined
        const run = (edit: Edit<T>) => {
          result = unheard(watching(edit, valueOfDatum(type, data[name]) as Value<T>))
          return result
        }
        const next = named(
          () => name,
          () => withChange(type, data, name, run),
        )
        return {
          data: next,
          result: result === undefined ? result : checkedFor(`The result of ${name}.change`, result),
        }
      }) as Promise<Outcome<R>>
    },
  }
}

/** Updates several registers of one group, or of several where the engine has transactions. */
export async function updateGroup(
  core: Core,
  places: readonly StrongPlace[],
  f: (values: { readonly [name: string]: unknown }) => { readonly [name: string]: unknown },
  options?: AskOptions,
): Promise<Outcome<unknown>> {
  const run = watched(`store.update([${places.map(({ name }) => show(name)).join(', ')}], …)`, f)
  return update(core, places, options, data => {
    const values = Object.fromEntries(places.map(({ name, type }) => [name, valueOfDatum(type, data[name])]))
    const changed = atOnce(run(values))
    let next = data
    for (const { name } of places)
      if (Object.hasOwn(changed, name)) next = withValue(next, name, checkedFor(name, changed[name]) as Json)
    return { data: next, result: Object.fromEntries(places.map(({ name }) => [name, next[name] ?? values[name]])) }
  })
}

function checkedFor<V>(name: string, value: V): V {
  return named(
    () => name,
    () => checkValue(value),
  )
}

/** What an update gives, which is no promise: nobody would wait for it, and nothing would be changed. */
function atOnce<T>(given: T): T {
  refusePromise(
    given,
    'The function of an update must be synchronous, got one that returns a promise. Await first, then update.',
  )
  return given
}

function withValue(data: RegisterValue, name: string, value: Json): RegisterValue {
  return data[name] === value ? data : { ...data, [name]: value }
}

async function read(
  core: Core,
  { key, name, type, otherwise }: StrongPlace,
  options: AskOptions = {},
): Promise<Outcome<unknown>> {
  const outcome = await core.ask({ kind: 'read', key, otherwise }, options, otherwise)
  return mapOutcome(outcome, reply => valueOfDatum(type, reply.kind === 'data' ? reply.data[name] : undefined))
}

async function readCopy(
  core: Core,
  { key, name, type }: StrongPlace,
  options: CopyOptions = {},
): Promise<Outcome<CopyRead<unknown>>> {
  core.assertOpen()
  checkDeadline(options.deadline)
  const copies = core.strong?.copies
  invariant(copies !== undefined, 'argument', () => {
    return 'Reading a copy: strong data must be in an engine with copies, such as postgresStrong(primary, { copies: [standby] }). Use read.'
  })
  const outcome = await copies(key, options)
  return mapOutcome(outcome, ({ value: data, token }) => ({ value: valueOfDatum(type, data[name]), token }))
}

/**
 * Changes registers. What `change` throws is thrown, and has changed nothing; but where an earlier run may have changed something, the
 * outcome says so.
 */
async function update(
  core: Core,
  places: readonly StrongPlace[],
  options: AskOptions = {},
  change: (data: RegisterValue) => { readonly data: RegisterValue; readonly result: unknown },
): Promise<Outcome<unknown>> {
  let thrown: { readonly error: unknown } | undefined
  let mayHold = options.operation !== undefined
  const guarded: RegisterChange = data => {
    thrown = undefined
    try {
      const { data: next, result } = change(data)
      const checked = next === data ? data : checkData(next)
      // An engine has limits of its own, and says so.
      if (core.strong === undefined) checkSize(data, checked)
      mayHold = true
      // A register keeps null, and no undefined.
      return { data: checked, result: result === undefined ? [] : [result] }
    } catch (error) {
      // A step does not throw: the register is agreed on as it is, and the caller is told.
      thrown = { error }
      return { data, result: null }
    }
  }
  const [key, ...also] = [...new Set(places.map(({ key }) => key))] as [string, ...string[]]
  const otherwise = places.some(place => place.otherwise === 'queue') ? 'queue' : 'fail'
  const outcome = await core.ask({ kind: 'update', key, also, change: guarded, otherwise }, options, otherwise)
  const result = outcome.kind === 'ok' ? resultOf(outcome.value) : undefined
  if (result !== undefined) return mapOutcome(outcome, () => result[0])
  if (thrown !== undefined && !(outcome.kind === 'unknown' && mayHold))
    throw (thrown as { readonly error: unknown }).error
  if (outcome.kind !== 'ok') return outcome
  return failed('Its function threw when it was tried before, so nothing was changed. Begin another operation.')
}

/** What the run gave that counted; undefined when it threw. */
function resultOf(reply: NodeReply): readonly unknown[] | undefined {
  return reply.kind === 'updated' ? ((reply.result as readonly unknown[] | null) ?? undefined) : undefined
}
