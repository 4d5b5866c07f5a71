/** The strong engine on several Redis servers. */
import { InvariantError } from '../../core/base/error'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import { majorities } from '../../quorum/systems/standard'
import type { EngineDeadline, EngineEntry, EngineOutcome, EngineSwap, StrongEngine } from '../../runtime/engine-adapter'
import { type RedisAddress, type RedisLink, redisLink, redisOptions } from './redis-link'
import { newsChannel, type RedisRegisters, redisRegisters } from './redis-register'
import {
  allOk,
  asRead,
  backgroundDeadline,
  callAll,
  lateReason,
  oversizedValue,
  poller,
  sleep,
  swapped,
  timeLeft,
  valueIfOk,
} from './requests'

/** The addresses of the servers, by member name. A name is valid only until its server restarts. */
export type RedisInstances = Readonly<Record<string, RedisAddress>>

const valueBytesMax = 1024 * 1024

/** The number of read-only attempts before a full Paxos round, and the delay between them. */
const peeksMax = 3
const peekDelayMs = 2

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
    `Redis: strong data needs three or five independent servers, such as { a: 'redis://…', b: …, c: … }, ` +
      `got ${count}. One Redis loses acknowledged writes when it fails over or restarts, ` +
      'also with replicas and WAIT. Use more servers, or etcd or PostgreSQL.',
    count,
  )
}

export function strongOver(instances: RedisInstances): StrongEngine {
  checkInstances(instances)
  const links = linksTo(instances)
  const registers = redisRegisters(links, majorities([...links.keys()]))
  const closing = new Set<() => void>()
  const [{ isClosed }] = [...links.values()] as [RedisLink]
  return {
    capability: 'strong',
    label: `Redis ${[...links].map(([name, link]) => `${name} ${link.label}`).join(', ')}`,
    isTransactional: false,
    valueBytesMax,
    read: (keys, deadline) => allOk(keys.map(key => readKey(registers, key, deadline))),
    async compareAndSet(writes, deadline): Promise<EngineOutcome<EngineSwap>> {
      const [write, ...others] = writes
      if (write === undefined) return ok(swapped([]))
      if (others.length > 0)
        return failed(
          'Redis: a compare-and-set can change only one key. Put the fields in one group, or use etcd or PostgreSQL.',
        )
      return (
        oversizedValue(writes, valueBytesMax) ??
        (deadline.deadlineMs <= 0 ? failed(lateReason) : registers.replace(write, deadline))
      )
    },
    async watch(keys, changed) {
      const end = await watchRegisters(linksTo(instances), registers, keys, changed)
      if (isClosed()) end()
      else closing.add(end)
      return () => {
        closing.delete(end)
        end()
      }
    },
    async close() {
      closeLinks(links)
      callAll(closing)
    },
  }
}

/** Opens a connection to each member. */
export const linksTo = (instances: RedisInstances): ReadonlyMap<string, RedisLink> =>
  new Map(Object.entries(instances).map(([name, address]) => [name, redisLink(address)]))

export function closeLinks(links: ReadonlyMap<string, RedisLink>): void {
  for (const link of links.values()) link.close()
}

/** Tries read-only requests first, because a Paxos round can abort concurrent writes. */
async function readKey(
  registers: RedisRegisters,
  key: string,
  deadline: EngineDeadline,
): Promise<Ok<EngineEntry> | Failed> {
  const left = timeLeft(deadline)
  for (let attempt = 1; attempt <= peeksMax; attempt++) {
    // A hung member must not use up the whole deadline.
    const seen = await registers.peek(key, { deadlineMs: left().deadlineMs / 2 })
    if (seen) return ok(seen)
    if (attempt < peeksMax) await sleep(peekDelayMs * attempt)
  }
  return asRead(await registers.read(key, left()))
}

/** The polling interval of a watch without notifications, and its delay while no majority agrees. */
const quietMs = 1000
const soonMs = 5

/**
 * Calls `changed` with each newer version that a majority has, in order. Resolves after the first read, even if that
 * failed. The returned function ends the watch and closes `subscribers`.
 *
 * Members publish each key that they accept. Those messages are lost with a connection, so this also polls.
 */
async function watchRegisters(
  subscribers: ReadonlyMap<string, RedisLink>,
  registers: RedisRegisters,
  keys: readonly string[],
  changed: (entry: EngineEntry) => void,
): Promise<() => void> {
  const links = [...subscribers.values()]
  const due = new Set<string>()
  const peek = (key: string) => registers.peek(key, backgroundDeadline)

  /** Waits briefly for a write in progress, and then completes it with a Paxos round. */
  async function newest(key: string): Promise<EngineEntry | undefined> {
    for (let attempt = 0; attempt <= 4; attempt++) {
      if (attempt > 0) await links[0]?.pause(soonMs * attempt)
      const seen = await peek(key)
      if (seen || isOver()) return seen
    }
    return valueIfOk(await registers.read(key, backgroundDeadline))
  }

  async function poll(key: string): Promise<void> {
    const entry = await newest(key)
    if (!entry) due.add(key)
    else if (!isOver() && Number(entry.revision) > Number(reported.get(key) ?? -1)) {
      reported.set(key, entry.revision)
      changed(entry)
    }
  }

  const { wake, end, isOver } = poller(
    async () => {
      const polled = due.size > 0 ? [...due] : keys
      due.clear()
      await Promise.all(polled.map(poll))
      return quietMs
    },
    () => closeLinks(subscribers),
  )

  for (const link of links)
    link.watch(isConnected => isConnected && link.read(['subscribe', newsChannel], backgroundDeadline))
  const reported = new Map(await Promise.all(keys.map(async key => [key, (await peek(key))?.revision] as const)))
  for (const link of links)
    link.listen((_, message) => {
      const key = message.toString()
      if (!keys.includes(key)) return
      due.add(key)
      wake()
    })
  // This poll of all keys covers the notifications during the first read.
  wake()
  return end
}
