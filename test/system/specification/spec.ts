// The protocol between one server and its clients, as a specification.
//
// It says what each side may do, and leaves open when and in which batches. A change is one bit, and a set of changes
// is a number. It leaves out content, rebasing, tabs, rows, lost disks, and rules that become stricter.

export type Changes = number

/** What a node keeps in memory, and copies to its disk in one atomic write. */
export interface Data {
  /** The decided changes. A rejected one is there as a placeholder. */
  readonly confirmed: Changes
  readonly rejected: Changes
  /** A client's own changes that the server may still lose. */
  readonly outbox: Changes
}

export type Up = readonly [kind: 'follow' | 'submit' | 'repair', changes: Changes]
export type Down = readonly [kind: 'rejected' | 'confirmed' | 'saved', changes: Changes]

/** A connection: the messages in flight, in order, and what each side remembers until it breaks. */
export interface Line {
  readonly up: readonly Up[]
  readonly down: readonly Down[]
  /** At the server. The client's confirmed changes, once it has sent `follow`. */
  readonly claimed: Changes | undefined
  readonly submitted: Changes
  readonly returned: Changes
  readonly toldRejected: Changes
  /** At the client. */
  readonly heardSaved: Changes
}

export interface Node {
  readonly memory: Data
  readonly disk: Data
  readonly line: Line | undefined
}

/** Node 0 is the server. */
export interface State {
  readonly nodes: readonly Node[]
  /** For each change that was made: the earlier ones of its author that it needs. */
  readonly causes: readonly Changes[]
  readonly forbidden: Changes
  /** History, only for the invariants: the changes that a client has saved, or seen as rejected. */
  readonly everSaved: Changes
  readonly everRejected: Changes
}

/** The rules that keep the invariants. A test drops each of them, to show the failure that it prevents. */
export const rules = {
  rejectionIsSavedFirst: true,
  rejectionPrecedesPlaceholder: true,
  rejectionIsFinal: true,
  onlySavedIsReported: true,
  keptUntilSaved: true,
  causesComeFirst: true,
}

const noData: Data = { confirmed: 0, rejected: 0, outbox: 0 }
const newLine: Line = {
  up: [],
  down: [],
  claimed: undefined,
  submitted: 0,
  returned: 0,
  toldRejected: 0,
  heardSaved: 0,
}

export function initial(clients: number): State {
  const nodes = Array.from({ length: clients + 1 }, () => ({ memory: noData, disk: noData, line: undefined }))
  return { nodes, causes: [], forbidden: 0, everSaved: 0, everRejected: 0 }
}

const within = (some: Changes, all: Changes) => (some & ~all) === 0
const serverOf = (state: State) => state.nodes[0]!
const causesOf = ({ causes }: State, some: Changes) =>
  causes.reduce((all, each, at) => (some & (1 << at) ? all | each : all), 0)
const offered = ({ nodes }: State, how: 'submitted' | 'returned') =>
  nodes.reduce((all, { line }) => all | (line?.[how] ?? 0), 0)

const withNode = (state: State, at: number, parts: Partial<Node>): State => ({
  ...state,
  nodes: state.nodes.with(at, { ...state.nodes[at]!, ...parts }),
})
const withLine = (state: State, at: number, parts: Partial<Line>) =>
  withNode(state, at, { line: { ...state.nodes[at]!.line!, ...parts } })
const withMemory = (state: State, at: number, parts: Partial<Data>) =>
  withNode(state, at, { memory: { ...state.nodes[at]!.memory, ...parts } })

/** An action returns the next state, or false if it is not allowed. */
export type Next = State | false

// The application, the network and the disks.

export function write(state: State, client: number, isForbidden: boolean): Next {
  const change = 1 << state.causes.length
  const { outbox } = state.nodes[client]!.memory
  const forbidden = state.forbidden | (isForbidden ? change : 0)
  return withMemory({ ...state, causes: [...state.causes, outbox], forbidden }, client, { outbox: outbox | change })
}

export const allowAll = (state: State): Next => ({ ...state, forbidden: 0 })
export const connect = (state: State, client: number): Next =>
  !state.nodes[client]!.line && withNode(state, client, { line: newLine })
export const disconnect = (state: State, client: number): State => withNode(state, client, { line: undefined })

/** The disk may keep `stale` changes that have left the outbox, because they share a record with later ones. */
export function save(state: State, at: number, stale = 0, memory = state.nodes[at]!.memory): Next {
  const disk = { ...memory, outbox: memory.outbox | stale }
  return (
    within(stale, memory.confirmed) && withNode({ ...state, everSaved: state.everSaved | disk.outbox }, at, { disk })
  )
}

export function crash(state: State, at: number): Next {
  const next = withNode(state, at, { memory: state.nodes[at]!.disk })
  return at > 0 ? disconnect(next, at) : next.nodes.reduce((all, _, client) => disconnect(all, client), next)
}

// A client.

export function clientSends(state: State, client: number, message: Up): Next {
  const { memory, line } = state.nodes[client]!
  const [kind, changes] = message
  const isAllowed =
    kind === 'follow'
      ? changes === memory.confirmed
      : within(changes, kind === 'submit' ? memory.outbox : memory.confirmed)
  return !!line && isAllowed && withLine(state, client, { up: [...line.up, message] })
}

export function clientReceives(state: State, client: number): Next {
  const { memory, line } = state.nodes[client]!
  if (!line?.down[0]) return false
  const [[kind, changes], ...down] = line.down as [Down]
  if (kind === 'saved') return withLine(state, client, { down, heardSaved: line.heardSaved | changes })
  const everRejected = state.everRejected | (kind === 'rejected' ? changes : 0)
  return withMemory(withLine({ ...state, everRejected }, client, { down }), client, { [kind]: memory[kind] | changes })
}

/** A change leaves the outbox once it is confirmed here, and saved at the server. */
export function forget(state: State, client: number, changes: Changes): Next {
  const { memory, line } = state.nodes[client]!
  const isSaved = !rules.keptUntilSaved || within(changes, line?.heardSaved ?? 0)
  return isSaved && within(changes, memory.confirmed) && withMemory(state, client, { outbox: memory.outbox & ~changes })
}

// The server.

export function serverReceives(state: State, client: number): Next {
  const { line } = state.nodes[client]!
  if (!line?.up[0]) return false
  const [[kind, changes], ...up] = line.up as [Up]
  if (kind === 'follow') return withLine(state, client, { up, claimed: changes })
  const how = kind === 'submit' ? 'submitted' : 'returned'
  return withLine(state, client, { up, [how]: line[how] | changes })
}

export function reject(state: State, changes: Changes): Next {
  const { confirmed, rejected } = serverOf(state).memory
  const isAllowed = within(changes, state.forbidden & offered(state, 'submitted') & ~confirmed)
  return isAllowed && withMemory(state, 0, { rejected: rejected | changes })
}

/** Accepts allowed changes, and adds the placeholders of those whose rejection is saved. */
export function confirm(state: State, changes: Changes): Next {
  const { memory, disk } = serverOf(state)
  const confirmed = memory.confirmed | changes
  const acceptable = ~state.forbidden & ~memory.rejected
  const isAllowed =
    within(changes, offered(state, 'submitted') | offered(state, 'returned')) &&
    within(changes, acceptable | (rules.rejectionIsSavedFirst ? disk : memory).rejected) &&
    (!rules.causesComeFirst || within(causesOf(state, changes), confirmed))
  const rejected = rules.rejectionIsFinal ? memory.rejected : memory.rejected & (state.forbidden | ~changes)
  return isAllowed && withMemory(state, 0, { confirmed, rejected })
}

/** The server sends nothing to a client until it has all that the client had confirmed. */
export function serverSends(state: State, client: number, message: Down): Next {
  const { memory, disk } = serverOf(state)
  const { line } = state.nodes[client]!
  if (line?.claimed === undefined) return false
  const [kind, changes] = message
  const untold = rules.rejectionPrecedesPlaceholder ? memory.rejected & ~line.toldRejected : 0
  const allowed = {
    rejected: (rules.rejectionIsSavedFirst ? disk : memory).rejected,
    confirmed: memory.confirmed & ~untold,
    saved: (rules.onlySavedIsReported ? disk : memory).confirmed,
  }
  const toldRejected = line.toldRejected | (kind === 'rejected' ? changes : 0)
  const isAllowed = within(line.claimed, memory.confirmed) && within(changes, allowed[kind])
  return isAllowed && withLine(state, client, { down: [...line.down, message], toldRejected })
}

// What holds in every state.

export const invariants: Record<string, (state: State) => boolean> = {
  'a change that a client has saved stays on some disk': state =>
    within(
      state.everSaved,
      state.nodes.reduce((all, { disk }) => all | disk.outbox, serverOf(state).disk.confirmed),
    ),
  'a rejection that a client has seen is never reversed': state =>
    within(state.everRejected, serverOf(state).memory.rejected),
  'no client has a rejected change as accepted': state =>
    state.nodes.every(({ memory }) => within(memory.confirmed & serverOf(state).memory.rejected, memory.rejected)),
  'no forbidden change is accepted': state =>
    state.nodes.every(({ memory }) => within(memory.confirmed & state.forbidden, memory.rejected)),
  'the server has the causes of its changes': state => {
    const { confirmed } = serverOf(state).memory
    return within(causesOf(state, confirmed), confirmed)
  },
}

export const brokenInvariant = (state: State) => Object.keys(invariants).find(name => !invariants[name]!(state))
