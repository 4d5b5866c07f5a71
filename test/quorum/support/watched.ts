// Observes rare states that span several nodes, restarts or messages, which no protocol can report by itself.

import type { ProtocolEffect, ProtocolEvent } from 'meldkit'
import type { History } from 'meldkit/check'
import type { AnyScenario } from 'meldkit/simulate'
import { askMet, type Body, epochOf, phaseOf, type Running, type Seen, seenOf } from './watched-parts'

/** The observations of one run, across all nodes. */
interface Memory {
  /** The nodes at which each operation was begun. */
  readonly begun: Map<string, Set<string>>
  readonly requests: Map<string, unknown>
  readonly unknown: Set<string>
  readonly arrived: WeakSet<object>
  readonly epochs: Map<string, number>
  readonly last: Map<string, unknown>
  isSettled: boolean
}

type Note = (note: string) => void
type Event = ProtocolEvent<Body, unknown, unknown>
type Effect = ProtocolEffect<Body, unknown, unknown>

/** Wraps a scenario to observe each step. Use the result for one run only. */
export function watched(scenario: AnyScenario, note: Note): AnyScenario {
  const memory: Memory = {
    begun: new Map(),
    requests: new Map(),
    unknown: new Set(),
    arrived: new WeakSet(),
    epochs: new Map(),
    last: new Map(),
    isSettled: false,
  }
  return {
    ...scenario,
    protocol(self) {
      const { initial, step } = scenario.protocol(self)
      return {
        initial,
        step(state: unknown, event: Event) {
          const next = step(state, event)
          look(memory, self.id, event, state, next.state, note)
          for (const effect of next.effects as readonly Effect[]) {
            if (effect.kind === 'reply') replied(memory, self.id, effect, note)
          }
          memory.last.set(self.id, next.state)
          return next
        },
      }
    },
  }
}

function look(memory: Memory, self: string, event: Event, before: unknown, after: unknown, note: Note): void {
  if (event.kind === 'start') started(memory, self, event, after, note)
  else if (event.kind === 'request') requested(memory, self, event, before, note)
  else if (event.kind === 'timer' && event.timer.endsWith(' deadline')) {
    const ended = phasesEnded(seenOf(before).running, seenOf(after).running)
    for (const phase of ended) note(`deadline in the ${phase} phase`)
  } else if (event.kind === 'message') {
    const { message } = event
    if (memory.arrived.has(message)) note(`${message.kind} arrived twice`)
    memory.arrived.add(message)
    if (message.kind === 'ask') asked(memory, self, message, seenOf(before), note)
    else if (message.kind === 'answer') answered(memory, message, seenOf(before), after, note)
  }
  const epoch = epochOf(after)
  if (epoch > (memory.epochs.get(self) ?? 0)) memory.epochs.set(self, epoch)
}

function started(memory: Memory, self: string, event: Event & { kind: 'start' }, state: unknown, note: Note): void {
  if (event.damaged.length > 0) note('torn record at start')
  if (seenOf(state).hints > 0) note('started again with hints')
  if (!memory.last.has(self)) {
    if (event.epoch > 0) note('lost member came back as another')
    return
  }
  const { running, waiting } = seenOf(memory.last.get(self))
  if (running.length > 0) note('stopped with operations under way')
  if (waiting > 0) note('stopped with answers that waited')
}

function requested(memory: Memory, self: string, event: Event & { kind: 'request' }, state: unknown, note: Note): void {
  const { operation, isRetry = false, request } = event
  const at = memory.begun.get(operation)
  if (isRetry) {
    if (at === undefined) note('retry came before its first attempt')
    else if (!at.has(self)) note('resumed at another node')
    else if (seenOf(state).running.some(({ id }) => id === operation)) note('retry met its first run')
  } else if (at !== undefined) note('first attempt came after its retry')
  memory.begun.set(operation, (at ?? new Set()).add(self))
  memory.requests.set(operation, request)
}

function asked(
  memory: Memory,
  self: string,
  { operation, ask }: Body & { kind: 'ask' },
  before: Seen,
  note: Note,
): void {
  const request = memory.requests.get(operation ?? '')
  const kind = (request as { readonly kind?: string } | undefined)?.kind ?? request
  const isMove = kind === 'move'
  const met = askMet(ask, before, self)
  if (met === 'tie') note('tag tie broken by writer')
  if (met === 'newer')
    note(
      isMove ? 'transfer met a newer write' : kind === 'read' ? 'repair met a newer write' : 'write met a newer write',
    )
  const { epoch = 0 } = ask
  if (epoch === 2 && !isMove) note('asked in the joint epoch')
  if (epoch > Math.max(1, before.epoch) && before.running.length > 0) note('epoch entered with operations under way')
  if (epoch !== 3 || memory.isSettled) return
  memory.isSettled = true
  if (['n1', 'n2', 'n3', 'n4'].some(id => id !== self && (memory.epochs.get(id) ?? 0) < 2)) {
    note('joint epoch ended without one member')
  }
}

function answered(
  memory: Memory,
  { operation, run, answer }: Body & { kind: 'answer' },
  before: Seen,
  after: unknown,
  note: Note,
): void {
  const { kind = '', reason = '' } = (answer ?? {}) as { readonly kind?: string; readonly reason?: string }
  if (kind === 'epoch' || kind === 'later epoch' || reason.includes('epoch')) note('ask of an old epoch refused')
  const to = before.running.find(({ id, name }) => (run === undefined ? id === operation : name === run))
  if (to === undefined) {
    const request = memory.requests.get(operation ?? '') as { readonly kind?: string } | string | undefined
    const isRead = request === 'read' || (request as { readonly kind?: string } | undefined)?.kind === 'read'
    if (kind === 'stored' && isRead) note('repair acknowledged after its read')
    return
  }
  if (kind !== 'refused' || to.conflicts === undefined) return
  const conflicts = seenOf(after).running.find(({ name }) => name === to.name)?.conflicts ?? 0
  if (conflicts <= to.conflicts) return
  note(`conflict while ${phaseOf(to) === 'first' ? 'preparing' : 'accepting'}`)
  if (conflicts === 3) note('duel')
}

function replied(
  { unknown, begun }: Memory,
  self: string,
  { operation, outcome }: Effect & { kind: 'reply' },
  note: Note,
): void {
  if (outcome.kind === 'unknown') unknown.add(operation)
  if (outcome.kind !== 'ok') return
  if (unknown.has(operation)) note('unknown, then done')
  const [first = self] = begun.get(operation) ?? []
  if (first !== self) note('done at another node')
}

/** Returns the last phases of the operations that have just ended. */
function phasesEnded(before: readonly Running[], after: readonly Running[]): readonly string[] {
  if (before.length === after.length) return []
  return before.filter(({ name }) => !after.some(each => each.name === name)).map(phaseOf)
}

/** Returns true if a read returned the value of an `unknown` write. */
export function wasUnknownWriteRead(history: History): boolean {
  return history.some(({ name, input, outcome }) => {
    if (name !== 'write' || outcome !== 'unknown') return false
    return history.some(read => read.name === 'read' && read.outcome === 'ok' && read.output === input)
  })
}
