/**
 * Where data live and how far it is from one place to another: what predictions of `explain` are made from.
 *
 * Left out: links that differ by direction, and failures that come together. A region that fails as one is one member.
 */
import { show } from '../core/base/error'
import { checkNumber, checkThat } from '../quorum/checks'
import { checkLatency, type Latency } from '../quorum/latency'
import { quorumMembersMax } from '../quorum/quorums'

/** Places, and what lies between them. Plain JSON. A number of milliseconds stands for a latency that is always the same. */
export interface Topology {
  /** Who agrees on strong and quorum data, and keeps a copy of everything: 1 to 64 names. */
  readonly members: readonly string[]
  /** How long a message takes between two places, one way. */
  readonly latency: number | Latency
  /** Pairs of places between which it takes another time. Of a pair that is there twice the last counts. */
  readonly links?: readonly TopologyLink[]
  /** How long a write to disk takes, until it would survive a crash; 1 ms if left out. */
  readonly disk?: number | Latency
  /** The part of the time that a member is up and can be reached: one for all, or by name; 0.99 for who is left out. */
  readonly up?: number | { readonly [member: string]: number }
  /** Where data are written, each as often as the others: members, or other places such as a phone. The members if left out. */
  readonly writers?: readonly string[]
  /** Where data are read, each as often as the others. The members if left out. */
  readonly readers?: readonly string[]
  /** How often the datum is written, by all writers together; 1 if left out. */
  readonly writesPerSecond?: number
}

/** What lies between two places. */
export interface TopologyLink {
  readonly between: readonly [string, string]
  readonly latency: number | Latency
}

/** A topology that was checked, with all its parts. */
export interface Places {
  readonly members: readonly string[]
  readonly writers: readonly string[]
  readonly readers: readonly string[]
  /** One way; nothing from a place to itself. */
  readonly between: (from: string, to: string) => Latency
  readonly disk: Latency
  /** Whoever asks is up, or would not ask: the chance of any other member. */
  readonly upOf: (member: string) => number
  /** The mean time from one write of a writer to its next. */
  readonly gapMs: number
}

/** Where a write is made, and where it is read. */
export interface Pair {
  readonly writer: string
  readonly reader: string
}

/** All who write with all who read elsewhere; with themselves when there is nobody else. */
export function pairsOf({ writers, readers }: Pick<Places, 'writers' | 'readers'>): readonly Pair[] {
  const all = writers.flatMap(writer => readers.map(reader => ({ writer, reader })))
  const elsewhere = all.filter(({ writer, reader }) => writer !== reader)
  return elsewhere.length > 0 ? elsewhere : all
}

/** A latency that is always the same. */
export function always(ms: number): Latency {
  return { kind: 'uniform', fromMs: ms, toMs: ms }
}

/** Checks a topology and fills in what it leaves out. */
export function placesOf(topology: Topology): Places {
  const { members, links = [], disk = 1, up = 0.99, writesPerSecond = 1 } = topology
  const { writers = members, readers = members } = topology
  for (const [what, names] of Object.entries({ members, writers, readers })) checkNames(what, names)
  checkNumber('Topology: writes per second', writesPerSecond, 1e-9, 1e6)
  const usual = latencyOf(topology.latency)
  const others = new Map<string, Map<string, Latency>>()
  const known = new Set([...members, ...writers, ...readers])
  for (const { between, latency } of links) {
    checkThat(
      between.every(name => known.has(name)) && between[0] !== between[1],
      `Topology: a link is between two of ${[...known].join(', ')}`,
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
  for (const member of members) checkNumber(`Topology: the part of the time that ${member} is up`, upOf(member), 0, 1)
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

const here = /* @__PURE__ */ always(0)

function latencyOf(latency: number | Latency): Latency {
  return checkLatency(typeof latency === 'number' ? always(latency) : latency)
}

function checkNames(what: string, names: readonly string[]): void {
  const isList = Array.isArray(names) && names.length > 0 && names.length <= quorumMembersMax
  checkThat(isList, `Topology: expected 1 to ${quorumMembersMax} names of ${what}`, names)
  const wrong = names.find((name, at) => typeof name !== 'string' || name === '' || names.indexOf(name) !== at)
  checkThat(wrong === undefined, `Topology: each name of ${what} ${show(names)} is a text and there once`, wrong)
}
