// Visits every state of the specification within small bounds, and finds a shortest path to a failure.

import * as spec from './spec'

export interface Bounds {
  readonly clients: 1 | 2
  /** Ann writes them. Only the first can be forbidden, and that can change at any time. */
  readonly changes: 1 | 2
  /** Crashes, restored backups, broken connections, and handshakes for reasons that the specification leaves out. */
  readonly faults: number
  /** The server sends no more while this many of its messages are in flight to a client. */
  readonly messages: number
}

export interface Exploration {
  readonly states: number
  /** The text of every step that was taken. */
  readonly steps: ReadonlySet<string>
  readonly failure?: { readonly problem: string; readonly path: readonly string[] }
}

/** Nodes must be able to settle by `protocol` steps alone. */
type Origin = 'protocol' | 'application' | 'fault'
type Take = (origin: Origin, next: spec.Next, describe: () => string) => void

const nodeNames = ['the server', 'ann', 'bob']
const changeNames = ['nothing', 'a', 'b', 'a and b']
const eachOf = (changes: spec.Changes) => [1, 2].filter(change => changes & change)

function describe(message: spec.Message): string {
  return 'changes' in message ? `"${message.kind} ${changeNames[message.changes]}"` : `"${message.kind}"`
}

function stepsOfApplication(state: spec.State, bounds: Bounds, take: Take): void {
  const count = state.causes.length
  if (count < bounds.changes) take('application', spec.write(state, 1), () => `ann writes ${changeNames[1 << count]}`)
  const forbidden = state.forbidden ^ 1
  if (count > 0)
    take('application', spec.forbid(state, forbidden), () => `a becomes ${forbidden ? 'forbidden' : 'allowed'}`)
}

function stepsOfDisk(state: spec.State, at: number, take: Take): void {
  const { memory, disk } = state.nodes[at]!
  const name = nodeNames[at]
  const stale = disk.outbox & ~memory.outbox
  if (memory !== disk) take('protocol', spec.save(state, at), () => `${name} saves`)
  if (stale) take('protocol', spec.save(state, at, stale), () => `${name} saves, but keeps ${changeNames[stale]}`)
  take('fault', spec.crash(state, at), () => `${name} crashes`)
  if (at !== spec.server) return
  for (const kept of [0, 1]) {
    const { confirmed, rejected, missing } = disk
    const backup = { ...disk, confirmed: confirmed & kept, rejected: rejected & kept, missing: missing & kept }
    if ((confirmed | rejected) & ~kept)
      take('fault', spec.restore(state, backup), () => `the server restores a backup with ${changeNames[kept]}`)
  }
}

function stepsOfVerdicts(state: spec.State, take: Take): void {
  const { confirmed, rejected, missing } = state.nodes[spec.server]!.memory
  for (const change of eachOf(~confirmed | missing)) {
    const name = changeNames[change]
    if (change & ~rejected) take('protocol', spec.reject(state, change), () => `the server rejects ${name}`)
    const next = spec.confirm(state, change)
    const isRejected = next && change & next.nodes[spec.server]!.memory.rejected
    take('protocol', next, () => `the server ${isRejected ? 'adds the placeholder of' : 'accepts'} ${name}`)
  }
}

function stepsOfClient(state: spec.State, at: number, take: Take): void {
  const { memory, connection, reset } = state.nodes[at]!
  const name = nodeNames[at]
  for (const change of eachOf(memory.outbox))
    take('protocol', spec.forget(state, at, change), () => `${name} removes ${changeNames[change]} from the outbox`)
  if (reset) take('protocol', spec.finishReset(state, at), () => `${name} finishes the reset`)
  if (!connection) {
    take('protocol', spec.connect(state, at), () => `${name} connects`)
    return
  }
  take('fault', spec.disconnect(state, at), () => `${name} loses the connection`)
  take('protocol', spec.receive(state, at), () => `${name} receives ${describe(connection.messages[0]!)}`)
  // The server can decide about each change alone, so smaller submits would add nothing.
  if (connection.session && !reset && memory.outbox & ~connection.submitted & ~connection.submittedEmpty)
    take('protocol', spec.submit(state, at, memory.outbox), () => `${name} submits ${changeNames[memory.outbox]}`)
}

function stepsOfHandshake(state: spec.State, at: number, take: Take): void {
  const { follow, session } = state.nodes[at]!.connection!
  const name = nodeNames[at]
  if (session) take('fault', spec.endSession(state, at), () => `the server ends ${name}'s session for another reason`)
  if (!follow) return
  for (const refused of [0, 1, 2, 3])
    take('protocol', spec.receiveRepair(state, at, refused), () =>
      refused ? `the server refuses ${changeNames[refused]} in ${name}'s repair` : `the server takes ${name}'s repair`,
    )
  const needed = spec.neededAnswer(state, at)
  for (const kind of ['open', 'repair', 'reset'] as const) {
    const describe = () => `the server answers ${name} with "${kind}"${kind === needed ? '' : ' for another reason'}`
    take(kind === needed ? 'protocol' : 'fault', spec.answer(state, at, kind), describe)
  }
}

/** Leaves out the messages that would change nothing. */
function stepsOfSession(state: spec.State, at: number, take: Take): void {
  const { memory, connection } = state.nodes[at]!
  const { session, saved } = connection!
  if (!session) return
  const news = { rejected: ~session.rejected, confirmed: ~session.confirmed, saved: memory.outbox & ~saved }
  for (const kind of ['rejected', 'confirmed', 'saved', 'drop'] as const)
    for (const changes of eachOf(kind === 'drop' ? memory.outbox : news[kind])) {
      const message = { kind, changes }
      take('protocol', spec.send(state, at, message), () => `the server sends ${name(at)} ${describe(message)}`)
    }
}
const name = (at: number) => nodeNames[at]

function stepsFrom(state: spec.State, bounds: Bounds, take: Take): void {
  stepsOfApplication(state, bounds, take)
  stepsOfVerdicts(state, take)
  for (const [at, { connection }] of state.nodes.entries()) {
    if (at !== spec.server) stepsOfClient(state, at, take)
    if (connection) stepsOfHandshake(state, at, take)
    if (connection && connection.messages.length < bounds.messages) stepsOfSession(state, at, take)
    stepsOfDisk(state, at, take)
  }
}

/** Packs sets of at most two changes into one character. */
const pack = (a = 0, b = 0, c = 0, d = 0, e = 0) => a | (b << 2) | (c << 4) | (d << 6) | (e << 8)
const packData = (data: spec.Data) => pack(data.confirmed, data.rejected, data.missing, data.outbox, data.discarded)
const absent = 0xffff
const kinds = ['open', 'repair', 'reset', 'again', 'rejected', 'confirmed', 'saved', 'drop']

/** Returns a short text that only equal states share. */
function keyOf({ nodes, causes, forbidden, undone, dropped }: spec.State): string {
  const codes = [pack(causes.length, causes[1], forbidden, undone, dropped)]
  for (const { memory, disk, reset, connection } of nodes) {
    codes.push(packData(memory), packData(disk), reset ? packData(reset.fetched) | ((reset.needs ?? 4) << 10) : absent)
    if (!connection) {
      codes.push(absent)
      continue
    }
    const { follow, submitted, submittedEmpty, session, messages, saved } = connection
    codes.push(
      pack(submitted, submittedEmpty, saved, 0, messages.length),
      follow ? packData(follow.claim) | (['none', 'sent', 'received'].indexOf(follow.repair) << 10) : absent,
      session ? pack(session.confirmed, session.rejected) : absent,
    )
    for (const each of messages)
      codes.push(kinds.indexOf(each.kind), 'server' in each ? packData(each.server) : 'changes' in each ? each.changes : 0)
  }
  return String.fromCharCode(...codes)
}

/** A state, and how it was reached. */
interface Visit {
  readonly step: string
  readonly previous: Visit | undefined
}

const pathTo = ({ step, previous }: Visit): string[] => (previous ? [...pathTo(previous), step] : [])

interface Known {
  readonly first: Visit
  fewestFaults: number
  canSettle: boolean
  /** The states that lead here by one step of the protocol. */
  readonly sources: Known[]
}

/** Returns the first state from which the protocol reaches no settled one. */
function firstStuck(states: readonly Known[]): Known | undefined {
  const open = states.filter(({ canSettle }) => canSettle)
  for (const { sources } of open)
    for (const source of sources) {
      if (!source.canSettle) open.push(source)
      source.canSettle = true
    }
  return states.find(({ canSettle }) => !canSettle)
}

/** Searches breadth first. It visits a state again if a later path to it has fewer faults. */
export function explore(bounds: Bounds, without?: spec.Rule): Exploration {
  const states = new Map<string, Known>()
  const steps = new Set<string>()
  let failure: Exploration['failure']
  let next: { state: spec.State; faults: number; visit: Visit; known: Known }[] = []

  function reach(state: spec.State, faults: number, previous: Visit | undefined, describe: () => string): Known {
    const key = keyOf(state)
    let known = states.get(key)
    if (known && known.fewestFaults <= faults) return known
    const visit = { step: describe(), previous }
    if (known) known.fewestFaults = faults
    else states.set(key, (known = { first: visit, fewestFaults: faults, canSettle: spec.isSettled(state), sources: [] }))
    steps.add(visit.step)
    next.push({ state, faults, visit, known })
    return known
  }

  reach(spec.initial(bounds.clients, without), 0, undefined, () => 'start')
  while (next.length > 0 && !failure) {
    const level = next
    next = []
    for (const { state, faults, visit, known } of level)
      stepsFrom(state, bounds, (origin, after, describe) => {
        if (!after || failure || (origin === 'fault' && faults === bounds.faults)) return
        const problem = spec.brokenInvariant(state, after)
        if (problem) failure = { problem, path: [...pathTo(visit), describe()] }
        const target = reach(after, faults + (origin === 'fault' ? 1 : 0), visit, describe)
        if (origin === 'protocol') target.sources.push(known)
      })
  }
  const stuck = failure ? undefined : firstStuck([...states.values()])
  if (stuck) failure = { problem: 'The nodes can always settle.', path: pathTo(stuck.first) }
  return { states: states.size, steps, failure }
}
