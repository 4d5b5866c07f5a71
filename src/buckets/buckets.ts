/** `buckets`: assembles the parts with this machine's clock and randomness, and makes a handle for each bucket. */

import { isWellFormed } from '../clocks/replica-id'
import type { Duration } from '../core/base/duration'
import { show } from '../core/base/error'
import { once } from '../core/base/memo'
import type { BucketBackend, BuiltInBackend } from '../quorum/kv/backend'
import { linkPrefixChoices } from '../quorum/kv/shell/key-prefix'
import { systemPlatform, warn } from '../quorum/kv/shell/platform'
import type { RunOutcome } from '../quorum/protocols/run-operation'
import { checkThat, checkWhole } from '../quorum/systems/checks'
import type { Migrating } from '../schema/schema'
import type { AnyCrdt } from '../types/contract'
import { checkBackends, checkOptions, type LimitsOf, limitsOn, millisecondsOf, timerOf } from './arguments'
import { consensusKeys, consensusOf } from './consensus-keys'
import { type BucketPlan, planOf, sizeOf } from './core/bucket'
import type { Applied, Recipe } from './core/commit'
import { decodeOperation, idLength } from './core/operation'
import { digest } from './core/record'
import { homeKeys } from './home-keys'
import type { Keys } from './keys'
import { repair } from './repair'
import { type Servers, serversOf } from './servers'
import type {
  Bucket,
  BucketCallOptions,
  BucketChangeOptions,
  BucketSchema,
  Buckets,
  BucketsOptions,
  RepairCounts,
  RepairOptions,
} from './types'

const callOptions = ['level', 'deadline', 'signal']
const instanceOptions = 'expire grace deadline patience sizeMax observer now random sleep newId'.split(' ')
/** A bucket keeps the results of so many `unknown` calls, in case this instance resumes them. */
const resultsMax = 1000

/**
 * Creates buckets of replicated keys on your own servers, each with its own guarantee and data type.
 *
 * @param backends One backend for each server, the nearest first. All clients must use the same names.
 * @throws InvariantError `schema` for a guarantee or type that needs a store, and `argument` for an invalid option.
 *
 * @example
 * ```ts
 * import { addWinsSet, eventual } from 'meldkit'
 * import { buckets } from 'meldkit/buckets'
 * import { memoryBackend } from 'meldkit/quorum'
 *
 * const db = buckets({ carts: eventual(addWinsSet<string>()) }, { main: memoryBackend() })
 * await db.carts.change('ann', cart => cart.add('tea'))
 * const cart = await db.carts.read('ann')
 * cart.kind === 'ok' && cart.value?.has('tea') // => true
 * ```
 *
 * @remarks
 * It opens no connection and starts no timer, so there is nothing to close. A new instance for each request works too,
 * but only a shared one limits the load on the servers.
 *
 * @see docs/buckets.md
 */
export function buckets<S extends BucketSchema, Backends extends Readonly<Record<string, BuiltInBackend>>>(
  schema: S,
  backends: Backends & {
    readonly [Name in keyof Backends]: 'inspect' extends keyof Backends[Name] ? unknown : BucketBackend
  },
  options: NoInfer<BucketsOptions<S>> = {},
): Buckets<S> {
  checkThat(typeof schema === 'object' && schema !== null, 'buckets: the schema must be an object', schema)
  checkOptions('buckets', options, instanceOptions)
  checkBackends(backends)
  const { expire = {}, grace = '1d', deadline = '5s', patience = '100ms', sizeMax = 256 * 1024, observer } = options
  checkOptions('buckets: expire', expire, Object.keys(schema))
  checkThat(observer === undefined || typeof observer === 'object', 'buckets: observer must be an object', observer)
  checkWhole('buckets: sizeMax', sizeMax, 1, 2 ** 24)
  const graceMs = millisecondsOf('grace', grace)
  const limits = limitsOn({ ...backends }, timerOf('deadline', deadline))
  const settings = { servers: Object.keys(backends).sort(), sizeMax }
  const lifetimes = new Map(Object.entries<Duration | undefined>(expire))
  const plans = Object.entries(schema).map(([label, field]) => {
    const lifetime = lifetimes.get(label)
    return planOf(
      label,
      field,
      lifetime === undefined ? Infinity : millisecondsOf(`expire.${label}`, lifetime),
      settings,
    )
  })
  // `evolve` reports an impossible step only when its schema is used.
  for (const note of Object.getOwnPropertySymbols(schema))
    (Reflect.get(schema, note) as Migrating)?.migrationOf?.(schema)

  let hasWarned = false
  function onFork(key: string): void {
    if (hasWarned) return
    hasWarned = true
    warn(`buckets: ${show(key)} had two histories, and one was dropped. See docs/buckets.md#conditions.`)
  }
  const { now = systemPlatform.now, random = systemPlatform.random } = options
  const { sleep = systemPlatform.sleep, newId = systemPlatform.newId } = options
  const patienceMs = timerOf('patience', patience)
  const servers = serversOf(backends, { now, random, sleep, newId, observer, patienceMs, onFork })
  linkPrefixChoices(Object.values(backends))
  const kv = once(() => consensusOf(backends, servers))
  // One server orders the changes of a key by itself.
  const needsConsensus = (plan: BucketPlan): boolean => plan.guarantee === 'strong' && servers.all.length > 1
  const keysOf = (plan: BucketPlan): Keys =>
    needsConsensus(plan) ? consensusKeys(servers, plan, kv) : homeKeys(servers, plan)
  const all = new Map(plans.map(plan => [plan.name, keysOf(plan)]))
  const handles = plans.map(plan => [plan.label, handleOf(servers, plan, all.get(plan.name) as Keys, limits)])

  async function repairAll(given: RepairOptions = {}): Promise<RunOutcome<RepairCounts>> {
    checkOptions('repair', given, ['deadline', 'signal', 'onProgress'])
    const { onProgress } = given
    checkThat(
      onProgress === undefined || typeof onProgress === 'function',
      'repair: onProgress must be a function',
      onProgress,
    )
    const parts = { servers, buckets: all, kv: plans.some(needsConsensus) ? kv() : undefined }
    return repair(parts, { ...limits(given), graceMs, awake: new Set(servers.all) }, onProgress)
  }
  return { ...Object.fromEntries(handles), repair: repairAll }
}

function handleOf(servers: Servers, plan: BucketPlan, keys: Keys, limits: LimitsOf): Bucket<AnyCrdt> {
  const { label } = plan
  const results = new Map<string, Map<string, Applied>>()
  const sizeFor = ({ level }: BucketCallOptions, usual: number): number =>
    level === undefined ? usual : sizeOf(label, level, plan.servers.length)

  function checkText(what: string, text: string): void {
    checkThat(typeof text === 'string' && isWellFormed(text), `${label}: ${what} must be a well-formed string`, text)
  }

  async function change(key: string, recipe: Recipe, options: BucketChangeOptions = {}): Promise<unknown> {
    checkText('a key', key)
    checkOptions(label, options, [...callOptions, 'operation'])
    const writes = sizeFor(options, plan.writes)
    // A weak read harms only its caller. A weak change would break what all readers rely on.
    checkThat(
      writes >= plan.writes,
      `${label}: a change needs a level of at least ${plan.writes} servers`,
      options.level,
    )
    const target = `${recipe === null ? 'delete' : 'change'} ${plan.name}/${key}`
    const resumed = options.operation === undefined ? undefined : decodeOperation(plan, target, options.operation)
    const unique = servers.newId()
    let runCount = 0
    const nextUnique = (): string => `${++runCount} ${unique}`
    const id = resumed?.id ?? digest(unique, idLength)
    const runs = results.get(id) ?? new Map<string, Applied>()
    const reads = options.level === undefined ? plan.reads : Math.max(plan.reads, writes)
    const outcome = await keys.change(
      { key, recipe, target, id, nextUnique, resumed, runs, reads, writes },
      limits(options),
    )
    if (outcome.kind === 'unknown') results.set(id, runs)
    if (results.size > resultsMax) results.delete(results.keys().next().value as string)
    return outcome
  }

  return {
    async read(key, options = {}) {
      checkText('a key', key)
      checkOptions(label, options, callOptions)
      return keys.read(key, sizeFor(options, plan.reads), limits(options))
    },
    async change(key, recipe, options) {
      checkThat(typeof recipe === 'function', `${label}: change needs a function that edits the value`, recipe)
      return change(key, recipe, options) as never
    },
    delete: (key, options) => change(key, null, options) as never,
    async list(options = {}) {
      checkOptions(label, options, [...callOptions, 'prefix', 'limit', 'cursor'])
      const { prefix = '', limit, cursor } = options
      checkText('the prefix', prefix)
      return keys.list({ prefix, limit, cursor }, sizeFor(options, plan.reads), limits(options))
    },
  }
}
