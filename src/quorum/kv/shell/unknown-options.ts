/** Warns about options that `quorumKv` ignores. They cannot be errors, because programs that pass them work. */

import { show } from '../../../core/base/error'
import type { KvCallOptions, PurgeableQuorumKv, QuorumKvOptions } from '../client'
import type { PlannedQuorum } from '../plan-quorum'
import { warn } from './platform'

const storeOptions: readonly (keyof QuorumKvOptions | keyof PlannedQuorum | 'kind')[] = [
  'read',
  'write',
  'n',
  'formerNames',
  'deadline',
  'observer',
  'now',
  'random',
  'sleep',
  'newId',
  'kind',
  'servers',
  'survives',
  'availability',
  'readP99Ms',
  'writeP99Ms',
]
const callOptions: readonly (keyof KvCallOptions)[] = ['deadline', 'signal', 'operation']
/** Data that is passed as options by mistake could have any number of names. */
const warningsMax = 16

/** Returns a store that logs one warning for each unknown option. `list` and `purge` reject theirs. */
export function warningOfUnknownOptions<Value>(
  kv: PurgeableQuorumKv<Value>,
  options: QuorumKvOptions,
): PurgeableQuorumKv<Value> {
  const warned = new Set<string>()

  function checked<Options>(given: Options, known: readonly string[] = callOptions): Options {
    if (typeof given !== 'object' || given === null || Array.isArray(given)) return given
    for (const name of Object.keys(given)) {
      if (known.includes(name) || warned.has(name) || warned.size === warningsMax) continue
      warned.add(name)
      const advice = /ttl|expir/i.test(name) ? 'Keys never expire: delete them, and call purge.' : 'Check its spelling.'
      warn(`quorumKv: the option ${show(name)} is unknown and has no effect. ${advice}`)
    }
    return given
  }

  checked(options, storeOptions)
  return {
    ...kv,
    get: (key, given) => kv.get(key, checked(given)),
    put: (key, value, given) => kv.put(key, value, checked(given)),
    delete: (key, given) => kv.delete(key, checked(given)),
    update: (key, change, given) => kv.update(key, change, checked(given)),
    repair: (first, given) => kv.repair(first, checked(given)),
  }
}
