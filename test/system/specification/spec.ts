// The protocol between one server and its clients, as an executable specification.
//
// It says what each side may do, and leaves open when and in which batches. `explore.ts` visits all its states within
// small bounds, and `traces.ts` checks real nodes against it. It leaves out the content of changes, rebasing, fields,
// rows, permissions of users, tabs, edges and other servers.

/** `failures.txt` shows what goes wrong without each rule. */
export const rules = {
  // Verdicts.
  submitIsChecked: 'The server accepts only what is allowed now, because a client can submit anything.',
  causesComeFirst: 'A change is confirmed after all that its author had seen, because it may build on that.',
  rejectionIsFinal: 'A rejected change stays rejected when it becomes allowed, because its author has discarded it.',
  rejectionIsSavedFirst: 'The server saves a rejection before it reveals it, so that no crash reverses it.',
  rejectionPrecedesPlaceholder: 'A rejection is sent before its placeholder, which looks like an accepted change.',

  // The outbox.
  keptUntilConfirmed: 'A change stays in the outbox until it is confirmed there, or it would vanish for a moment.',
  keptUntilSaved: 'A change stays in the outbox until it is reported as saved, because the server may crash.',
  keptWhileMissing: 'A missing change stays in the outbox, because the server has saved only its id.',
  onlySavedIsReported: 'The server reports only what is on its disk, because the author then discards its copy.',
  reportsEndWithSession: 'A client forgets the reports of earlier sessions, because they may cover only an id.',
  refusedChangeIsDropped: 'The server has a missing change dropped if it is forbidden, since no verdict can follow.',

  // The answer to `follow`.
  openNeedsAgreement: 'A session opens only if both agree on their common changes, because no merge corrects those.',
  repairComesFirst: 'A client that has more than the server is asked for a repair, because it may have the only copy.',
  repairIsChecked: 'The server takes only what is allowed now from a repair, because a client can return anything.',
  oneRepairIsEnough: 'A client that still has more after its repair resets, because another would be refused too.',
  missingEndsSessions: 'All sessions end when the missing changes are others, because only `open` lists them.',

  // Resets.
  oldStateStays: 'A reset keeps the old state until the new one is complete, so that no data vanishes meanwhile.',
  outboxSurvivesReset: 'A reset keeps the outbox, because the server may not have those changes.',
  keptDuringReset: 'No change leaves the outbox during a reset, because the new state may lack it.',
  breakEndsReset: 'A broken connection ends a reset, because the server may lose more before the next one.',
}

export type Rule = keyof typeof rules

// ---- The state.

/** A set of changes, with one bit for each. So `a | b` is the union, `a & b` the overlap, and `a & ~b` the rest. */
export type Changes = number

/** What a node keeps in memory, and copies to its disk in one atomic write. */
export interface Data {
  /** The ids in confirmed state. Each stands for an accepted change, a placeholder or a missing change. */
  readonly confirmed: Changes
  readonly rejected: Changes
  /** The server had accepted these, has lost them, and has got only their ids back. */
  readonly missing: Changes
  /** A client's own changes that the server may still lose. */
  readonly outbox: Changes
  /** The changes in the outbox whose content the client has discarded, after their rejection. */
  readonly discarded: Changes
}

export type Answer = 'open' | 'repair' | 'reset'

/** A message from the server. `again` ends a session, and asks for a new `follow`. */
export type Message =
  | { readonly kind: 'open'; readonly server: Data }
  | { readonly kind: 'repair' | 'reset' | 'again' }
  | { readonly kind: 'rejected' | 'confirmed' | 'saved' | 'drop'; readonly changes: Changes }

/** A client's messages need no queue: the server may act on each at any later time, until the next `follow`. */
export interface Connection {
  /** The `follow` that awaits its answer, and the progress of the repair before it. */
  readonly follow: { readonly claim: Data; readonly repair: 'none' | 'sent' | 'received' } | undefined
  /** The changes that the client has submitted with their content, and those without. */
  readonly submitted: Changes
  readonly submittedEmpty: Changes
  /** Set from `open` to `again`: what the client will have once it has received all messages. */
  readonly session: Pick<Data, 'confirmed' | 'rejected'> | undefined
  /** The server's messages in flight, in order. */
  readonly messages: readonly Message[]
  /** The reports that the client has received. */
  readonly saved: Changes
}

export interface Node {
  readonly memory: Data
  readonly disk: Data
  readonly connection: Connection | undefined
  /** The state that a client fetches beside its old one. It needs all that the server had at `open`. */
  readonly reset: { readonly fetched: Data; readonly needs: Changes | undefined } | undefined
}

export interface State {
  /** The server, and then its clients. */
  readonly nodes: readonly Node[]
  /** For each change, those that its author had seen. */
  readonly causes: readonly Changes[]
  /** What the application does not allow at present. */
  readonly forbidden: Changes
  /** Only for the invariants: the verdicts that a restored backup has undone, and the changes that were dropped. */
  readonly undone: Changes
  readonly dropped: Changes
  /** The rule that a test has turned off. */
  readonly without: Rule | undefined
}

export const server = 0
export const noData: Data = { confirmed: 0, rejected: 0, missing: 0, outbox: 0, discarded: 0 }

export function initial(clients: number, without?: Rule): State {
  const node = { memory: noData, disk: noData, connection: undefined, reset: undefined }
  return { nodes: Array(1 + clients).fill(node), causes: [], forbidden: 0, undone: 0, dropped: 0, without }
}

export const accepted = ({ confirmed, rejected, missing }: Data): Changes => confirmed & ~rejected & ~missing
/** Returns the changes that a client's application sees. */
export const shown = (data: Data): Changes => accepted(data) | (data.outbox & ~data.discarded)
/** Returns the common changes that only one of the two has as rejected, or as missing. */
const differences = (a: Data, b: Data) => a.confirmed & b.confirmed & ((a.rejected ^ b.rejected) | (a.missing ^ b.missing))
/** Returns the changes whose id or content only the client has. */
const surplus = (client: Data, own: Data) => (client.confirmed & ~own.confirmed) | (accepted(client) & own.missing)

// ---- The invariants. Each holds for every step.

export const invariants: Record<string, (before: State, after: State) => boolean> = {
  'The server accepts no forbidden change.': (before, after) => {
    const { memory, disk } = serverOf(after)
    return within(accepted(memory) & after.forbidden, accepted(serverOf(before).memory) | accepted(disk))
  },
  'Confirmed state has the causes of its changes.': (_, state) =>
    state.nodes.every(({ memory }) => within(causesOf(state, memory.confirmed), memory.confirmed)),
  'A client in a session agrees with the server, and has nothing more, once its messages have arrived.': (_, state) =>
    state.nodes.every(node => {
      if (!node.connection?.session || node.connection.messages.length > 0) return true
      return (differences(syncedOf(node), serverOf(state).memory) | surplus(syncedOf(node), serverOf(state).memory)) === 0
    }),
  'A client shows a change that it has saved until it learns that the change is rejected or missing.': (before, after) =>
    before.nodes.every(({ memory, disk }, at) => {
      const next = after.nodes[at]!.memory
      return at === server || within(shown(memory) & shown(disk), shown(next) | next.rejected | next.missing)
    }),
  // A restored backup weakens the last two, because both rest on the server's disk. Once that disk has a verdict, the
  // author discards its copy. Clients return what they have, but the server may decide anew before any of them does.
  'A saved change or its rejection stays on a disk, unless it is dropped or a backup is restored.': (before, after) =>
    within(onDisks(before), onDisks(after) | after.dropped | after.undone),
  'A rejection that a client knows stays in force, unless a backup is restored.': (_, state) =>
    state.nodes.every(({ memory }) => within(memory.rejected, serverOf(state).memory.rejected | state.undone)),
}

export const brokenInvariant = (before: State, after: State): string | undefined =>
  Object.keys(invariants).find(name => !invariants[name]!(before, after))

/** The goal, which must stay in reach without help: nothing is pending, and all have what the server has saved. */
export function isSettled(state: State): boolean {
  const { confirmed, rejected, missing } = serverOf(state).disk
  const isSame = (data: Data) => data.confirmed === confirmed && data.rejected === rejected && data.missing === missing
  return state.nodes.every(({ memory, reset }) => isSame(memory) && memory.outbox === 0 && !reset)
}

// ---- The application, the network and the disks.

/** An action returns the next state, or false if it is not allowed. */
export type Next = State | false

export function write(state: State, client: number): Next {
  const { confirmed, outbox } = state.nodes[client]!.memory
  const causes = [...state.causes, confirmed | outbox]
  return withMemory({ ...state, causes }, client, { outbox: outbox | (1 << state.causes.length) })
}

export const forbid = (state: State, forbidden: Changes): Next => ({ ...state, forbidden })

export const connect = (state: State, client: number): Next => !state.nodes[client]!.connection && follow(state, client)

export function disconnect(state: State, client: number): State {
  const { reset } = state.nodes[client]!
  const kept = reset && !has(state, 'breakEndsReset') ? newReset : undefined
  return withNode(state, client, { connection: undefined, reset: kept })
}

/** A write can be slow, and save an earlier `memory`. It can keep `stale` changes that have left the outbox. */
export function save(state: State, at: number, stale = 0, memory = state.nodes[at]!.memory): Next {
  const disk = { ...memory, outbox: memory.outbox | stale, discarded: memory.discarded | (stale & memory.rejected) }
  return within(stale, memory.confirmed) && withNode(state, at, { disk })
}

export function crash(state: State, at: number): State {
  const next = withNode(state, at, { memory: state.nodes[at]!.disk, connection: undefined, reset: undefined })
  return at === server ? clientsOf(state).reduce(disconnect, next) : next
}

/** The server starts from an earlier copy of its disk. */
export function restore(state: State, backup: Data): Next {
  const { disk } = serverOf(state)
  const undone = state.undone | (accepted(disk) & ~accepted(backup)) | (disk.rejected & ~backup.rejected)
  return crash(withNode({ ...state, undone }, server, { disk: backup }), server)
}

// ---- A client.

const newReset = { fetched: noData, needs: undefined }
const syncedOf = ({ memory, reset }: Node): Data => reset?.fetched ?? memory

/** Sends `follow` with the client's confirmed state. A reset starts from nothing again. */
function follow(state: State, client: number, repair: 'none' | 'sent' = 'none'): State {
  const { memory, reset, connection: old } = state.nodes[client]!
  const claim = reset ? noData : { ...memory, outbox: 0, discarded: 0 }
  const saved = has(state, 'reportsEndWithSession') ? 0 : (old?.saved ?? 0)
  const connection = { follow: { claim, repair }, submitted: 0, submittedEmpty: 0, session: undefined, messages: [], saved }
  return withNode(state, client, { connection, reset: reset && newReset })
}

export function submit(state: State, client: number, changes: Changes): Next {
  const { memory, connection } = state.nodes[client]!
  if (!connection || connection.follow || !within(changes, memory.outbox)) return false
  return withConnection(state, client, {
    submitted: connection.submitted | (changes & ~memory.discarded),
    submittedEmpty: connection.submittedEmpty | (changes & memory.discarded),
  })
}

export function receive(before: State, client: number): Next {
  const node = before.nodes[client]!
  const message = node.connection?.messages[0]
  if (!message) return false
  const state = withConnection(before, client, { messages: node.connection.messages.slice(1) })
  switch (message.kind) {
    case 'open': {
      // The server's lists apply to the changes that have yet to arrive.
      const own = syncedOf(node)
      const rejected = (own.rejected & own.confirmed) | (message.server.rejected & ~own.confirmed)
      const missing = (own.missing & own.confirmed) | (message.server.missing & ~own.confirmed)
      const reset = node.reset && { ...node.reset, needs: message.server.confirmed }
      return withSynced(withNode(state, client, { reset }), client, { rejected, missing })
    }
    case 'repair':
      return follow(state, client, 'sent')
    case 'reset':
      return follow(withNode(state, client, { reset: newReset }), client)
    case 'again':
      return follow(state, client)
    case 'rejected':
    case 'confirmed':
      return withSynced(state, client, { [message.kind]: syncedOf(node)[message.kind] | message.changes })
    case 'saved':
      return withConnection(state, client, { saved: node.connection.saved | message.changes })
    case 'drop':
      return withMemory(state, client, { outbox: node.memory.outbox & ~message.changes })
  }
}

/** Removes changes from the outbox. */
export function forget(state: State, client: number, changes: Changes): Next {
  const { memory, connection, reset } = state.nodes[client]!
  const isAllowed =
    obeys(state, 'keptUntilConfirmed', within(changes, memory.confirmed)) &&
    obeys(state, 'keptUntilSaved', within(changes, connection?.saved ?? 0)) &&
    obeys(state, 'keptWhileMissing', within(changes & memory.missing, memory.discarded)) &&
    obeys(state, 'keptDuringReset', !reset)
  return isAllowed && withMemory(state, client, { outbox: memory.outbox & ~changes })
}

export function finishReset(state: State, client: number): Next {
  const { memory, reset } = state.nodes[client]!
  if (reset?.needs === undefined || !obeys(state, 'oldStateStays', within(reset.needs, reset.fetched.confirmed)))
    return false
  const outbox = has(state, 'outboxSurvivesReset') ? memory.outbox : 0
  const next = withNode(state, client, { reset: undefined })
  return withMemory(next, client, { ...reset.fetched, outbox, discarded: memory.discarded })
}

// ---- The server.

/** Returns the rejections that clients may know. Those that came with a repair have their placeholders already. */
export function revealed(state: State): Changes {
  const { memory, disk } = serverOf(state)
  return has(state, 'rejectionIsSavedFirst') ? memory.rejected & (disk.rejected | memory.confirmed) : memory.rejected
}

/** Returns the answer that a client's `follow` needs, once the repair before it has been received. */
export function neededAnswer(state: State, client: number): Answer | undefined {
  const { follow } = state.nodes[client]!.connection ?? {}
  if (!follow || follow.repair === 'sent') return undefined
  const { memory } = serverOf(state)
  if (surplus(follow.claim, memory) === 0)
    return obeys(state, 'openNeedsAgreement', differences(follow.claim, memory) === 0) ? 'open' : 'reset'
  if (follow.repair === 'none') return has(state, 'repairComesFirst') ? 'repair' : 'reset'
  return has(state, 'oneRepairIsEnough') ? 'reset' : 'repair'
}

/** The server may ask for more than is needed, for reasons that are left out here, such as a changed `read` list. */
export function answer(state: State, client: number, kind: Answer): Next {
  const needed = neededAnswer(state, client)
  if (!needed) return false
  const { claim, repair } = state.nodes[client]!.connection!.follow!
  const mayAskForMore = { open: false, repair: repair === 'none', reset: needed === 'open' }
  if (kind !== needed && !mayAskForMore[kind]) return false
  if (kind !== 'open') return post(state, client, { kind }, { follow: undefined })
  const rejected = revealed(state)
  const session = { confirmed: claim.confirmed, rejected }
  return post(state, client, { kind, server: { ...serverOf(state).memory, rejected } }, { follow: undefined, session })
}

/**
 * Takes all ids of a repair, and the content that is not `refused`. The rest is missing. Real servers refuse whole
 * fields, so one forbidden or disputed change can cost the others too.
 */
export function receiveRepair(state: State, client: number, refused: Changes): Next {
  const { follow } = state.nodes[client]!.connection ?? {}
  if (follow?.repair !== 'sent') return false
  const { claim } = follow
  const { memory } = serverOf(state)
  const news = claim.confirmed & ~memory.confirmed
  const rejected = memory.rejected | (claim.rejected & news)
  const offered = surplus(claim, memory) & accepted(claim) & ~rejected
  const disputed = claim.confirmed & (claim.rejected ^ rejected)
  const isAllowed =
    within(refused, (offered & state.forbidden) | disputed ? offered : 0) &&
    obeys(state, 'repairIsChecked', within(offered & state.forbidden, refused)) &&
    obeys(state, 'rejectionIsSavedFirst', within(news & memory.rejected, revealed(state)))
  const missing = (memory.missing | news) & ~rejected & ~(offered & ~refused)
  const next = withConnection(state, client, { follow: { claim, repair: 'received' } })
  return isAllowed && withServer(next, { confirmed: memory.confirmed | news, rejected, missing })
}

/** A change that arrives without content can only be rejected. That happens if a backup lacks its first rejection. */
export function reject(state: State, changes: Changes): Next {
  const { confirmed, rejected } = serverOf(state).memory
  const isAllowed = within(changes, refusable(state)) && obeys(state, 'rejectionIsFinal', !(changes & confirmed))
  return isAllowed && withServer(state, { rejected: rejected | changes })
}

/** Accepts submitted changes, also missing ones, and adds the placeholders of rejected ones. */
export function confirm(state: State, changes: Changes): Next {
  const { memory } = serverOf(state)
  const allowed = submitted(state, 'submitted') & ~(has(state, 'submitIsChecked') ? state.forbidden : 0)
  const rejected = has(state, 'rejectionIsFinal') ? memory.rejected : memory.rejected & ~(changes & allowed)
  const confirmed = memory.confirmed | changes
  const isAllowed =
    within(changes & ~rejected, allowed) &&
    within(changes & rejected, submitted(state, 'submitted') | submitted(state, 'submittedEmpty')) &&
    obeys(state, 'rejectionIsSavedFirst', within(changes & rejected, revealed(state))) &&
    obeys(state, 'causesComeFirst', within(causesOf(state, changes), confirmed))
  return isAllowed && withServer(state, { confirmed, rejected, missing: memory.missing & ~changes })
}

export function send(state: State, client: number, message: Extract<Message, { changes: Changes }>): Next {
  const { session } = state.nodes[client]!.connection ?? {}
  if (!session) return false
  const { memory, disk } = serverOf(state)
  const { kind, changes } = message
  switch (kind) {
    case 'rejected': {
      const rejected = session.rejected | changes
      return within(changes, revealed(state)) && post(state, client, message, { session: { ...session, rejected } })
    }
    case 'confirmed': {
      const confirmed = session.confirmed | changes
      const isAllowed =
        within(changes, memory.confirmed) &&
        obeys(state, 'causesComeFirst', within(causesOf(state, changes), confirmed)) &&
        obeys(state, 'rejectionPrecedesPlaceholder', within(changes & memory.rejected, session.rejected))
      return isAllowed && post(state, client, message, { session: { ...session, confirmed } })
    }
    case 'saved': {
      const saved = has(state, 'onlySavedIsReported') ? disk.confirmed & ~differences(disk, memory) : memory.confirmed
      return within(changes, saved) && post(state, client, message)
    }
    case 'drop': {
      const isAllowed = has(state, 'refusedChangeIsDropped') && within(changes, memory.missing & refusable(state))
      return isAllowed && post({ ...state, dropped: state.dropped | changes }, client, message)
    }
  }
}

export function endSession(state: State, client: number): State {
  const { session } = state.nodes[client]!.connection ?? {}
  return session ? post(state, client, { kind: 'again' }, { session: undefined }) : state
}

function withServer(state: State, data: Partial<Data>): State {
  const next = withMemory(state, server, data)
  const isSame = serverOf(next).memory.missing === serverOf(state).memory.missing
  return obeys(state, 'missingEndsSessions', isSame) ? next : clientsOf(state).reduce(endSession, next)
}

// ---- Helpers.

const has = (state: State, rule: Rule) => state.without !== rule
const obeys = (state: State, rule: Rule, isMet: boolean) => isMet || !has(state, rule)
const within = (some: Changes, all: Changes) => (some & ~all) === 0
const serverOf = (state: State) => state.nodes[server]!
const clientsOf = (state: State) => [...state.nodes.keys()].slice(1)
const causesOf = ({ causes }: State, some: Changes) =>
  causes.reduce((all, each, at) => (some & (1 << at) ? all | each : all), 0)
const submitted = ({ nodes }: State, how: 'submitted' | 'submittedEmpty') =>
  nodes.reduce((all, { connection }) => (connection?.session ? all | connection[how] : all), 0)
const refusable = (state: State) => (submitted(state, 'submitted') & state.forbidden) | submitted(state, 'submittedEmpty')
const onDisks = (state: State) =>
  state.nodes.reduce((all, { disk }) => all | disk.outbox, accepted(serverOf(state).disk) | serverOf(state).disk.rejected)

const withNode = (state: State, at: number, node: Partial<Node>): State => ({
  ...state,
  nodes: state.nodes.with(at, { ...state.nodes[at]!, ...node }),
})
const withConnection = (state: State, at: number, connection: Partial<Connection>) =>
  withNode(state, at, { connection: { ...state.nodes[at]!.connection!, ...connection } })
const post = (state: State, at: number, message: Message, connection?: Partial<Connection>) =>
  withConnection(state, at, { ...connection, messages: [...state.nodes[at]!.connection!.messages, message] })

/** A client discards the content of a change as soon as its memory has the rejection. */
function withMemory(state: State, at: number, data: Partial<Data>): State {
  const memory = { ...state.nodes[at]!.memory, ...data }
  return withNode(state, at, { memory: { ...memory, discarded: (memory.discarded | memory.rejected) & memory.outbox } })
}

function withSynced(state: State, at: number, data: Partial<Data>): State {
  const { reset } = state.nodes[at]!
  if (!reset) return withMemory(state, at, data)
  return withNode(state, at, { reset: { ...reset, fetched: { ...reset.fetched, ...data } } })
}
