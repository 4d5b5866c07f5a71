/**
 * Describes and validates a deployment for `explain`.
 *
 * Asymmetric latencies and correlated failures are not modeled. Treat a region that fails together as one member.
 */
import { show } from '../../core/base/error'
import { checkLatency, type Latency } from '../../quorum/estimates/latency'
import { checkNumber, checkThat } from '../../quorum/systems/checks'
import { quorumMembersMax } from '../../quorum/systems/quorums'

/**
 * The machines of a deployment and the latencies between them, as plain JSON. A latency that is a number is constant,
 * in milliseconds.
 */
export interface Topology {
  /** The names of the 1 to 64 members. They vote on strong and quorum data, and store a copy of every field. */
  readonly members: readonly string[]
  /** The one-way latency between two machines. */
  readonly latency: number | Latency
  /** Pairs of machines with a different latency. If a pair is listed twice, the last entry applies. */
  readonly links?: readonly TopologyLink[]
  /** The time until a disk write is durable. Default: 1 ms. */
  readonly disk?: number | Latency
  /** The fraction of time that a member is up and reachable, for all members or by name. Default: 0.99. */
  readonly up?: number | { readonly [member: string]: number }
  /** The machines that write, all equally often: members, or clients such as a phone. Default: the members. */
  readonly writers?: readonly string[]
  /** The machines that read, all equally often. Default: the members. */
  readonly readers?: readonly string[]
  /** The write rate of the field, summed over all writers. Default: 1. */
  readonly writesPerSecond?: number
}

/** The latency between two machines. */
export interface TopologyLink {
  readonly between: readonly [string, string]
  readonly latency: number | Latency
}

/** A validated topology, with defaults. */
export interface Deployment {
  readonly members: readonly string[]
  readonly writers: readonly string[]
  readonly readers: readonly string[]
  /** The one-way latency, which is zero from a machine to itself. */
  readonly between: (from: string, to: string) => Latency
  readonly disk: Latency
  /** The probability that a member other than the caller is up. */
  readonly upOf: (member: string) => number
  /** The mean time from one write of a writer to its next. */
  readonly gapMs: number
}

export interface Pair {
  readonly writer: string
  readonly reader: string
}

/** Pairs each writer with each reader on another machine, or with itself if there is only one machine. */
export function pairsOf({ writers, readers }: Pick<Deployment, 'writers' | 'readers'>): readonly Pair[] {
  const all = writers.flatMap(writer => readers.map(reader => ({ writer, reader })))
  const elsewhere = all.filter(({ writer, reader }) => writer !== reader)
  return elsewhere.length > 0 ? elsewhere : all
}

function constantLatency(ms: number): Latency {
  return { kind: 'uniform', fromMs: ms, toMs: ms }
}

export function deploymentOf(topology: Topology): Deployment {
  const { members, links = [], disk = 1, up = 0.99, writesPerSecond = 1 } = topology
  const { writers = members, readers = members } = topology
  for (const [what, names] of Object.entries({ members, writers, readers })) checkNames(what, names)
  checkNumber('Topology: writesPerSecond', writesPerSecond, 1e-9, 1e6)
  const usual = latencyOf(topology.latency)
  const others = new Map<string, Map<string, Latency>>()
  const known = new Set([...members, ...writers, ...readers])
  for (const { between, latency } of links) {
    checkThat(
      between.every(name => known.has(name)) && between[0] !== between[1],
      `Topology: a link must connect two of ${[...known].join(', ')}`,
      between,
    )
    for (const from of between) {
      const to = between[from === between[0] ? 1 : 0]
      others.set(from, new Map(others.get(from)).set(to, latencyOf(latency)))
    }
  }
  const upOf = (member: string) => {
    if (typeof up === 'number') return up
    return (Object.hasOwn(up, member) ? up[member] : undefined) ?? 0.99
  }
  for (const member of members) checkNumber(`Topology: the uptime of ${member}`, upOf(member), 0, 1)
  return {
    members,
    writers,
    readers,
    between: (from, to) => (from === to ? here : (others.get(from)?.get(to) ?? usual)),
    disk: latencyOf(disk),
    upOf,
    gapMs: (1000 * writers.length) / writesPerSecond,
  }
}

const here = /* @__PURE__ */ constantLatency(0)

function latencyOf(latency: number | Latency): Latency {
  return checkLatency(typeof latency === 'number' ? constantLatency(latency) : latency)
}

function checkNames(what: string, names: readonly string[]): void {
  const isList = Array.isArray(names) && names.length > 0 && names.length <= quorumMembersMax
  checkThat(isList, `Topology: expected 1 to ${quorumMembersMax} names in ${what}`, names)
  const wrong = names.find((name, at) => typeof name !== 'string' || name === '' || names.indexOf(name) !== at)
  checkThat(
    wrong === undefined,
    `Topology: each name of ${what} ${show(names)} must be a unique, non-empty string`,
    wrong,
  )
}
