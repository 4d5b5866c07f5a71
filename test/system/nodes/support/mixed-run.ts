// Nodes crash, connections break, permissions and members change, and tabs take storages over. A seed is a schedule.
// In the end all nodes must have the same bytes and the right value, and be quiet.

import { operationId } from 'meldkit'
import { joinsOf } from '../../../../src/protocol/replicated/part'
import { asClient, type NodeMachine, type NodeOptions } from '../../../protocol/support/full-node'
import { connections } from './connections'
import { handing } from './handing'
import { guest, mixedEdits, pages, tagsIn } from './mixed-edits'
import { dice, levelOf, type Mistake, type Run, thresholdsOf } from './reliable-run'

/** The optional features of a run, besides one server and its clients. */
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
] as const
type Feature = (typeof features)[number]

/** Most runs take a few thousand steps. */
const stepsMax = 100_000
const pausesMs = [0, 0, 0, 1, 2, 4, 7, 15, 40, 40, 120, 400]
const syncs = [
  {},
  {},
  { outboxMax: 8 },
  { windowBytes: 200 },
  { largeEntries: 4 },
  { messageBytes: 300, largeEntries: 6 },
]

/** Runs the schedule of a seed. */
export function mixedRun(seed: number, { wrap = same => same }: Mistake = {}, code?: NodeOptions['code']): Run {
  const draw = dice(seed)
  const pick = <T>(from: readonly T[]): T => from[draw(from.length)] as T
  const drawn = features.filter(() => draw(3) === 0)
  const has = (feature: Feature) => drawn.includes(feature)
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
    compactMs: pick([10, 30, 200]),
    groupMs: pick([0, 0, 40]),
    compactDots: pick([5, 1000]),
    ...thresholdsOf(seed),
  }
  let steps = 0
  let isRestricted = true
  const judging = draw(3) === 0 && { changeFilter: () => undefined }
  const net = connections({
    draw,
    level: levelOf(seed),
    hidden: name => (name === guest && isRestricted ? Object.values(tagsIn) : []),
    diskMs: pick([1, 3, 25]),
    options: name => ({
      ...common,
      ...(!clients.includes(name) && judging),
      topology: clients.includes(name) ? asClient : { dials: name === 'edge' ? 1 : 0 },
      isVolatile: volatile.includes(name),
    }),
    wrap(machine, name) {
      const isHanding = has('handover') && clients.includes(name) && !volatile.includes(name)
      return wrap(isHanding ? (handing(machine as never, name) as unknown as NodeMachine) : machine, name)
    },
    stepped(name) {
      if (++steps === stepsMax) net.problems.push('the nodes never come to rest')
      const isLasting = clients.includes(name) ? !volatile.includes(name) : name === 'one' && !has('members')
      if (isLasting) edits.saved(net.durable(name))
    },
  })
  const edits = mixedEdits(net, draw)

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
    offline.add(name)
    for (const wire of net.wires)
      if (wire.ends.some(end => end.name === name && end.isOpen) && !wire.ends.every(end => tabs.includes(end.name)))
        net.end(wire)
    if (isPromoted) isRestricted = !isRestricted
  }
  const stop = (name: string) => {
    if (!net.isUp(name)) return
    edits.stopped(name)
    net.stop(name)
    if (volatile.includes(name) || (name === 'edge' && draw(2) === 0)) net.wipe(name)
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
    const previous = net.state(from)
    stop(name)
    net.start(name, ['one'], previous)
    for (const request of previous.outbox.role === 'follower' ? [] : joinsOf(previous))
      net.dispatch(name, { kind: 'request', operation: operationId('store', 1), request })
  }

  let asked = 0
  const askMembers = (at: string, add: string[], remove: string[]) =>
    net.dispatch(at, {
      kind: 'request',
      operation: operationId('admin', ++asked),
      request: { kind: 'members', add, remove },
    })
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
    // A server is removed only after its data has reached the other servers.
    settle(2000)
    const gone = pick([servers[0] as string, ...servers])
    const others = servers.filter(name => name !== gone)
    askMembers(pick(servers), others, [gone])
    net.run(22_000)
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
    net.run(pick(pausesMs))
  }
  offline.clear()
  settle(300)
  const unending = net.unending()
  const problem = net.problems[0] ?? edits.problem(all(), isRestricted) ?? unending
  return { problem, notes: net.notes, messages: net.sent() }
}
