// An old server retires writers again and again, while nodes crash, connections break, clients return after several editions, and members
// change. A seed is a schedule. In the end all nodes must have the same bytes and the right value, and be quiet.

import { operationId } from 'meldkit'
import { isUnsent, joinsOf } from '../../../src/node/replicated/deferred-merge'
import { connections, dataClasses } from './connections'
import type { NodeMachine, NodeOptions, NodeState } from './full-node'
import { handing } from './handing'
import { dice, type Mistake, type Run } from './reliable-run'
import { guest, pages, retiringEdits, tagsIn } from './retiring-edits'

/** What a run may have besides one server and its clients. */
const features = [
  /** Two or three clients are connected to each other, too. */
  'tabs',
  /** A server that is a client of a member, and may lose its disk. */
  'edge',
  /** Clients reconnect to any server. */
  'roaming',
  /** A peer of the server that is not its client. */
  'equal',
  /** Servers are added to the members, and removed. */
  'members',
  /** Clients hand their writers to their next start. */
  'handover',
  /** One client is connected to all servers at once. */
  'several homes',
  /** One more client, which may not read the tags. */
  'guest',
  /** The guest gains and loses that permission while it is offline. */
  'promotion',
  /** A node goes on with what it had in memory, and its own disk or that of another tab. */
  'takeover',
  /** The servers are upgraded at one of their restarts, and restore the writers. */
  'upgrade',
] as const
type Feature = (typeof features)[number]

/** Most runs take a few thousand steps. */
const stepsMax = 100_000
const pausesMs = [0, 0, 0, 1, 2, 4, 7, 15, 40, 40, 120, 400]
const syncs = [{}, {}, { outboxMax: 8 }, { windowBytes: 200 }, { largeEntries: 4 }, { messageBytes: 300, largeEntries: 6 }] // biome-ignore format: one line

const isWriting = ({ eventual, causal, token, saved }: NodeState) =>
  saved < token || eventual.disk.gathered !== undefined || causal.disk.gathered !== undefined

/** Runs the schedule of a seed, with the given features or those that the seed draws. */
export function retiringRun(
  seed: number,
  { wrap = same => same }: Mistake = {},
  given?: readonly Feature[],
  code?: NodeOptions['code'],
): Run {
  const draw = dice(seed)
  const pick = <T>(from: readonly T[]): T => from[draw(from.length)] as T
  const drawn = features.filter(() => draw(3) === 0)
  const has = (feature: Feature) => (given ?? drawn).includes(feature)
  const clients = Array.from({ length: 3 + draw(3) }, (_, i) => `c${i}`)
  const tabs = has('tabs') ? clients.slice(0, 2 + draw(2)) : []
  const equal = has('equal') ? clients.at(-1) : undefined
  if (has('guest')) clients.push(guest)
  const volatile = clients.filter(() => draw(5) === 0)
  const edges = has('edge') ? ['edge'] : []
  let servers = ['one']
  const all = () => [...servers, ...edges, ...clients]
  const common = {
    ...pages,
    ...(code && { code }),
    strong: [],
    sync: { ...pick(syncs), isReliable: true },
    retireMs: pick([0, 0, 100]),
    retireMin: 1 + draw(3),
    compactMs: pick([10, 30, 200]),
    groupMs: pick([0, 0, 40]),
    compactDots: pick([5, 1000]),
  }
  let steps = 0
  /** Questions about retired writers get no answer, and are repeated later: a large snapshot takes as long. */
  let isDelaying = false
  let isRestricted = true
  let isUpgraded = false
  const judging = draw(3) === 0 && { changeFilter: () => undefined }
  const net = connections({
    draw,
    hidden: name => (name === guest && isRestricted ? Object.values(tagsIn) : []),
    diskMs: pick([1, 3, 25]),
    options: name => ({
      ...common,
      ...(!clients.includes(name) && judging),
      ...((isUpgraded || clients.includes(name)) && { retireMin: undefined }),
      isVolatile: volatile.includes(name),
    }),
    wrap({ initial, step }, name) {
      const machine: NodeMachine = {
        initial,
        step: (state, event) =>
          isDelaying && event.kind === 'message' && event.message.to === 'retired'
            ? { state, effects: [] }
            : step(state, event),
      }
      const isHanding = has('handover') && clients.includes(name) && !volatile.includes(name)
      return wrap(isHanding ? (handing(machine as never, name) as unknown as NodeMachine) : machine, name)
    },
    stepped(name) {
      if (++steps === stepsMax) net.problems.push('the nodes never come to rest')
      const isLasting = clients.includes(name) ? !volatile.includes(name) : name === 'one' && !has('members')
      if (isLasting) edits.saved(net.durable(name))
    },
  })
  const edits = retiringEdits(net, draw)

  const homes = new Map<string, string>()
  const link = (name: string, to: string, areEqual = false) => {
    // Members agree on nothing if an answer takes 200 ms.
    const slowMs = servers.includes(name) ? 30 : 100
    if (name !== to && !net.isLinked(name, to)) net.connect(name, to, 1 + draw(draw(4) === 0 ? slowMs : 10), areEqual)
  }
  /** Starts a node if it is stopped, and gives it its connections. */
  const mend = (name: string) => {
    if (!net.isUp(name)) net.start(name, ['one'])
    if (tabs.includes(name)) for (const other of tabs) link(name, other, true)
    if (servers.includes(name)) {
      // Either server may be the one that dials.
      for (const other of servers) if (servers.indexOf(other) < servers.indexOf(name) || isMutual) link(name, other)
      return
    }
    const above = name === 'edge' ? servers : [...servers, ...edges]
    if (offline.has(name)) return
    if (has('several homes') && name === 'c0') for (const server of above) link(name, server)
    if (above.some(server => net.isLinked(name, server))) return
    if (has('roaming') || !above.includes(homes.get(name) ?? '')) homes.set(name, pick(above))
    if (name === equal) link(name, servers[0] as string, true)
    else link(name, homes.get(name) as string)
  }
  const isMutual = draw(2) === 0
  const offline = new Set(clients.filter(() => draw(4) === 0))
  const leave = (name: string) => {
    const isPromoted = name === guest && has('promotion') && !offline.has(name) && !offline.has('edge')
    // With other fields a client makes its pending changes again: none of them may be on its way.
    if (isPromoted) settle(2000)
    offline.add(name)
    for (const wire of net.wires)
      if (wire.ends.some(end => end.name === name && end.isOpen) && !wire.ends.every(end => tabs.includes(end.name)))
        net.end(wire)
    if (isPromoted) isRestricted = !isRestricted
  }
  const stop = (name: string) => {
    if (!net.isUp(name)) return
    // Two limits of hidden fields, see docs/limits.md: a server must not lose what its guest has, nor a guest what it has made again.
    const mustSave = has('guest') && (name === guest || !clients.includes(name))
    while (mustSave && isWriting(net.state(name)) && net.problems.length === 0) net.run(1)
    isUpgraded ||= has('upgrade') && name === 'one' && net.notes.has('writers retired')
    edits.stopped(name)
    net.stop(name)
    if (volatile.includes(name) || (name === 'edge' && !mustSave && draw(2) === 0)) net.wipe(name)
  }
  const settle = (ms: number) => {
    for (let i = 0; i < 4; i++) {
      for (const name of all()) mend(name)
      net.run(ms)
    }
  }

  /** Restarts a node, and gives it the memory of another one or its own, as a store does that gets its storage late. */
  const takeOver = (name: string) => {
    const from = clients.includes(name) ? pick(clients) : name
    if (!net.isUp(from) || [name, from].includes(guest)) return
    const requests = joinsOf(net.state(from))
    // The other one goes on here, and must not take its changes for unsent.
    if (from !== name && dataClasses.some(of => isUnsent(net.state(from)[of]))) return
    stop(name)
    net.start(name, ['one'])
    for (const request of requests) net.happen(name, { kind: 'request', operation: operationId('store', 1), request })
  }
  /** Lets time pass. Sometimes the server crashes just after it has started an edition. */
  const pause = (ms: number) => {
    const editions = () => net.notes.get('writers retired')
    const before = editions()
    if (draw(4) > 0) net.run(ms)
    else {
      for (let left = ms; left > 0 && editions() === before; left--) net.run(1)
      if (editions() === before) return
      net.run(draw(25))
      stop(servers[0] as string)
    }
  }

  let asked = 0
  const askMembers = (at: string, add: string[], remove: string[]) =>
    net.happen(at, { kind: 'request', operation: operationId('admin', ++asked), request: { kind: 'members', add, remove } }) // biome-ignore format: one line
  const spare = ['two', 'three']
  /** The next step of an operator who adds and removes servers. */
  const changeMembers = () => {
    if (spare.length > 0 && (servers.length === 1 || draw(5) === 0)) {
      servers = [...servers, spare.shift() as string]
      mend(servers.at(-1) as string)
      return
    }
    if (servers.length === 1 || !servers.every(net.isUp)) return
    const added = servers.filter(name => !net.state(name).members.members.includes(name))
    if (added.length > 0 && draw(4) > 0) {
      askMembers(pick(servers), added, [])
      return
    }
    // Only a server whose data the others have is removed.
    settle(2000)
    const gone = pick([servers[0] as string, ...servers])
    const others = servers.filter(name => name !== gone)
    isDelaying = draw(2) === 0
    askMembers(pick(servers), others, [gone])
    net.run(2000)
    isDelaying = false
    net.run(20_000)
    if (!net.state(others[0] as string).members.removed.includes(gone)) return
    stop(gone)
    servers = others
  }

  settle(draw(50))
  for (let i = 30 + draw(120); i > 0; i--) {
    const what = draw(40)
    const client = pick(clients)
    if (what < 2 && has('takeover')) takeOver(pick(all()))
    else if (what < 17) edits.change(client)
    else if (what < 18) edits.change(pick(all()))
    else if (what < 23) {
      stop(client)
      net.run(draw(3))
      mend(client)
    } else if (what < 26) leave(pick([...clients, ...edges]))
    else if (what < 29) offline.delete(pick([...offline]))
    else if (what < 35) for (const name of all()) mend(name)
    else if (what < 36) stop(pick([...servers, ...edges]))
    else if (what < 38) {
      const wire = pick(net.wires.filter(({ ends }) => ends.some(end => end.isOpen)))
      if (wire !== undefined) net.end(wire, draw(2) === 0 ? undefined : pick(wire.ends).name)
    } else if (has('members')) changeMembers()
    pause(pick(pausesMs))
  }
  offline.clear()
  settle(300)
  const isBusy = net.run(120_000)
  const problem = net.problems[0] ?? edits.problem(all(), isRestricted) ?? (isBusy ? `there is no silence: ${net.timers()}` : undefined) // biome-ignore format: one line
  return { problem, notes: net.notes, messages: net.sent() }
}
