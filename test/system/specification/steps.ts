// The steps that the search tries in a state of the specification, each with its description in plain words.

import * as spec from './spec'

export interface Bounds {
  /** Ann and Bob. */
  readonly clients: 1 | 2
  /** Ann writes the change A, and then B. Only A can be forbidden, and that can change at any time. */
  readonly changes: 1 | 2
  /** Crashes, restored backups, broken connections, and handshakes for reasons that the specification leaves out. */
  readonly faults: number
  /** The server sends a client no update while this many messages are in flight to it. */
  readonly messages: number
}

/** Tries a step. The description is a function, because most steps are not allowed or lead to a known state. */
export type Take = (next: spec.Next, describe: () => string) => void

export const nodeNames = ['the server', 'Ann', 'Bob']
/** The names of the sets of changes. */
export const changeNames = ['nothing', 'A', 'B', 'A and B']

const singles = [[], [1], [2], [1, 2]]
const eachOf = (changes: spec.Changes) => singles[changes & 3]!
const quoted = (message: spec.Message) =>
  'changes' in message ? `"${message.kind} ${changeNames[message.changes]}"` : `"${message.kind}"`

export function applicationSteps(state: spec.State, bounds: Bounds, take: Take): void {
  const written = state.causes.length
  if (written < bounds.changes) take(spec.write(state, 1), () => `Ann writes ${changeNames[1 << written]}`)
  const forbidden = state.forbidden ^ 1
  if (written > 0) take(spec.forbid(state, forbidden), () => `A becomes ${forbidden ? 'forbidden' : 'allowed'}`)
}

/** The steps by which the nodes must be able to settle. */
export function protocolSteps(state: spec.State, bounds: Bounds, take: Take): void {
  for (let client = 1; client <= bounds.clients; client++) {
    saves(state, client, take)
    clientSteps(state, client, take)
  }
  verdicts(state, take)
  saves(state, spec.server, take)
  for (let client = 1; client <= bounds.clients; client++) {
    handshake(state, client, take)
    updates(state, client, bounds, take)
  }
}

function saves(state: spec.State, at: number, take: Take): void {
  const { memory, disk } = state.nodes[at]!
  const stale = disk.outbox & ~memory.outbox
  if (memory !== disk) take(spec.save(state, at), () => `${nodeNames[at]} saves`)
  if (stale) take(spec.save(state, at, stale), () => `${nodeNames[at]} saves, but keeps ${changeNames[stale]}`)
}

function clientSteps(state: spec.State, client: number, take: Take): void {
  const { memory, connection } = state.nodes[client]!
  const name = nodeNames[client]
  take(spec.connect(state, client), () => `${name} connects, and sends "follow"`)
  take(spec.receive(state, client), () => `${name} receives ${quoted(connection!.messages[0]!)}`)
  take(spec.finishReset(state, client), () => `${name} finishes the reset`)
  for (const change of eachOf(memory.outbox))
    take(spec.removeFromOutbox(state, client, change), () => `${name} removes ${changeNames[change]} from the outbox`)
  // The server decides about each change alone, and only in a session. So other submits would add nothing.
  if (connection?.session)
    take(spec.submit(state, client, memory.outbox), () => `${name} submits ${changeNames[memory.outbox]}`)
}

function verdicts(state: spec.State, take: Take): void {
  const { confirmed, missing } = state.nodes[spec.server]!.memory
  for (const change of eachOf(~0)) take(spec.reject(state, change), () => `the server rejects ${changeNames[change]}`)
  for (const change of eachOf(~confirmed | missing)) {
    const next = spec.confirm(state, change)
    const isRejected = next && change & next.nodes[spec.server]!.memory.rejected
    take(next, () => `the server ${isRejected ? 'adds the placeholder of' : 'accepts'} ${changeNames[change]}`)
  }
}

function handshake(state: spec.State, client: number, take: Take): void {
  const follow = state.nodes[client]!.connection?.follow
  if (!follow) return
  const name = nodeNames[client]
  const kind = spec.neededAnswer(state, follow)
  if (kind) take(spec.answer(state, client, kind), () => `the server sends ${name} "${kind}"`)
  else
    for (const [refused, changes] of changeNames.entries())
      take(
        spec.receiveRepair(state, client, refused),
        () => `the server takes ${name}'s repair${refused ? `, but refuses ${changes}` : ''}`,
      )
}

/** Leaves out the updates that would change nothing. */
function updates(state: spec.State, client: number, bounds: Bounds, take: Take): void {
  const { memory, connection } = state.nodes[client]!
  if (!connection?.session || connection.messages.length >= bounds.messages) return
  const { session, saved } = connection
  const news = { rejected: ~session.rejected, confirmed: ~session.confirmed, saved: memory.outbox & ~saved }
  for (const kind of ['rejected', 'confirmed', 'saved', 'drop'] as const)
    for (const changes of eachOf(kind === 'drop' ? memory.outbox : news[kind])) {
      const update = { kind, changes }
      take(spec.send(state, client, update), () => `the server sends ${nodeNames[client]} ${quoted(update)}`)
    }
}

export function faultSteps(state: spec.State, take: Take): void {
  for (const [at, { connection }] of state.nodes.entries()) {
    const name = nodeNames[at]
    take(spec.crash(state, at), () => `${name} crashes, and starts again`)
    if (!connection) continue
    take(spec.disconnect(state, at), () => `${name} loses the connection`)
    take(spec.endSession(state, at), () => `for another reason, the server sends ${name} "again"`)
    for (const kind of ['repair', 'reset'] as const)
      take(spec.answer(state, at, kind), () => `for another reason, the server sends ${name} "${kind}"`)
  }
  // The backup is from before A, or from before B.
  const { confirmed, rejected, missing } = state.nodes[spec.server]!.disk
  for (const kept of [0, 1]) {
    const backup = { ...spec.noData, confirmed: confirmed & kept, rejected: rejected & kept, missing: missing & kept }
    if ((confirmed | rejected) & ~kept)
      take(spec.restore(state, backup), () => `the server starts from a backup that has ${changeNames[kept]}`)
  }
}
