/** Checks one declaration of a schema, and derives how its keys are stored. */

import { isWellFormed } from '../../clocks/replica-id'
import { invariant, show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { checkThat } from '../../quorum/systems/checks'
import { majorityOf } from '../../quorum/systems/standard'
import { type PortableCodec, portableCodec } from '../../replica/portable'
import type { Guaranteed } from '../../schema/catalog'
import type { Slot } from '../../schema/migrate/lens'
import { type AnyCausalCrdt, type AnyCrdt, checkType } from '../../types/contract'
import { orMap } from '../../types/or-map'
import { type Layout, layoutOf } from '../../types/shape'

/** The number of servers that a call waits for. */
export type BucketLevel = 'one' | 'majority' | 'all' | number

/** The settings that all buckets of one instance share. */
export interface Settings {
  /** The names of the servers, sorted. */
  readonly servers: readonly string[]
  readonly sizeMax: number
}

export interface BucketPlan extends Settings {
  /** The name in the schema, for messages. */
  readonly label: string
  /** The name on the servers. A migration that renames the bucket keeps it. */
  readonly name: string
  readonly guarantee: 'eventual' | 'quorum' | 'strong'
  /** The numbers of servers that a read and a change wait for by default. */
  readonly reads: number
  readonly writes: number
  readonly awaitsRepair: boolean
  readonly expireMs: number
  readonly layout: Layout
  /**
   * True if several servers change a key independently. Its value is then the only row of a map, so that a delete
   * removes just what it has seen. Otherwise a key has a single history, and is stored as it is.
   */
  readonly merges: boolean
  /** The type of the stored state: that map, or the declared type. */
  readonly stored: AnyCrdt
  readonly codec: PortableCodec<AnyCrdt>
}

const advice: Readonly<Record<string, string>> = {
  causal: 'there is no order between keys. Each key is causal by itself, so use eventual()',
  session: 'a token would need an entry for each key. Use quorum(), whose reads include all acknowledged changes',
  bounded: 'nothing runs between calls that could limit how stale a server is. Use quorum()',
  weak: 'every change is stored. Use eventual() with the option expire',
}

/** A stateless handler may create its buckets for each request. */
const mapOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): AnyCrdt => orMap(type as AnyCausalCrdt))
const codecOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => portableCodec(type))

const hasSlots = (type: AnyCrdt): boolean =>
  type.hasSlots === true || type.children.some(([, child]) => hasSlots(child))

/** Returns the number of servers that a level stands for. */
export function sizeOf(label: string, level: BucketLevel, count: number): number {
  const size = level === 'one' ? 1 : level === 'majority' ? majorityOf(count) : level === 'all' ? count : level
  const expected = `${label}: a level is "one", "majority", "all" or a number of servers up to ${count}`
  checkThat(Number.isInteger(size) && size >= 1 && size <= count, expected, level)
  return size
}

/** @param expireMs `Infinity` for keys that never expire. */
export function planOf(
  label: string,
  field: Guaranteed & { readonly slot?: Slot },
  expireMs: number,
  settings: Settings,
): BucketPlan {
  const refuse = (isWrong: boolean, why: string): void => invariant(!isWrong, 'schema', () => `${label}: ${why}.`)
  const { guarantee, type, slot } = Object(field) as typeof field
  const name = slot?.name ?? label
  checkThat(isWellFormed(name) && !name.includes('/'), 'buckets: a name must be well-formed, without "/"', name)
  checkThat(label !== 'repair', 'buckets: a bucket cannot have the name of a method', label)
  refuse(Object.hasOwn(advice, guarantee), `${guarantee}() needs a store, because ${advice[guarantee]}`)
  const isKnown = guarantee === 'eventual' || guarantee === 'quorum' || guarantee === 'strong'
  invariant(isKnown, 'schema', () => `${label}: expected eventual(…), quorum(…) or strong(…), got ${show(field)}.`)
  checkType(label, type)
  refuse(hasSlots(type), 'presence() has a value for each client, but here the servers write. Use an lwwMap by user')
  refuse(slot?.sources !== undefined, 'a bucket cannot derive a default from other buckets. Add it without "from"')
  const isQueued = 'otherwise' in field && field.otherwise !== 'fail'
  refuse(isQueued, 'the option "otherwise" needs a store. Use a longer deadline')
  if (field.guarantee === 'strong') {
    refuse(field.group !== undefined, 'keys cannot change together. Put the fields of the group into one struct')
    refuse(expireMs !== Infinity, 'strong keys cannot expire. Store the time in the value, and delete the key yourself')
  } else {
    const instead = 'Use strong(), or a removable type such as lwwRegister, pnCounter or addWinsSet'
    refuse(type.kind !== 'causal', `this ${type.tag} cannot be deleted on one server, as it only grows. ${instead}`)
    refuse(type.seeding !== undefined, 'only strong keys can have initial content. Write it in the first change')
  }

  const count = settings.servers.length
  const usual = guarantee === 'eventual' ? 'one' : 'majority'
  const reads = sizeOf(label, field.guarantee === 'quorum' ? field.read : usual, count)
  const writes = sizeOf(label, field.guarantee === 'quorum' ? field.write : usual, count)
  const overlap = `read + write must exceed the ${count} servers, or a read can miss a change. Got ${reads} + ${writes}`
  refuse(guarantee === 'quorum' && reads + writes <= count, overlap)
  const awaitsRepair = field.guarantee === 'quorum' && field.repair === 'awaited'
  const merges = guarantee !== 'strong' && count > 1
  const stored = merges ? mapOf(type) : type
  const storage = { layout: layoutOf(type), merges, stored, codec: codecOf(stored) }
  return { ...settings, ...storage, label, name, guarantee, reads, writes, awaitsRepair, expireMs }
}
