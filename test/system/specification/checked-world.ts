// One real server and two real clients, beside the specification. Each step of a real node is translated into actions
// of the specification. Those must be allowed, keep the invariants, and end in the same data.

import { deepStrictEqual, ok } from 'node:assert'
import { type CausalContext, hasSeen } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { hasMissing, hasRewrite, type Ledger, missingIn } from '../../../src/protocol/base/ledger'
import { confirmedOf, shownOf } from '../../../src/protocol/kernel/outbox-context'
import type { NodeEffect, NodeEvent, NodeMessage, NodeState } from '../../protocol/support/full-node'
import { carriedBy } from '../stories/messages'
import { createWorld, Doc, type Observer, of, server, type World } from '../stories/world'
import { brokenInvariant } from './explore'
import * as spec from './spec'

/** In the order of the specification's nodes. */
export const names = [server, 'ann', 'bob']

/** Each change sets a key of its own, so the keys show which changes a node has. */
interface Change {
  readonly field: 'cells' | 'locked'
  readonly writer: ReplicaId
  readonly counter: number
}

/** A set of the specification has 31 bits. */
const changesMax = 30

type Happening = Parameters<Observer>[1]
type Send = Extract<NodeEffect, { kind: 'send' }>
const bodyOf = (message: NodeMessage) => (message.to === 'outbox' ? message.body : undefined)

export interface Backup {
  readonly records: ReadonlyMap<string, Uint8Array>
  readonly data: spec.Data
}

export class CheckedWorld {
  readonly world: World = createWorld((name, event, effects) => this.check(names.indexOf(name), event, effects))
  state = spec.initial(2)
  private readonly changes: Change[] = []
  private nextField: Change['field'] = 'cells'
  /** The memory of each node since its last write. The next write must save one of these. */
  private readonly versions = this.state.nodes.map(({ memory }) => [memory])
  /** For each real message in flight to a client: true if the specification has it too. */
  private readonly inFlight: boolean[][] = names.map(() => [])
  /** The clients whose repair has reached the server, which may let it wait. */
  private readonly repairing = new Set<number>()

  /** @param onAction is called after each action of the specification. */
  constructor(private readonly onAction: (before: spec.State, after: spec.State) => void) {}

  write(client: string, field: Change['field']): void {
    this.nextField = field
    const key = `${this.changes.length}`
    if (this.changes.length < changesMax) this.world.change(client, edit => edit[field].set(key, client))
  }

  setLocked(isLocked: boolean): void {
    this.world.rules.isLocked = isLocked
    this.act('forbid', spec.forbid(this.state, isLocked ? this.inLockedField() : 0))
  }

  inLockedField(): spec.Changes {
    return this.setOf(({ field }) => field === 'locked')
  }

  backUp(): Backup {
    return { records: new Map(this.world.hosts.get(server)!.disk), data: this.node(spec.server).disk }
  }

  restore({ records, data }: Backup): void {
    for (const client of names.slice(1)) this.world.disconnect(client)
    this.act('restore', spec.restore(this.state, data))
    this.world.start(server, new Map(records))
  }

  // ---- Reading both sides.

  private node(at: number): spec.Node {
    return this.state.nodes[at]!
  }

  private followOf(client: number) {
    return this.node(client).connection!.follow!
  }

  private real(at: number): NodeState {
    return this.world.hosts.get(names[at]!)!.state
  }

  private setOf(isIn: (change: Change) => boolean): spec.Changes {
    return this.changes.reduce((all, change, at) => (isIn(change) ? all | (1 << at) : all), 0)
  }

  private changesIn(dots: CausalContext | undefined): spec.Changes {
    return this.setOf(({ writer, counter }) => dots !== undefined && hasSeen(dots, writer, counter))
  }

  /** A real ledger lists missing dots by field. Only the field that a change has written counts here. */
  private listsOf(ledger: Ledger): Pick<spec.Data, 'rejected' | 'missing'> {
    const rejected = this.changesIn(ledger.voids)
    const missing = this.setOf(({ field, writer, counter }) => hasSeen(missingIn(ledger, field), writer, counter))
    return { rejected, missing: missing & ~rejected }
  }

  private dataOf(real: NodeState): spec.Data {
    const { ledger, follower } = real.outbox[of]
    const outbox = this.changesIn(follower?.outbox.dots)
    const emptied = this.changesIn(follower?.outbox.voids) & outbox
    return { confirmed: this.changesIn(confirmedOf(real, of).seen), ...this.listsOf(ledger), outbox, emptied }
  }

  // ---- The translation.

  private act(action: string, next: spec.Next): void {
    if (!next) throw new Error(`The action "${action}" is not allowed in ${JSON.stringify(this.state)}`)
    const broken = brokenInvariant(next, this.state)
    if (broken) throw new Error(`The action "${action}" has broken an invariant: ${broken}`)
    this.onAction(this.state, next)
    this.state = next
    for (const [at, { memory }] of next.nodes.entries())
      if (this.versions[at]!.at(-1) !== memory) this.versions[at]!.push(memory)
  }

  private check(at: number, event: Happening, effects: readonly NodeEffect[]): void {
    const sends = effects.filter((effect): effect is Send => effect.kind === 'send' && this.isConnected(at, effect.to))
    this.applyEvent(at, event)
    const now = this.dataOf(this.real(at))
    if (at === spec.server) this.applyServerStep(now, sends)
    else this.applyClientStep(at, now, sends)

    for (const effect of effects) {
      // A server warns of the changes that it has not got back, and a client of those that it drops.
      const isExpected = effect.kind === 'warning' && hasMissing(this.real(at).outbox[of].ledger)
      if (['warning', 'error', 'disconnect'].includes(effect.kind)) ok(isExpected, JSON.stringify(effect))
    }
    deepStrictEqual(now, this.node(at).memory, `${names[at]} has other data than the specification`)
    const { cells, locked } = Doc.view(shownOf(this.real(at), of).state)
    const shown = [...cells.keys(), ...locked.keys()].reduce((all, key) => all | (1 << Number(key)), 0)
    deepStrictEqual(shown, spec.shown(now), `${names[at]} shows other changes than it has`)
  }

  private isConnected(at: number, peer: string): boolean {
    return this.world.lines.has(`${names[at]} ${peer}`)
  }

  private applyEvent(at: number, event: Happening): void {
    const client = at === spec.server ? names.indexOf((event.from ?? event.peer) as string) : at
    switch (event.kind) {
      case 'start':
        this.act('crash', spec.crash(this.state, at))
        this.versions[at] = [this.node(at).memory]
        break
      case 'connected':
        if (at === client) this.act('connect', spec.connect(this.state, client))
        break
      case 'disconnected':
        this.inFlight[client] = []
        this.repairing.delete(client)
        if (at === client) this.act('disconnect', spec.disconnect(this.state, client))
        break
      case 'request': {
        const { id: writer, seen } = shownOf(this.real(at), of)
        this.changes.push({ field: this.nextField, writer, counter: seen.values[seen.ids.indexOf(writer)]!.at(-1)! })
        this.act('write', spec.write(this.state, at))
        this.setLocked(this.world.rules.isLocked)
        break
      }
      case 'message':
        if (bodyOf(event.message as NodeMessage)?.kind === 'repair') this.repairing.add(client)
        if (at === client && this.inFlight[client]!.shift()) this.act('receive', spec.receive(this.state, client))
        break
      case 'persisted':
        this.applySave(at)
    }
  }

  /** A second node opens the disk, so that the check does not rely on what the first believes. */
  private applySave(at: number): void {
    const { machine, disk } = this.world.hosts.get(names[at]!)!
    const start = { kind: 'start', members: [], epoch: 0, records: new Map(disk), damaged: [] }
    const moment = { wallMs: 1e12, monotonicMs: 0, random: 1 }
    const saved = this.dataOf(machine.step(machine.initial, { ...start, ...moment } as NodeEvent).state)
    const versions = this.versions[at]!
    const results = versions.map(memory => spec.save(this.state, at, saved.outbox & ~memory.outbox, memory))
    const found = results.findIndex(next => next && isSame(next.nodes[at]!.disk, saved))
    this.act(`save ${JSON.stringify(saved)} at ${names[at]}`, results[found] ?? false)
    versions.splice(0, found)
  }

  private applyClientStep(at: number, now: spec.Data, sends: readonly Send[]): void {
    if (this.node(at).reset && !this.real(at).outbox[of].follower?.reset)
      this.act('finish the reset', spec.finishReset(this.state, at))
    const removed = this.node(at).memory.outbox & ~now.outbox
    if (removed) this.act('remove from the outbox', spec.removeFromOutbox(this.state, at, removed))

    for (const { message } of sends) {
      const body = bodyOf(message)
      const { follow } = this.node(at).connection!
      const carried = carriedBy(message, this.real(at))
      if (body?.kind === 'follow') {
        const { seen, ledger } = body.claims[of]
        deepStrictEqual({ ...spec.noData, confirmed: this.changesIn(seen), ...this.listsOf(ledger) }, follow?.claim)
      } else if (body?.kind === 'repair') deepStrictEqual(follow?.repair, 'sent')
      else if (carried) this.act('submit', spec.submit(this.state, at, this.changesIn(carried)))
    }
  }

  private applyServerStep(now: spec.Data, sends: readonly Send[]): void {
    const repairs = [...this.repairing].filter(client => hasHandledRepair(this.real(spec.server), client, sends))
    const returned = repairs.reduce((all, client) => all | this.followOf(client).claim.confirmed, 0)
    const gained = (list: keyof spec.Data) => now[list] & ~this.node(spec.server).memory[list] & ~returned
    if (gained('rejected')) this.act('reject', spec.reject(this.state, gained('rejected')))
    if (gained('confirmed')) this.act('confirm', spec.confirm(this.state, gained('confirmed')))

    // Lost changes return in the middle of a step: just before it ends the sessions, if it does.
    const middle = Math.max(0, sends.map(({ message }) => bodyOf(message)?.kind).indexOf('again'))
    for (const send of sends.slice(0, middle)) this.applySend(send)
    for (const client of repairs) {
      const refused = spec.accepted(this.followOf(client).claim) & now.missing
      this.act('receive a repair', spec.receiveRepair(this.state, client, refused))
      this.repairing.delete(client)
    }
    const regained = this.node(spec.server).memory.missing & ~now.missing
    if (regained) this.act('accept missing changes', spec.confirm(this.state, regained))
    for (const send of sends.slice(middle)) this.applySend(send)

    for (const [client, { connection }] of this.state.nodes.entries())
      if (connection && this.isConnected(spec.server, names[client]!))
        deepStrictEqual(
          this.inFlight[client]!.filter(Boolean).length,
          connection.messages.length,
          'No `again` is sent.',
        )
  }

  private applySend({ to, message }: Send): void {
    const client = names.indexOf(to)
    const next = this.afterSending(client, message)
    this.inFlight[client]!.push(next !== undefined)
    if (next !== undefined) this.act(`send ${to} ${bodyOf(message)?.kind ?? 'changes'}`, next)
  }

  /** Returns undefined for a message that the specification leaves out. */
  private afterSending(client: number, message: NodeMessage): spec.Next | undefined {
    const send = (kind: 'rejected' | 'confirmed' | 'saved' | 'drop', dots: CausalContext) =>
      spec.send(this.state, client, { kind, changes: this.changesIn(dots) })
    const body = bodyOf(message)
    switch (body?.kind) {
      case 'answer':
        return this.afterAnswer(client, body.verdicts[of])
      case 'again':
        return spec.endSession(this.state, client)
      case 'voids':
        return send('rejected', body.dots)
      case 'saved':
        return send('saved', body.dots)
      case 'drop':
        return send('drop', body.reason.dots)
      default: {
        const carried = carriedBy(message, this.real(spec.server))
        return carried && send('confirmed', carried)
      }
    }
  }

  private afterAnswer(client: number, { action, ledger }: { action: spec.Answer; ledger: Ledger }): spec.Next {
    const { missing } = this.node(spec.server).memory
    if (action === 'open') deepStrictEqual(this.listsOf(ledger), { rejected: spec.revealed(this.state), missing })
    // Here, only other fields and rebased changes are reasons that the specification leaves out.
    const ledgers = [spec.server, client].map(at => this.real(at).outbox[of].ledger)
    if (!ledgers.some(each => hasMissing(each) || hasRewrite(each.voids)))
      deepStrictEqual(action, spec.neededAnswer(this.state, this.followOf(client)))
    return spec.answer(this.state, client, action)
  }
}

/** A repair waits while the rejection of one of its changes is unsaved. It is skipped once it has nothing new. */
function hasHandledRepair({ outbox }: NodeState, client: number, sends: readonly Send[]): boolean {
  const isAnswered = sends.some(({ to, message }) => to === names[client] && bodyOf(message)?.kind === 'answer')
  return isAnswered || outbox.contacts.get(names[client]!)?.[of].deferred === undefined
}

const isSame = (a: spec.Data, b: spec.Data) => (Object.keys(a) as (keyof spec.Data)[]).every(key => a[key] === b[key])
