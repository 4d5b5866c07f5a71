// The calls of one client on a fake node, whose server and second tab the test plays.

import { expect } from 'vitest'
import { emptyContext, joinContexts, rangeContext } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { operationId, operationIdParts } from '../../../src/core/base/outcome'
import { type Call, entryOf, noCalls } from '../../../src/guarantees/actions/calls'
import { type CallsRequest, callsPart } from '../../../src/guarantees/actions/calls-part'
import {
  type ActionsMessage,
  type CallRequest,
  type CallsMessage,
  type Dots,
  type Notice,
  type NoticeOf,
  type Result,
  unknownResult,
} from '../../../src/guarantees/actions/messages'
import { emptyLedger } from '../../../src/protocol/base/ledger'
import { startAfter, stepContext, takeSent } from '../steps'

export const id = (number: number) => operationId('ann.0', number)
export const askOf = (number: number, more?: Partial<CallRequest>): CallRequest => ({
  operation: id(number),
  mode: 'run',
  action: 'buy',
  args: 1,
  user: undefined,
  isQueued: false,
  ...more,
})
export const queued = (number: number) => askOf(number, { isQueued: true })
export const look = (number: number) => askOf(number, { mode: 'look' })
export const withdrawal = (number: number) => askOf(number, { mode: 'withdraw', args: undefined })
export const done: Result = { kind: 'ok', value: 1 }
export const lost = unknownResult('lost')
export const noDots: Dots = { eventual: emptyContext(), causal: emptyContext() }
export const dotsOf = (writer: string): Dots => ({ ...noDots, eventual: rangeContext(writer as ReplicaId, 1, 1) })
export const edits = dotsOf('server#1')

export function lineOf(message: ActionsMessage | CallsMessage): string {
  const about = (what: string, { operation }: Pick<CallRequest, 'operation'>) =>
    `${what} ${operationIdParts(operation).number}`
  if (message.to === 'actions') return message.ask ? about(message.ask.mode, message.ask) : 'ack'
  const { notice, handed, answers } = message
  if (notice === undefined) return handed ? about('handed', handed) : about('answer', answers[0]!)
  return about(notice.kind, notice.kind === 'place' ? notice.ask : notice.kind === 'result' ? notice.answer : notice)
}

/** The store `a`, connected to `server` and `tab`. Level 5 stands for peers of release b8cbf21. */
export function client({ level = 6, isVolatile = false, roundTripMs = 0 } = {}) {
  const contact = (role: string, isTab: boolean) => ({
    hello: { role },
    source: { isOpen: true },
    event: { level, isTab, roundTripMs },
    eventual: { received: emptyContext() },
    causal: {},
  })
  const [server, tab] = [contact('authority', false), contact('follower', true)]
  const contacts = new Map(Object.entries({ server, tab }))
  const classOutbox = () => ({
    ledger: emptyLedger,
    disk: {} as { saved?: Dots['causal']; writing?: { seen: Dots['causal'] } },
    follower: {
      shown: { id: 'a#1', seen: emptyContext() },
      outbox: { dots: emptyContext() },
      hasPending: true,
      provisional: emptyContext(),
      unverified: emptyContext(),
    },
  })
  const classState = () => ({
    sync: { replica: { seen: emptyContext() }, peers: new Map<string, object>() },
    disk: { saved: emptyContext() },
  })
  const [eventual, pending, busy] = [classState(), classOutbox(), new Set<string>()]
  // A fence for all changes keeps the outbox itself out of these tests.
  const fence = { isForAll: true }
  const outbox = { role: 'follower', upstream: 'server', contacts, eventual: pending, causal: classOutbox(), fence }
  const moment = { wallMs: 0, monotonicMs: 5000 }
  const traffic = { isBusy: (_: string, lane: string) => busy.has(lane) }
  const state = { outbox, eventual, causal: classState(), partial: { lacks: [] }, moment, traffic }
  const context = stepContext({ calls: noCalls() }, state)
  const part = callsPart({ isVolatile } as never)
  const log = stepContext({})
  const messages: ((ActionsMessage | CallsMessage) & { peer: string })[] = []
  const timers = new Set<string>()
  function advance() {
    part.followUp!(context)
    for (const effect of context.effects) {
      log.effects.push(effect)
      if (effect.kind === 'timer') timers.add(effect.timer.slice('calls '.length))
    }
    messages.push(...takeSent<ActionsMessage | CallsMessage>(context))
  }
  function request(request: CallsRequest) {
    part.request!(context, { request } as never)
    advance()
  }
  function receive(from: string, message: Partial<CallsMessage>) {
    part.message!(context, from, { to: 'calls', answers: [], dots: undefined, handed: undefined, ...message })
    advance()
  }
  const call = (ask: CallRequest, more?: Partial<Call>) =>
    request({ kind: 'call', call: { ask, timeMs: 0, isShared: false, isSent: false, result: undefined, ...more } })
  const notify = (notice: Notice, from = 'tab') => receive(from, { notice })
  const take = (peer: string) => messages.splice(0).filter(each => each.peer === peer)
  return {
    ...{ context, part, server, tab, contacts, outbox, eventual, pending, busy, moment, timers },
    ...{ advance, request, receive, call, notify, take },
    /** Returns the messages to a peer, and forgets all messages. */
    sent: (peer = 'server') => take(peer).map(lineOf),
    resultOf: (number: number) => entryOf(context.calls, id(number))?.result,
    records: () => startAfter(log).records,
    callWithin: (ms: number, number: number, more?: Partial<Call>) =>
      call(askOf(number), { timing: { sinceMs: moment.monotonicMs, deadlineAtMs: moment.monotonicMs + ms }, ...more }),
    withdraw: (number: number) => request({ kind: 'withdraw', operation: id(number), reason: 'late' }),
    answer: (number: number, result = done, dots?: Dots) =>
      receive('server', { answers: [{ operation: id(number), ...result }], dots }),
    place: (ask: CallRequest, more?: Partial<NoticeOf<'place'>>, from?: string) =>
      notify({ kind: 'place', ask, timeMs: 0, isOrdered: true, heldBy: undefined, after: noDots, ...more }, from),
    relay: (number: number, result = done, dots?: Dots) =>
      notify({ kind: 'result', answer: { operation: id(number), ...result }, dots }),
    show(dots: Dots) {
      pending.follower.shown.seen = joinContexts(pending.follower.shown.seen, dots.eventual)
      advance()
    },
    edit() {
      pending.follower.outbox.dots = pending.follower.shown.seen = dotsOf('a#1').eventual
    },
    /** Fires a timer, and returns true if it is set again. */
    fire(name: 'resend' | 'early' | 'absent' | 'tabResults') {
      expect(timers.delete(name)).toBe(true)
      part.timer!(context, ['calls', name])
      advance()
      return timers.has(name)
    },
    disconnect(peer: string) {
      contacts.delete(peer)
      part.disconnected!(context, peer, false)
      advance()
    },
    connect(peer: string) {
      contacts.set(peer, peer === 'server' ? server : tab)
      part.connected!(context, { peer } as never)
      advance()
    },
  }
}
