// Servers, clients and tabs write while their connections break and reconnect. A seed determines the schedule. They
// must converge without retries, apply each change once, and then stop sending.

import {
  addWinsSet,
  type CausalContext,
  decode,
  encode,
  type OperationId,
  operationId,
  operationIdParts,
  orMap,
  pnCounter,
  type ReplicaId,
  replicaId,
  struct,
  text,
  view,
} from 'meldkit'
import { contextLeq, emptyContext, hasSeen, joinContexts } from '../../../../src/clocks/causal-context'
import { memoByIdentity } from '../../../../src/core/base/memo'
import { shownOf } from '../../../../src/protocol/kernel/outbox-context'
import { ownLevel } from '../../../../src/runtime/connections/earlier-releases'
import { receiptState } from '../../../../src/runtime/receipts'
import { asClient, type NodeOptions, type NodeState } from '../../../protocol/support/full-node'
import { type ConnectionsOptions, connections, dataClasses, type Wire } from './connections'

export const Page = struct({
  tags: addWinsSet<string>(),
  likes: pnCounter(),
  note: text(),
  tasks: orMap(struct({ votes: pnCounter() })),
})

export type Mistake = Pick<ConnectionsOptions, 'wrap' | 'codec'>

/** A change made during the run. */
interface Made {
  readonly by: string
  readonly of: (typeof dataClasses)[number]
  readonly dot: readonly [id: ReplicaId, counter: number]
  readonly operation: OperationId
  readonly what: 'add' | 'like' | 'write' | 'vote' | 'remove'
  readonly word: string
  /** True if it must survive. False once the only node that had it has lost it. */
  isSure: boolean
}

/** The result of a run. */
export interface Run {
  readonly problem: string | undefined
  readonly notes: ReadonlyMap<string, number>
  readonly messages: number
}

/** Numbers drawn from a seed. */
export function dice(seed: number): (below: number) => number {
  let drawn = (seed * 7919 + 13) % 2_147_483_647
  return below => {
    drawn = (drawn * 48_271) % 2_147_483_647
    return drawn % below
  }
}

/** Returns the members that have saved a change, as its receipt in a store lists them. */
export const savedBy = (state: NodeState, operation: OperationId): readonly string[] =>
  receiptState(
    { state: () => state, currentNode: () => ({ shell: { state } }), plan: { eventual: Page, causal: Page } } as never,
    operation,
  ).by

/** Seeds from this one on have thresholds at which their nodes tidy their data all the time. */
export const firstSeedWithAge = 1_000_001
export const thresholdsOf = (seed: number): Partial<NodeOptions> =>
  seed < firstSeedWithAge
    ? {}
    : { snapshotBytes: 1, compactMs: 200, compactDots: 1, compactAgainMs: 1000, pastWritersMin: 1, pastAfterMs: 100 }

/** Only peers of this release take a hash. */
export const levelOf = (seed: number): number | undefined => (seed < firstSeedWithAge ? undefined : ownLevel)

const pausesMs = [0, 0, 0, 0, 1, 2, 4, 7, 15, 40, 120, 400, 1600]

export function reliableRun(seed: number, mistake: Mistake = {}): Run {
  const draw = dice(seed)
  const pick = <T>(from: readonly T[]): T => from[draw(from.length)] as T
  // Most runs are small, so that changes interact. Some have enough clients for the server to space its messages.
  const clientsCount = draw(12) === 0 ? 45 : 2 + draw(5)
  const servers = ['one', 'two', 'three'].slice(0, 1 + draw(3))
  const members = pick([[], servers, servers.slice(0, 1)])
  const clients = Array.from({ length: clientsCount }, (_, i) => `c${i}`)
  const tabs = draw(3) === 0 ? clients.slice(0, 2 + draw(2)) : []
  // A client of this release does not sync with a server of an earlier one.
  const old = draw(3) === 0 ? [pick(clients)] : []
  const isVolatile = (name: string) => !servers.includes(name) && draw(2) === 0
  const volatile = clients.filter(isVolatile)
  const sync: NodeOptions['sync'] = {
    ...pick([
      {},
      {},
      { outboxMax: 8 },
      { windowBytes: 200 },
      { largeEntries: 4 },
      { messageBytes: 300, largeEntries: 6 },
    ]),
  }
  const isFiltering = draw(3) === 0
  const compact = draw(3) === 0 ? { compactDots: 5, compactMs: 700 } : {}
  const made: Made[] = []
  let early: string | undefined

  const net = connections({
    ...mistake,
    draw,
    level: levelOf(seed),
    isEarlier: name => old.includes(name),
    options: name => ({
      eventual: Page,
      causal: Page,
      strong: [],
      isVolatile: volatile.includes(name),
      sync: { ...sync, isReliable: !old.includes(name) },
      ...compact,
      ...thresholdsOf(seed),
      ...(clients.includes(name) && !old.includes(name) && { topology: asClient }),
      ...(isFiltering && servers.includes(name) && { changeFilter: () => undefined }),
    }),
    stepped(name, state) {
      for (const { operation, by, dot, of } of made) {
        if (by !== name || state.life === 0) continue
        for (const member of savedBy(state, operation))
          if (!hasSeen(net.durable(member)[of], ...dot)) early ??= `${name} takes ${operation} for saved at ${member}`
      }
    },
  })

  const homes = new Map<string, string>()
  const connectClient = (name: string) => {
    // A server that dials is an edge unless it is a member, and an edge refuses clients of earlier releases.
    const open = old.includes(name) && members.length < servers.length ? servers.slice(0, 1) : servers
    const home = draw(3) === 0 ? pick(open) : (homes.get(name) ?? pick(open))
    homes.set(name, home)
    net.connect(name, home, 1 + draw(draw(4) === 0 ? 150 : 20))
  }
  /** Reconnects all disconnected nodes. */
  const mend = () => {
    for (const name of [...servers, ...clients]) if (!net.isUp(name)) net.start(name, members)
    for (const [i, server] of servers.entries())
      for (const other of servers.slice(i + 1))
        if (!net.isLinked(server, other)) net.connect(other, server, 1 + draw(30))
    for (const [i, tab] of tabs.entries())
      for (const other of tabs.slice(i + 1)) if (!net.isLinked(tab, other)) net.connect(other, tab, 1, true)
    for (const client of clients) if (!servers.some(server => net.isLinked(client, server))) connectClient(client)
  }

  const change = (name: string) => {
    if (!net.isUp(name)) return
    const of = draw(4) === 0 ? 'causal' : 'eventual'
    const what = pick(['add', 'like', 'write', 'write', 'write', 'vote', 'remove'] as const)
    const replica = shownOf(net.state(name), of)
    const mine = made.filter(each => each.of === of && each.what === 'add' && hasSeen(replica.seen, ...each.dot))
    const word = what === 'remove' ? (mine.length === 0 ? undefined : pick(mine).word) : `<${made.length}>`
    if (word === undefined) return
    const at = draw(1000)
    // biome-ignore lint/suspicious/noExplicitAny: recipes of all fields
    const recipe = (edit: any) => {
      if (what === 'add') edit.tags.add(word)
      else if (what === 'remove') edit.tags.remove(word)
      else if (what === 'like') edit.likes.increment()
      else if (what === 'vote') edit.tasks.at('k').votes.increment()
      else {
        // Not in the middle of another word.
        const starts = [...String(edit.note), '<'].flatMap((character, i) => (character === '<' ? [i] : []))
        edit.note.insert(starts[at % starts.length], word)
      }
    }
    const request = { kind: 'change', of, recipe } as const
    const effects = net.dispatch(name, {
      kind: 'request',
      operation: operationId('user', made.length + 1),
      request,
      isRetry: false,
    } as never)
    const reply = effects.find(effect => effect.kind === 'reply')
    const operation =
      reply?.outcome.kind === 'ok' && reply.outcome.value.kind === 'changed' ? reply.outcome.value.operation : undefined
    if (operation === undefined) return
    const { replica: id, number } = operationIdParts(operation)
    made.push({ by: name, of, dot: [replicaId(id), number], operation, what, word, isSure: true })
  }
  const stop = (name: string) => {
    if (!net.isUp(name)) return
    const state = net.state(name)
    for (const each of made)
      if (each.by === name && each.isSure)
        each.isSure = hasSeen(net.durable(name)[each.of], ...each.dot) || savedBy(state, each.operation).length > 0
    net.stop(name)
  }

  mend()
  net.run(draw(200))
  for (let i = 12 + draw(40); i > 0; i--) {
    const what = draw(12)
    if (what < 6) change(pick(clients))
    else if (what === 6) for (const name of clients.slice(0, 8)) change(name)
    else if (what === 7)
      for (let count = 2 + draw(6), name = pick([...clients, ...servers]); count > 0; count--) change(name)
    else if (what === 8) change(pick(servers))
    else if (what === 9) {
      const wire = pick(net.wires)
      if (wire.ends.some(end => end.isOpen)) net.end(wire, draw(2) === 0 ? undefined : pick(wire.ends).name)
    } else if (what === 10) mend()
    else if (draw(2) === 0) stop(pick([...servers, ...clients]))
    net.run(pick(pausesMs))
  }
  mend()
  // Repeat, because an end may notice a closed connection late.
  for (let i = 0; i < 3; i++) {
    net.run(200)
    mend()
  }
  const before = net.notes.get('sent again') ?? 0
  // Shorter than the retry timeout.
  net.run(3000)
  const names = [...servers, ...clients]
  // A tab of an earlier release repeats its changes to the other tabs, which ignore it while they follow a server.
  const hasOldTab = old.some(name => tabs.includes(name))
  const problem = () =>
    net.problems[0] ??
    early ??
    lacking(
      names.map(name => [name, net.state(name)]),
      made,
    ) ??
    ((net.notes.get('sent again') ?? 0) > before && !hasOldTab ? 'something was sent again' : undefined) ??
    twice(net.wires.filter(({ ends }) => !ends.some(({ name, role }) => role === undefined && old.includes(name))))
  const afterRest = (): string | undefined => {
    // An earlier release keeps sending heartbeats.
    if (old.length === 0) return net.unending() ?? problem()
    net.run(240_000)
    return problem()
  }
  const found = problem() ?? afterRest() ?? unsaved(names, members, net, made)
  return { problem: found, notes: net.notes, messages: net.sent() }
}

type Named = readonly (readonly [name: string, state: NodeState])[]

/** Checks that all nodes have converged, with each change applied once. */
function lacking(nodes: Named, made: readonly Made[]): string | undefined {
  for (const of of dataClasses) {
    const replicas = nodes.map(([, state]) => shownOf(state, of) as never)
    const first = replicas[0] as unknown as { readonly seen: CausalContext }
    const bytes = Buffer.from(encode(Page, first as never))
    const other = replicas.findIndex(replica => !bytes.equals(encode(Page, replica)))
    if (other > 0) return `the ${of} data of ${nodes[0]?.[0]} and ${nodes[other]?.[0]} differ`
    const mine = made.filter(each => each.of === of)
    const lost = mine.find(({ isSure, dot }) => isSure && !hasSeen(first.seen, ...dot))
    if (lost !== undefined) return `${lost.operation} of ${lost.by} is lost`
    const there = mine.filter(({ dot }) => hasSeen(first.seen, ...dot))
    const wordsOf = (what: Made['what']) => there.filter(each => each.what === what).map(({ word }) => word)
    const { tags, likes, note, tasks } = view(Page, first as never)
    const shown = [
      [...tags].sort(),
      likes,
      tasks.get('k')?.votes ?? 0,
      (note.match(/<\d+>/g) ?? []).sort(),
      note.length,
    ]
    const removed = wordsOf('remove')
    const words = wordsOf('write').sort()
    const added = wordsOf('add').filter(word => !removed.includes(word))
    const expected = [added.sort(), wordsOf('like').length, wordsOf('vote').length, words, words.join('').length]
    if (JSON.stringify(shown) !== JSON.stringify(expected))
      return `the ${of} data show ${JSON.stringify(shown)} in place of ${JSON.stringify(expected)}`
  }
  return undefined
}

/** Finds a message that only repeats changes already sent on its connection, in either direction. */
function twice(wires: readonly Wire[]): string | undefined {
  const seenIn = memoByIdentity(({ bytes }: Wire['sent'][number]['message']) => decode(Page, bytes).seen)
  for (const { sent } of wires)
    for (const [i, { from, to, of, message, life, heard, restarts }] of sent.entries()) {
      // Messages to an earlier session or behind a refused hash do not count, and a node always sends its own changes.
      const isOwn = seenIn(message).ids.every(id => id.startsWith(`${from}#`))
      const before = sent
        .slice(0, i)
        .filter(other => other.from === from && other.life === life && other.restarts === restarts)
      if (!isOwn) before.push(...heard.filter(other => other.life === message.session))
      const earlierDots = before.filter(other => other.of === of).map(other => seenIn(other.message))
      if (contextLeq(seenIn(message), earlierDots.reduce(joinContexts, emptyContext())))
        return `${from} sends ${to} ${of} changes that went over this connection before`
    }
  return undefined
}

/** Finds a node that never learned that the members have saved its changes. */
function unsaved(
  names: readonly string[],
  members: readonly string[],
  net: ReturnType<typeof connections>,
  made: readonly Made[],
): string | undefined {
  for (const name of names)
    for (const { by, operation, isSure } of made)
      for (const member of members)
        if (
          by === name &&
          isSure &&
          net.isLinked(name, member) &&
          !savedBy(net.state(name), operation).includes(member)
        )
          return `${name} does not know that ${operation} is saved at ${member}`
  return undefined
}
