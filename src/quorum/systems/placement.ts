/**
 * Assigns keys to members by weighted rendezvous hashing, spread over zones.
 *
 * Each member's score is a hash of its id and the key, and the best scores win. So a lookup needs only the list of
 * members. When a member joins, leaves or changes weight, only copies to or from that member move. Callers may cache
 * results for as long as they use the same placement.
 */
import { ln } from '../../core/base/math'
import { checkNumber, checkThat, checkWhole } from './checks'
import { type KeyHash, keyHash, pairHash } from './key-hash'

/** A member that `placement` can assign keys to. */
export interface PlacementMember {
  /** The permanent id, which determines the member's keys. A member that loses its data needs a new one. */
  readonly id: string
  /** The member's relative share of the keys. Default: 1. */
  readonly weight?: number
  /** The failure domain, such as a rack or a data centre. Default: a zone of its own. */
  readonly zone?: string
}

/** The members and the number of copies per key, as validated by {@link placement}. */
export interface Placement {
  readonly replicas: number
  readonly members: readonly PlacedMember[]
  /** True if all weights are equal, which makes lookups faster. */
  readonly isEven: boolean
}

/** A member with its defaults and its hash seed. */
export interface PlacedMember {
  readonly id: string
  readonly weight: number
  readonly zone: string | undefined
  readonly hash: readonly [high: number, low: number]
}

// O(members × id length). Source: Thaler, Ravishankar, "Using Name-Based Mappings to Increase Hit Rates" (IEEE/ACM
// Transactions on Networking, 1998), and Schindelhauer, Schomaker, "Weighted Distributed Hash Tables" (SPAA 2005),
// section 3.3, the logarithmic method: with u drawn from (0, 1], the smallest -ln(u) / weight wins. We differ in zones,
// which neither has, and in a logarithm that is the same on every engine.
/**
 * Assigns keys to members by weighted rendezvous hashing across zones. The order of the members does not matter.
 *
 * A key is never twice on one member. So with several replicas, heavy members hold slightly less than their weight, and
 * members of small zones hold more.
 *
 * @param options.replicas N, the number of copies of each key.
 * @throws InvariantError `argument` if ids repeat, a weight is not from 0.000001 to 1,000,000, or `replicas` is not a
 * whole number from 1 to the number of members.
 *
 * @example
 * ```ts
 * import { placement, replicasOf } from 'meldkit/quorum'
 *
 * const members = [{ id: 'alice', zone: 'north' }, { id: 'bob', zone: 'north' }, { id: 'carol', zone: 'south' }]
 * replicasOf(placement({ members, replicas: 2 }), 'cart/7').includes('carol') // => true
 * ```
 *
 * @see docs/quorums.md#placing-keys
 */
export function placement(options: {
  /** The servers, each with an id and optionally a weight and a zone. */
  readonly members: readonly PlacementMember[]
  readonly replicas: number
}): Placement {
  const members = options.members.map(({ id, weight = 1, zone }) => {
    return { id, weight: checkNumber('Placement: a weight', weight, 1e-6, 1e6), zone, hash: keyHash(id) }
  })
  const ids = members.map(({ id }) => id)
  checkThat(new Set(ids).size === ids.length, 'Placement: ids must differ', ids)
  checkWhole('Placement: replicas', options.replicas, 1, members.length)
  return { replicas: options.replicas, members, isEven: members.every(({ weight }) => weight === members[0]?.weight) }
}

// One hash of the key and O(members), plus a logarithm per member if weights differ. About 0.03 ms for 1,000 members of
// equal weight, and 0.2 ms otherwise.
/**
 * Returns the ids of the members that hold a key, best first. They are spread evenly across zones.
 *
 * @example
 * ```ts
 * import { placement, replicasOf } from 'meldkit/quorum'
 *
 * const cluster = placement({ members: [{ id: 'alice' }, { id: 'bob' }, { id: 'carol' }], replicas: 2 })
 * replicasOf(cluster, 'cart/7').length // => 2
 * ```
 */
export function replicasOf(placement: Placement, key: string): readonly string[] {
  return firstMembers(placement, key, placement.replicas)
}

// O(members × log members). Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store" (SOSP 2007),
// section 4.6. A write that stand-ins take does not count for a strict quorum.
/**
 * Returns the ids of all members in a key's order of preference: its replicas, then their stand-ins.
 *
 * The list has the best member of each zone, then the second best, and so on. Skipping a member that is down does not
 * change the order.
 *
 * @example
 * ```ts
 * import { placement, preferenceList, replicasOf } from 'meldkit/quorum'
 *
 * const cluster = placement({ members: [{ id: 'alice' }, { id: 'bob' }, { id: 'carol' }], replicas: 2 })
 * preferenceList(cluster, 'cart/7').slice(0, 2).join() === replicasOf(cluster, 'cart/7').join() // => true
 * ```
 */
export function preferenceList(placement: Placement, key: string): readonly string[] {
  return firstMembers(placement, key, placement.members.length)
}

/**
 * Returns the fraction of copies that must move when one placement replaces another. A change to one member moves only
 * its share.
 *
 * @param keys The keys, or a sample size k. A sample has an error of about 1 / sqrt(k × replicas).
 * @throws InvariantError `argument` if there are no keys, or the sample size exceeds 10,000,000.
 *
 * @example
 * ```ts
 * import { movedFraction, placement } from 'meldkit/quorum'
 *
 * const members = [{ id: 'alice' }, { id: 'bob' }, { id: 'carol' }]
 * const before = placement({ members, replicas: 1 })
 * const after = placement({ members: [...members, { id: 'dave' }], replicas: 1 })
 * const moved = movedFraction(before, after, 1000)
 * moved > 0.2 && moved < 0.3 // => true
 * ```
 */
export function movedFraction(before: Placement, after: Placement, keys: Iterable<string> | number): number {
  const each = typeof keys === 'number' ? numbered(checkWhole('Moved fraction: keys', keys, 1, 10_000_000)) : keys
  let copies = 0
  let moved = 0
  for (const key of each) {
    const held = replicasOf(before, key)
    copies += after.replicas
    for (const id of replicasOf(after, key)) if (!held.includes(id)) moved += 1
  }
  checkThat(copies > 0, 'Moved fraction: expected at least one key', 0)
  return moved / copies
}

function* numbered(count: number): Generator<string> {
  for (let i = 0; i < count; i++) yield String(i)
}

/** A member's score for a key. The lowest cost wins. */
interface Drawn {
  readonly member: PlacedMember
  readonly cost: number
}

/** Orders members by their rank within their zone, and then by cost. */
function firstMembers(placement: Placement, key: string, count: number): string[] {
  const ids: string[] = []
  let left: readonly Drawn[] = drawn(placement, keyHash(key))
  while (ids.length < count) {
    const [heads, rest] = headsOfZones(left)
    for (const { member } of leastOf(heads, count - ids.length)) ids.push(member.id)
    left = rest
  }
  return ids
}

function drawn({ members, isEven }: Placement, key: KeyHash): Drawn[] {
  return members.map(member => {
    // An exact number in (0, 1). At 32 bits, different draws have different logarithms, so both formulas agree on the
    // order.
    const draw = (pairHash(key, member.hash) + 0.5) / 4294967296
    return { member, cost: isEven ? -draw : -ln(draw) / member.weight }
  })
}

/** Separates the best member of each zone from the rest. */
function headsOfZones(drawn: readonly Drawn[]): readonly [heads: readonly Drawn[], rest: readonly Drawn[]] {
  const best = new Map<string, Drawn>()
  for (const each of drawn) {
    const { zone } = each.member
    if (zone === undefined) continue
    const other = best.get(zone)
    if (other === undefined || byCost(each, other) < 0) best.set(zone, each)
  }
  if (best.size === 0) return [drawn, []]
  const isHead = (each: Drawn) => each.member.zone === undefined || best.get(each.member.zone) === each
  return [drawn.filter(isHead), drawn.filter(each => !isHead(each))]
}

/** Returns the `count` cheapest members in order. A small count takes one pass instead of a sort. */
function leastOf(drawn: readonly Drawn[], count: number): readonly Drawn[] {
  if (count > 8) return drawn.slice().sort(byCost).slice(0, count)
  const least: Drawn[] = []
  for (const each of drawn) {
    let at = least.length
    while (at > 0 && byCost(each, least[at - 1] as Drawn) < 0) at--
    if (at >= count) continue
    least.splice(at, 0, each)
    if (least.length > count) least.pop()
  }
  return least
}

function byCost(a: Drawn, b: Drawn): number {
  return a.cost - b.cost || (a.member.id < b.member.id ? -1 : 1)
}
