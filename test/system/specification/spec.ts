// The protocol between one server and its clients, as an executable specification. It lists what each side may do, and
// leaves open when and in which batches. `explore.ts` visits its states, and `traces.ts` checks real nodes against it.
// It leaves out the content of changes, rebasing, fields, rows, users, tabs, edges and other servers.
//
// A client keeps its changes in an outbox, and submits them. The server confirms each, or rejects it and confirms a
// placeholder with the same id. All that happens in a session, which starts when it answers `follow` with `open`.
// A server that has lost changes first asks for a repair. It takes their ids, and what it refuses is then *missing*.

/** `failures.txt` shows what goes wrong without each rule. */
export const rules = {
  submitIsChecked: 'The server accepts only changes that are allowed, because a client can submit anything.',
  causesComeFirst: 'A change is confirmed after all that its author had seen, because it may build on that.',
  verdictIsFinal: 'A verdict stands when the permissions change, because clients have acted on it.',
  rejectionIsSavedFirst: 'The server saves a rejection before it reveals it, so that no crash reverses it.',
  rejectionPrecedesPlaceholder: 'A rejection is sent before its placeholder, which looks like an accepted change.',

  keptUntilConfirmed: 'A change stays in the outbox until its confirmation arrives, or it would vanish meanwhile.',
  keptUntilSaved: 'A change stays in the outbox until it is reported as saved, because the server may crash.',
  keptWhileMissing: 'A missing change stays in the outbox, because the server has saved only its id.',
  onlySavedIsReported: 'The server reports only what is on its disk, because the author then stops submitting it.',
  reportsEndWithSession: 'A report counts only in its session, because the change may have been missing then.',
  forbiddenIsDropped: 'A missing change that is forbidden is dropped, because it can get no second verdict.',
  idPrecedesDrop: 'A drop arrives after the id of its change, because later changes build on that id.',

  openNeedsAgreement: 'A session opens only if both sides agree on their common changes, since no merge alters those.',
  repairComesFirst: 'A client that has more than the server is asked for a repair, since it may have the only copy.',
  repairIsChecked: 'The server takes only allowed changes from a repair, because a client can return anything.',
  oneRepairIsEnough: 'A client that still has more after its repair resets, because another would be refused too.',
  missingEndsSessions: 'All sessions end when the list of missing changes is altered, because only `open` carries it.',

  oldStateStays: 'A reset keeps the old state until the new one is complete, so that no data vanishes meanwhile.',
  outboxSurvivesReset: 'A reset keeps the outbox, because the server may not have those changes.',
  outboxWaitsForReset: 'Nothing is submitted or leaves the outbox during a reset, because the old state is wrong.',
  breakEndsReset: 'A broken connection ends a reset, because the server may need another repair by the next one.',
}

export type Rule = keyof typeof rules

// The state.

/** A set of changes, with one bit for each: `a | b` is the union, `a & b` the overlap, and `a & ~b` the rest of `a`. */
export type Changes = number

/** The data that a node keeps in memory, and copies to its disk in one atomic write. */
export interface Data {
  /** The ids (dots) in confirmed state. Each stands for an accepted change, a placeholder or a missing change. */
  readonly confirmed: Changes
  readonly rejected: Changes
  readonly missing: Changes
  readonly outbox: Changes
  /** The changes in the outbox that the client has replaced by placeholders, after their rejection. */
  readonly emptied: Changes
}

export type Answer = 'open' | 'repair' | 'reset'
export type Update = { readonly kind: 'rejected' | 'confirmed' | 'saved' | 'drop'; readonly changes: Changes }
/** A message from the server. `again` ends a session, and asks for a new `follow`. */
export type Message = { kind: 'open'; server: Data } | { kind: 'repair' | 'reset' | 'again' } | Update

/** A client's messages need no queue: the server may act on each at any later time, until the next `follow`. */
export interface Connection {
  /** The `follow` that awaits its answer, and the progress of the repair before it. */
  readonly follow: { readonly claim: Data; readonly repair: 'none' | 'sent' | 'received' } | undefined
  /** The changes that the client has submitted with their content, and as placeholders. */
  readonly submitted: Changes
  readonly submittedEmpty: Changes
  /** Set from `open` to `again`: what the client will have once all messages have arrived. */
  readonly session: Pick<Data, 'confirmed' | 'rejected'> | undefined
  /** The server's messages in flight, in order. */
  readonly messages: readonly Message[]
  /** The `saved` reports that have arrived. */
  readonly saved: Changes
}

export interface Node {
  readonly memory: Data
  readonly disk: Data
  readonly connection: Connection | undefined
  /** The state that a client fetches beside its old one. It needs all that the server had at `open`. */
  readonly reset: { readonly fetched: Data; readonly needs?: Changes } | undefined
}

export interface State {
  /** The server, and then its clients. */
  readonly nodes: readonly Node[]
  /** For each change, those that its author had seen. */
  readonly causes: readonly Changes[]
  readonly forbidden: Changes
  /** Only for the invariants: the changes whose verdict a restored backup has undone, and those that were dropped. */
  readonly undone: Changes
  readonly dropped: Changes
  /** The rule that a test has turned off. */
  readonly without: Rule | undefined
}

export const server = 0
export const noData: Data = { confirmed: 0, rejected: 0, missing: 0, outbox: 0, emptied: 0 }

export function initial(clients: number, without?: Rule): State {
  const node = { memory: noData, disk: noData, connection: undefined, reset: undefined }
  return { nodes: Array(1 + clients).fill(node), causes: [], forbidden: 0, undone: 0, dropped: 0, without }
}

export const accepted = ({ confirmed, rejected, missing }: Data): Changes => confirmed & ~rejected & ~missing
/** Returns the changes that a client's application sees. */
export const shown = (data: Data): Changes => accepted(data) | (data.outbox & ~data.emptied)
/** Returns the common changes that only one of the two has as rejected, or as missing. */
const disputed = (a: Data, b: Data) => a.confirmed & b.confirmed & ((a.rejected ^ b.rejected) | (a.missing ^ b.missing))
/** Returns the changes whose id or content only the first has. */
const surplus = (a: Data, b: Data) => (a.confirmed & ~b.confirmed) | (accepted(a) & b.missing)

// The invariants. Each holds across every step from `was` to `is`.

export const invariants: Record<string, (is: State, was: State) => boolean> = {
  'The server accepts no change while it is forbidden.': (is, was) =>
    within(accepted(serverOf(is).memory) & is.forbidden, accepted(serverOf(was).memory) | accepted(serverOf(is).disk)),
  'Confirmed state has the causes of its changes.': is =>
    is.nodes.every(({ memory }) => within(causesOf(is, memory.confirmed), memory.confirmed)),
  'In a session with no message in flight, a client has nothing that the server lacks or disputes.': is =>
    is.nodes.every(node => {
      const isQuiet = node.connection?.session && node.connection.messages.length === 0
      return !isQuiet || !(surplus(syncedOf(node), serverOf(is).memory) | disputed(syncedOf(node), serverOf(is).memory))
    }),
  'A client keeps showing a change that it has saved, until that is rejected or confirmed as missing.': (is, was) =>
    clientsOf(is).every(client => {
      const [{ memory, disk }, now] = [was.nodes[client]!, is.nodes[client]!.memory]
      return within(shown(memory) & shown(disk), shown(now) | now.rejected | (now.confirmed & now.missing))
    }),
  // A restored backup weakens the last two for the verdicts that it undoes, because both rest on the server's disk.
  // Clients then return what they have confirmed. But the server may refuse that, or decide again before they do.
  'A change stays in a saved outbox until the server has saved its verdict, barring a drop or a restore.': (is, was) =>
    within(onDisks(was), onDisks(is) | is.dropped | is.undone),
  'A rejection that a client knows stays in force, barring a restore.': is =>
    is.nodes.every(({ memory }) => within(memory.rejected, serverOf(is).memory.rejected | is.undone)),
}

/** The goal that must always stay in reach: nothing is pending, and all nodes have what the server has saved. */
export function isSettled(state: State): boolean {
  const { confirmed, rejected, missing } = serverOf(state).disk
  const isSame = (data: Data) => data.confirmed === confirmed && data.rejected === rejected && data.missing === missing
  return state.nodes.every(({ memory, reset }) => isSame(memory) && memory.outbox === 0 && !reset)
}

// The application, the network and the disks. An action returns the next state, or false if it is not allowed.

export type Next = State | false

export function write(state: State, client: number): Next {
  const { confirmed, outbox } = state.nodes[client]!.memory
  const causes = [...state.causes, confirmed | outbox]
  return withMemory({ ...state, causes }, client, { outbox: outbox | (1 << state.causes.length) })
}

export const forbid = (state: State, forbidden: Changes): Next => ({ ...state, forbidden })
export const connect = (state: State, client: number): Next => !state.nodes[client]!.connection && follow(state, client)

export function disconnect(state: State, client: number): State {
  const reset = has(state, 'breakEndsReset') ? undefined : state.nodes[client]!.reset
  return withNode(state, client, { connection: undefined, reset })
}

/** A slow write saves an earlier `memory`. A write can also keep `stale` changes that have left the outbox. */
export function save(state: State, at: number, stale = 0, memory = state.nodes[at]!.memory): Next {
  const disk = { ...memory, outbox: memory.outbox | stale, emptied: memory.emptied | (stale & memory.rejected) }
  return within(stale, memory.confirmed) && withNode(state, at, { disk })
}

export function crash(state: State, at: number): State {
  const next = withNode(state, at, { memory: state.nodes[at]!.disk, connection: undefined, reset: undefined })
  return at === server ? clientsOf(state).reduce(disconnect, next) : next
}

export function restore(state: State, backup: Data): Next {
  const { disk } = serverOf(state)
  const undone = state.undone | (accepted(disk) & ~accepted(backup)) | (disk.rejected & ~backup.rejected)
  return crash(withNode({ ...state, undone }, server, { disk: backup }), server)
}

// A client.

/** Sends `follow` with the confirmed state, perhaps after a repair. A reset claims nothing, and fetches all again. */
function follow(state: State, client: number, repair: 'none' | 'sent' = 'none'): State {
  const { memory, reset, connection } = state.nodes[client]!
  const follow = { claim: reset ? noData : { ...memory, outbox: 0, emptied: 0 }, repair }
  const saved = has(state, 'reportsEndWithSession') ? 0 : (connection?.saved ?? 0)
  const renewed = { follow, submitted: 0, submittedEmpty: 0, session: undefined, messages: [], saved }
  return withNode(state, client, { connection: renewed, reset: reset && { fetched: noData } })
}

export function submit(state: State, client: number, changes: Changes): Next {
  const { memory, connection, reset } = state.nodes[client]!
  if (!connection || connection.follow || !within(changes, memory.outbox)) return false
  const submitted = connection.submitted | (changes & ~memory.emptied)
  const submittedEmpty = connection.submittedEmpty | (changes & memory.emptied)
  return obeys(state, 'outboxWaitsForReset', !reset) && withConnection(state, client, { submitted, submittedEmpty })
}

export function receive(before: State, client: number): Next {
  const node = before.nodes[client]!
  const [message, ...messages] = node.connection?.messages ?? []
  if (!message) return false
  const state = withConnection(before, client, { messages })
  const own = syncedOf(node)
  switch (message.kind) {
    case 'open': {
      // The server's lists apply only to the changes that have yet to arrive.
      const adopt = (list: keyof Data) => (own[list] & own.confirmed) | (message.server[list] & ~own.confirmed)
      const next = withNode(state, client, { reset: node.reset && { ...node.reset, needs: message.server.confirmed } })
      return withSynced(next, client, { rejected: adopt('rejected'), missing: adopt('missing') })
    }
    case 'repair':
      return follow(state, client, 'sent')
    case 'reset':
      return follow(withNode(state, client, { reset: { fetched: noData } }), client)
    case 'again':
      return follow(state, client)
    case 'rejected':
    case 'confirmed':
      return withSynced(state, client, { [message.kind]: own[message.kind] | message.changes })
    case 'saved':
      return withConnection(state, client, { saved: node.connection!.saved | message.changes })
    case 'drop':
      return withMemory(state, client, { outbox: node.memory.outbox & ~message.changes })
  }
}

export function removeFromOutbox(state: State, client: number, changes: Changes): Next {
  const { memory, connection, reset } = state.nodes[client]!
  const isAllowed =
    obeys(state, 'keptUntilConfirmed', within(changes, memory.confirmed)) &&
    obeys(state, 'keptUntilSaved', within(changes, connection?.saved ?? 0)) &&
    obeys(state, 'keptWhileMissing', within(changes & memory.missing, memory.emptied)) &&
    obeys(state, 'outboxWaitsForReset', !reset)
  return isAllowed && withMemory(state, client, { outbox: memory.outbox & ~changes })
}

export function finishReset(state: State, client: number): Next {
  const { memory, reset } = state.nodes[client]!
  if (reset?.needs === undefined) return false
  const { outbox, emptied } = has(state, 'outboxSurvivesReset') ? memory : noData
  const next = withMemory(withNode(state, client, { reset: undefined }), client, { ...reset.fetched, outbox, emptied })
  return obeys(state, 'oldStateStays', within(reset.needs, reset.fetched.confirmed)) && next
}

// The server.

/** Returns the rejections that clients may know: the saved ones, and those that a repair has returned. */
export function revealed(state: State): Changes {
  const { memory, disk } = serverOf(state)
  return has(state, 'rejectionIsSavedFirst') ? memory.rejected & (disk.rejected | memory.confirmed) : memory.rejected
}

/** Returns the answer that a client's `follow` needs, or undefined while the repair before it is in flight. */
export function neededAnswer(state: State, { claim, repair }: NonNullable<Connection['follow']>): Answer | undefined {
  const { memory } = serverOf(state)
  if (repair === 'sent') return undefined
  if (!surplus(claim, memory)) return obeys(state, 'openNeedsAgreement', !disputed(claim, memory)) ? 'open' : 'reset'
  if (repair === 'none') return has(state, 'repairComesFirst') ? 'repair' : 'reset'
  return has(state, 'oneRepairIsEnough') ? 'reset' : 'repair'
}

/** The server may ask for more than is needed, for reasons that are left out here, such as a changed `read` list. */
export function answer(state: State, client: number, kind: Answer): Next {
  const follow = state.nodes[client]!.connection?.follow
  const needed = follow && neededAnswer(state, follow)
  const asksForMore = (kind === 'repair' && follow?.repair === 'none') || (kind === 'reset' && needed === 'open')
  if (!follow || (kind !== needed && !asksForMore)) return false
  if (kind !== 'open') return post(state, client, { kind }, { follow: undefined })
  const rejected = revealed(state)
  const session = { confirmed: follow.claim.confirmed, rejected }
  return post(state, client, { kind, server: { ...serverOf(state).memory, rejected } }, { follow: undefined, session })
}

/** Real servers refuse whole fields of a repair. So one forbidden or disputed change can cost more changes. */
export function receiveRepair(state: State, client: number, refused: Changes): Next {
  const follow = state.nodes[client]!.connection?.follow
  if (follow?.repair !== 'sent') return false
  const [{ claim }, { memory }] = [follow, serverOf(state)]
  const news = claim.confirmed & ~memory.confirmed
  const rejected = memory.rejected | (claim.rejected & news)
  const offered = surplus(claim, memory) & accepted(claim) & ~rejected
  const hasProblem = (offered & state.forbidden) | (claim.confirmed & (claim.rejected ^ rejected))
  const isAllowed =
    within(refused, hasProblem ? offered : 0) &&
    obeys(state, 'repairIsChecked', within(offered & state.forbidden, refused)) &&
    obeys(state, 'rejectionIsSavedFirst', within(news & memory.rejected, revealed(state)))
  const missing = (memory.missing | news) & ~rejected & ~(offered & ~refused)
  const next = withConnection(state, client, { follow: { claim, repair: 'received' } })
  return isAllowed && withServer(next, { confirmed: memory.confirmed | news, rejected, missing })
}

export function reject(state: State, changes: Changes): Next {
  const { confirmed, rejected } = serverOf(state).memory
  const isAllowed = within(changes, refusable(state)) && obeys(state, 'verdictIsFinal', within(changes, ~confirmed))
  return isAllowed && withServer(state, { rejected: rejected | changes })
}

/** Accepts submitted changes, also missing ones, and adds the placeholders of rejected ones. */
export function confirm(state: State, changes: Changes): Next {
  const { memory } = serverOf(state)
  const acceptable = inSessions(state, 'submitted') & (has(state, 'submitIsChecked') ? ~state.forbidden : ~0)
  const rejected = has(state, 'verdictIsFinal') ? memory.rejected : memory.rejected & ~(changes & acceptable)
  const confirmed = memory.confirmed | changes
  const isAllowed =
    within(changes, acceptable | (rejected & refusable(state))) &&
    obeys(state, 'rejectionIsSavedFirst', within(changes & rejected, revealed(state))) &&
    obeys(state, 'causesComeFirst', within(causesOf(state, changes), confirmed))
  return isAllowed && withServer(state, { confirmed, rejected, missing: memory.missing & ~changes })
}

export function send(state: State, client: number, update: Update): Next {
  const session = state.nodes[client]!.connection?.session
  if (!session) return false
  const [{ kind, changes }, { memory, disk }] = [update, serverOf(state)]
  switch (kind) {
    case 'rejected': {
      const rejected = session.rejected | changes
      return within(changes, revealed(state)) && post(state, client, update, { session: { ...session, rejected } })
    }
    case 'confirmed': {
      const confirmed = session.confirmed | changes
      const isAllowed =
        within(changes, memory.confirmed) &&
        obeys(state, 'causesComeFirst', within(causesOf(state, changes), confirmed)) &&
        obeys(state, 'rejectionPrecedesPlaceholder', within(changes & memory.rejected, session.rejected))
      return isAllowed && post(state, client, update, { session: { ...session, confirmed } })
    }
    case 'saved': {
      const saved = has(state, 'onlySavedIsReported') ? disk.confirmed & ~disputed(disk, memory) : memory.confirmed
      return within(changes, saved) && post(state, client, update)
    }
    case 'drop': {
      const isAllowed =
        within(changes, has(state, 'forbiddenIsDropped') ? memory.missing & refusable(state) : 0) &&
        obeys(state, 'idPrecedesDrop', within(changes, session.confirmed))
      return isAllowed && post({ ...state, dropped: state.dropped | changes }, client, update)
    }
  }
}

export const endSession = (state: State, client: number): State =>
  state.nodes[client]!.connection?.session ? post(state, client, { kind: 'again' }, { session: undefined }) : state

function withServer(state: State, data: Partial<Data>): State {
  const next = withMemory(state, server, data)
  const isSame = serverOf(next).memory.missing === serverOf(state).memory.missing
  return isSame || !has(state, 'missingEndsSessions') ? next : clientsOf(state).reduce(endSession, next)
}

// Helpers.

const has = (state: State, rule: Rule) => state.without !== rule
const obeys = (state: State, rule: Rule, isMet: boolean) => isMet || !has(state, rule)
const within = (some: Changes, all: Changes) => (some & ~all) === 0
const union = <T>(items: readonly T[], setOf: (item: T, at: number) => Changes) =>
  items.reduce((all, item, at) => all | setOf(item, at), 0)

const serverOf = (state: State) => state.nodes[server]!
const clientsOf = (state: State) => state.nodes.slice(1).map((_, at) => at + 1)
/** Returns the state into which a client merges what the server sends. */
const syncedOf = ({ memory, reset }: Node) => reset?.fetched ?? memory
const causesOf = (state: State, some: Changes) => union(state.causes, (causes, at) => (some & (1 << at) ? causes : 0))
const inSessions = (state: State, list: 'submitted' | 'submittedEmpty') =>
  union(state.nodes, ({ connection }) => (connection?.session ? connection[list] : 0))
/** A placeholder asks for its own rejection, which a restored backup may lack. */
const refusable = (state: State) =>
  (inSessions(state, 'submitted') & state.forbidden) | inSessions(state, 'submittedEmpty')
const onDisks = (state: State) =>
  union(state.nodes, ({ disk }, at) => (at === server ? accepted(disk) | disk.rejected : disk.outbox))

const withNode = (state: State, at: number, node: Partial<Node>): State => ({
  ...state,
  nodes: state.nodes.with(at, { ...state.nodes[at]!, ...node }),
})
const withConnection = (state: State, at: number, connection: Partial<Connection>) =>
  withNode(state, at, { connection: { ...state.nodes[at]!.connection!, ...connection } })
const post = (state: State, at: number, message: Message, connection?: Partial<Connection>) =>
  withConnection(state, at, { ...connection, messages: [...state.nodes[at]!.connection!.messages, message] })

/** A client empties a change in its outbox as soon as its memory has the rejection. */
function withMemory(state: State, at: number, data: Partial<Data>): State {
  const memory = { ...state.nodes[at]!.memory, ...data }
  return withNode(state, at, { memory: { ...memory, emptied: (memory.emptied | memory.rejected) & memory.outbox } })
}

function withSynced(state: State, at: number, data: Partial<Data>): State {
  const { reset } = state.nodes[at]!
  if (!reset) return withMemory(state, at, data)
  return withNode(state, at, { reset: { ...reset, fetched: { ...reset.fetched, ...data } } })
}
