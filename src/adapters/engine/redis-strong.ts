/** The strong engine on several Redis servers. */
import { InvariantError } from '../../core/base/error'
import { failed, ok } from '../../core/base/outcome'
import { majorities } from '../../quorum/systems/counts'
import type { EngineDeadline, EngineEntry, EngineOutcome, EngineSwap, StrongEngine } from '../../store/engine-adapter'
import { type RedisAddress, type RedisLink, redisLink, redisOptions } from './redis-link'
import { type RedisRegisters, redisRegisters, type Versioned } from './redis-register'
import { watchRegisters } from './redis-watch'

/** The addresses of the servers, by member name. A name is valid only until its server restarts. */
export type RedisInstances = Readonly<Record<string, RedisAddress>>

const valueBytesMax = 1024 * 1024

/** The number of read-only attempts before a full Paxos round, and the delay between them. */
const [looksMax, lookMs] = [3, 2]

/**
 * Throws unless there are at least three valid addresses.
 *
 * @throws InvariantError `argument` when there are fewer than three, or they are not given by name.
 */
export function checkInstances(instances: RedisInstances | undefined): void {
  const count = typeof instances === 'object' && instances !== null ? Object.keys(instances).length : 1
  if (count >= 3) {
    // Check all addresses before the first connection opens. A client in place of the record is checked as an address.
    for (const address of instances?.isCluster ? [instances] : Object.values(instances ?? {})) redisOptions(address)
    return
  }
  throw new InvariantError(
    'argument',
    `Redis: strong data needs three or five independent servers, such as { a: 'redis://…', b: …, c: … }, got ${count}. One Redis loses acknowledged writes when it fails over or restarts, also with replicas and WAIT. Use more servers, or etcd or PostgreSQL.`,
    count,
  )
}

export function strongOver(instances: RedisInstances): StrongEngine {
  checkInstances(instances)
  const names = Object.keys(instances)
  const links = new Map(names.map(name => [name, redisLink(instances[name] as RedisAddress)]))
  const registers = redisRegisters(links, majorities(names))
  const closing = new Set<() => void>()
  const isClosed = () => ([...links.values()] as [RedisLink])[0].isClosed()
  return {
    capability: 'strong',
    label: `Redis ${names.map(name => `${name} ${links.get(name)?.label}`).join(', ')}`,
    isTransactional: false,
    valueBytesMax,
    async read(keys, deadline) {
      const entries = await Promise.all(keys.map(key => readKey(registers, key, deadline)))
      const without = entries.find(entry => typeof entry === 'string')
      if (without !== undefined) return failed(without)
      return ok(entries as EngineEntry[])
    },
    async compareAndSet(writes, deadline): Promise<EngineOutcome<EngineSwap>> {
      const [write, ...others] = writes
      if (write === undefined) return ok({ kind: 'swapped', entries: [] })
      if (others.length > 0)
        return failed(
          'Redis: a compare-and-set can change only one key. Put the fields in one group, or use etcd or PostgreSQL.',
        )
      const { key, revision, value } = write
      if (value !== undefined && value.length > valueBytesMax)
        return failed(`A value has at most ${valueBytesMax} bytes, got ${value.length} for ${key}.`)
      if (deadline.deadlineMs <= 0) return failed('The deadline passed before the request was sent.')
      const outcome = await registers.replace(key, Number(revision), value?.slice(), deadline)
      if (outcome.kind === 'failed') return failed(`${outcome.reason} ${registers.problems()}`)
      if (outcome.kind === 'unknown') return { kind: 'unknown', reason: `${outcome.reason} ${registers.problems()}` }
      const { isReplaced, version } = outcome.value
      return ok(
        isReplaced ? { kind: 'swapped', entries: [{ key, value, revision: `${version}` }] } : { kind: 'changed' },
      )
    },
    async watch(keys, changed) {
      const parts = { addresses: Object.values(instances), registers, isClosed }
      const end = await watchRegisters(parts, keys, (key, versioned) => changed(entryOf(key, versioned)))
      if (isClosed()) end()
      else closing.add(end)
      return () => {
        closing.delete(end)
        end()
      }
    },
    async close() {
      for (const link of links.values()) link.close()
      for (const end of closing) end()
    },
  }
}

const entryOf = (key: string, { value, version }: Versioned): EngineEntry => ({ key, value, revision: `${version}` })

/**
 * Returns the entry, or the reason for a failure. It tries read-only requests first, because a Paxos round can abort
 * concurrent writes.
 */
async function readKey(
  registers: RedisRegisters,
  key: string,
  { deadlineMs }: EngineDeadline,
): Promise<EngineEntry | string> {
  const endMs = performance.now() + deadlineMs
  const left = () => ({ deadlineMs: endMs - performance.now() })
  for (let looks = 1; looks <= looksMax; looks++) {
    // A hung member must not use up the whole deadline.
    const seen = await registers.look(key, { deadlineMs: left().deadlineMs / 2 })
    if (seen !== undefined) return entryOf(key, seen)
    if (looks < looksMax) await new Promise(resolve => setTimeout(resolve, lookMs * looks))
  }
  const outcome = await registers.read(key, left())
  return outcome.kind === 'ok' ? entryOf(key, outcome.value) : `${outcome.reason} ${registers.problems()}`
}
