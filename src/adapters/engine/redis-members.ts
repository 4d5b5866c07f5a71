/**
 * Sets up the members (servers) of a strong Redis engine, and replaces a lost one. Each key is a Paxos register.
 *
 * A replacement does not know the lost member's Paxos promises or values. So every register is first rewritten to a
 * majority of the remaining members. The new member then refuses all ballots up to the highest one seen, plus a margin.
 */
import { InvariantError } from '../../core/base/error'
import { counts, majorityOf } from '../../quorum/systems/standard'
import type { EngineOutcome } from '../../runtime/engine-adapter'
import { type RedisAddress, type RedisArgument, type RedisLink, type RedisReply, redisLink } from './redis-link'
import { evalCommand, identity, memberKeys, redisRegisters } from './redis-register'
import { checkInstances, closeLinks, linksTo, type RedisInstances } from './redis-strong'

/** The timeout of one command. */
const deadline = { deadlineMs: 5000 }
/** The timeout for rewriting one register, even under contention. */
const settling = { deadlineMs: 30_000 }

/** Added to the highest ballot seen. No running operation gets this far. */
const margin = 1_000_000

/** Names a server, unless it has a name or holds registers. ARGV: the name, and the lowest ballot counter. */
const nameScript = `${identity}
  local name = identity(ARGV[1])
  local known = redis.call('GET', KEYS[1])
  if known == name then return 'ok' end
  if known or redis.call('HLEN', KEYS[2]) > 0 then return 'used' end
  redis.call('SET', KEYS[5], ARGV[2])
  redis.call('SET', KEYS[1], name)
  return 'ok'
`

function valueOrThrow<T>(outcome: EngineOutcome<T>): T {
  if (outcome.kind === 'ok') return outcome.value
  throw new Error(outcome.reason)
}

const answerOf = (link: RedisLink, command: readonly RedisArgument[]): Promise<RedisReply> =>
  link.write(command, deadline).then(valueOrThrow)

/** Opens one connection for the duration of `work`. */
function withLink<T>(address: RedisAddress, work: (link: RedisLink) => Promise<T>): Promise<T> {
  const link = redisLink(address)
  return work(link).finally(link.close)
}

/** Opens connections for the duration of `work`. */
function linked<T>(instances: RedisInstances, work: (links: ReadonlyMap<string, RedisLink>) => Promise<T>): Promise<T> {
  const links = linksTo(instances)
  return work(links).finally(() => closeLinks(links))
}

async function nameServer(link: RedisLink, name: string, floor: number): Promise<void> {
  const memory = String(await answerOf(link, ['INFO', 'memory']))
  const [, evicts] = /maxmemory_policy:(allkeys-\S+)/.exec(memory) ?? []
  refuse(
    evicts !== undefined,
    `Redis ${link.label}: a member must not evict keys. Set maxmemory-policy to noeviction, got ${evicts}.`,
  )
  const answer = String(await answerOf(link, evalCommand(nameScript, name, floor)))
  refuse(
    answer === 'used',
    `Redis ${link.label}: a new member must be empty, and this one has registers or another name. ` +
      'Run FLUSHALL on it if you do not need its data.',
  )
}

function refuse(isWrong: boolean, message: string): void {
  if (isWrong) throw new InvariantError('argument', message)
}

/** See `introduceRedis`. */
export async function introduce(instances: RedisInstances): Promise<void> {
  checkInstances(instances)
  await linked(instances, async links => {
    // Check all servers before naming any. If one holds registers, an empty one must have lost its data.
    for (const link of links.values()) {
      const count = await answerOf(link, ['HLEN', memberKeys[1] as string])
      refuse(
        count !== 0,
        `Redis ${link.label}: this server already holds registers. ` +
          'To add a server to an existing set, use replaceRedis.',
      )
    }
    for (const [name, link] of links) await nameServer(link, name, 0)
  })
}

/** The argument of `replaceRedis`. */
export interface RedisReplacement {
  /** The current members, including the lost one. */
  readonly instances: RedisInstances
  /** The name of the member to replace. */
  readonly lost: string
  /** The new member: an empty server, which may be the restarted one, and a name that no member has had. */
  readonly by: { readonly name: string; readonly address: RedisAddress }
  /** Set to `true` if the lost server is unreachable and will never run again with its data. Default: `false`. */
  readonly isGone?: boolean
}

/** See `replaceRedis`. */
export async function replaceMember({
  instances,
  lost,
  by,
  isGone = false,
}: RedisReplacement): Promise<RedisInstances> {
  checkInstances(instances)
  const { [lost]: address, ...others } = instances
  refuse(address === undefined, `Redis: "lost" must be the name of a member, got ${lost}.`)
  refuse(by.name in instances, `Redis: a new member needs a name that no member has had, got ${by.name}.`)
  if (!isGone) await withLink(address as RedisAddress, link => erase(link, lost))
  const floor = await linked(others, links => settleAll(links, Object.keys(instances).length))
  await withLink(by.address, link => nameServer(link, by.name, floor))
  return { ...others, [by.name]: by.address }
}

/** Deletes the lost member's name and data, so that it refuses all requests if it is still running. */
function erase(link: RedisLink, lost: string): Promise<unknown> {
  return answerOf(link, ['DEL', ...memberKeys]).catch(error => {
    throw new Error(
      `${error.message} If ${lost} returned with its data, it could contradict its replacement. ` +
        'Shut it down permanently, then pass isGone: true.',
    )
  })
}

/** Rewrites all registers to a majority without the lost member. Returns a counter above all ballots. */
async function settleAll(links: ReadonlyMap<string, RedisLink>, size: number): Promise<number> {
  const needed = majorityOf(size)
  const names = [...links.keys()]
  const found = await Promise.allSettled(
    [...links.values()].map(link => answerOf(link, ['HGETALL', memberKeys[1] as string])),
  )
  const lists = found.flatMap(one => (one.status === 'fulfilled' ? [one.value as readonly Buffer[]] : []))
  // Majorities intersect, so these members know every key that any majority has seen.
  if (lists.length < needed)
    throw new Error(`Redis: ${lists.length} of the other members answered, but ${needed} are needed.`)
  const registers = redisRegisters(links, counts(names, { read: needed, write: needed }))
  // HGETALL lists each key followed by its ballot.
  const column = (index: 0 | 1) =>
    lists
      .flat()
      .filter((_, at) => at % 2 === index)
      .map(String)
  for (const key of new Set(column(0))) valueOrThrow(await registers.read(key, settling))
  return column(1).reduce((highest, ballot) => Math.max(highest, Number.parseInt(ballot, 10)), 0) + margin
}
