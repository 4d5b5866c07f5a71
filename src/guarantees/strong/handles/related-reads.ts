/** Reads the live values of maps with a `parent` rule in one request, so that no child shows without its parent. */

import { memoByIdentity } from '../../../core/base/memo'
import { mapOutcome, type Outcome } from '../../../core/base/outcome'
import type { StoreContext } from '../../../runtime/context'
import type { Field } from '../../../runtime/plan'
import type { AskOptions } from '../../../runtime/receipt'
import { type Followed, followedIn } from '../../live/handle'
import { entriesOf, entryIn, mapOf, type RegisterValue } from '../register/register-value'
import type { WithSelections } from '../selections/state'
import { ask } from './rounds'

/** A message has at most 1,024 entries, and a window takes three. */
const valuesMax = 300

/** The agreed entries, and the live values that have received theirs. */
interface JointRead {
  readonly outcome: Outcome<RegisterValue>
  readonly served: readonly Followed[]
}

/** By the key of a register. */
const runningIn = /* @__PURE__ */ memoByIdentity((_: StoreContext) => new Map<string, Promise<JointRead>>())

/** Decides whether a live value joins a read. */
type Joins = (value: Followed) => boolean

/** Reads a live value, and updates the outdated ones that are related to it. */
export async function readRelated(
  context: StoreContext,
  field: Field,
  options: AskOptions,
  readAlone: () => Promise<Outcome<RegisterValue>>,
): Promise<Outcome<RegisterValue>> {
  const joint = await joinRead(context, field, options, each => each.isOutdated())
  if (joint !== undefined) return joint
  const alone = await readAlone()
  if (alone.kind !== 'ok') return alone
  // Either the connection has returned, or the member refuses one of the other values.
  let newest: Outcome<RegisterValue> = alone
  // Another value's read may deliver newer rows meanwhile. A later failure must not bring the older ones back.
  const onServed = (outcome: Outcome<RegisterValue>): void => {
    newest = outcome
  }
  return (await joinRead(context, field, options, each => each.isUntried(), onServed)) ?? newest
}

/** Resolves to undefined after a failure that another value may have caused. */
async function joinRead(
  context: StoreContext,
  { key, name }: Field,
  options: AskOptions,
  joins: Joins,
  onServed?: (outcome: Outcome<RegisterValue>) => void,
): Promise<Outcome<RegisterValue> | undefined> {
  const running = runningIn(context)
  const own = [...followedIn(context)].find(({ field }) => field.name === name)
  while (own !== undefined) {
    const other = running.get(key)
    const read = other ?? readTogether(context, key, own, options, joins).finally(() => running.delete(key))
    running.set(key, read)
    const { outcome, served } = await read
    if (outcome.kind !== 'ok') return other === undefined && served.length === 1 ? outcome : undefined
    const entries = mapOutcome(outcome, data => entriesOf(data, each => each === name))
    // A read that began before this call counts only if no notice has arrived since.
    if (other === undefined || (served.includes(own) && !own.isOutdated())) return entries
    if (entryIn(outcome.value, name) !== undefined) onServed?.(entries)
  }
  return undefined
}

async function readTogether(
  context: StoreContext,
  key: string,
  first: Followed,
  options: AskOptions,
  joins: Joins,
): Promise<JointRead> {
  const { relatedMaps = [] } = context.state<Partial<WithSelections>>()
  const maps = context.plan.fields.flatMap(each =>
    each.key === key && relatedMaps.includes(each.name) ? each.name : [],
  )
  function withDue(some: readonly Followed[]): readonly Followed[] {
    const due = [...followedIn(context)].filter(
      each => maps.includes(mapOf(each.field.name)) && !each.isPaused() && joins(each),
    )
    return [...new Map([...some, ...due].map(each => [each.field.name, each])).values()].slice(0, valuesMax)
  }
  for (let served = withDue([first]); ; served = withDue(served)) {
    const receivers = served.map(each => [each.field.name, each.beginRead()] as const)
    const fields = served.map(({ field }) => ({ ...field, key }))
    const reply = await ask(context, fields, undefined, 'fail', options)
    const outcome = mapOutcome(reply, value => (value.kind === 'data' ? (value.data as RegisterValue) : {}))
    if (outcome.kind !== 'ok') return { outcome, served }
    // A member sends the notices of a version before any answer from it.
    if (withDue(served).length > served.length) continue
    for (const [name, receive] of receivers)
      if (entryIn(outcome.value, name) !== undefined) receive(entriesOf(outcome.value, each => each === name))
    context.watchers.notify()
    return { outcome, served }
  }
}
