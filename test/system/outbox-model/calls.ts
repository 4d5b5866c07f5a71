// Makes the calls of a schedule, and records each result that reaches a user.

import type { Outcome } from 'meldkit'
import { callsOf, type Rejection } from 'meldkit/store'
import { type ModelActions, withActionFields } from './actions'
import type { CallStep } from './app-schedule'
import type { Running } from './cluster'
import { type Call, callText, type History, type Instance } from './history'

export class Caller {
  constructor(
    private readonly history: History,
    private readonly now: () => number,
  ) {}

  call(running: Running, { isQueued, plan, afterMs }: CallStep): void {
    const { history } = this
    const { store, instance } = running
    const calls = callsOf<ModelActions>(store)
    const number = history.calls.length + 1
    const outcome = calls.work({ call: number, plan, afterMs }, { otherwise: isQueued ? 'queue' : 'fail' })
    const operation = calls.pending.find(each => each.action === 'work' && each.args.call === number)?.operation
    const changesBefore = history.changes.length
    const call: Call = { number, instance, atMs: this.now(), isQueued, plan, operation, changesBefore, results: [] }
    history.calls.push(call)
    history.log(callText(call))
    history.count(isQueued ? 'queued call' : 'plain call')
    history.count(`call with storage ${store.status().storage.kind}`)
    this.watch(running, call, outcome)
  }

  /** Does what an application does after a reload: it waits for the calls that its store lists. */
  listen(running: Running): void {
    const calls = callsOf<ModelActions>(running.store)
    withActionFields(running.store).subscribeStatus(({ server }) => {
      if (server.callsPaused) this.history.pauses.push({ user: running.instance.user, atMs: this.now() })
    })
    for (const { operation } of calls.pending) {
      const call = this.history.calls.find(each => each.operation === operation)!
      this.watch(running, call, calls.outcome(operation))
    }
  }

  private watch({ store, instance }: Running, call: Call, promise: Promise<Outcome<number>>): void {
    const { history } = this
    promise.then(
      outcome => {
        const { kind } = outcome
        call.results.push({ outcome, to: instance, atMs: this.now() })
        history.log(
          `  ${instance.by} is notified: call ${call.number} ${kind === 'ok' ? kind : `${kind}, ${outcome.reason}`}`,
        )
        history.count(`call ${kind}${instance === call.instance ? '' : ' in a later store'}`)
        if (kind !== 'ok' || withActionFields(store).runs.value.has(outcome.value)) return
        if (!isForgotten(history, history.runs[outcome.value - 1]!.atMs))
          history.find('early result', `${callText(call)} is ok in ${instance.by}, which lacks its edits`)
      },
      error => history.find('error', `${callText(call)} rejects with ${error}`),
    )
  }
}

/** Records a queued call that `onRejected` has reported. */
export function recordReport(history: History, to: Instance, rejection: Rejection, atMs: number): void {
  const { operation, outcome: kind } = rejection.call!
  const call = history.calls.find(each => each.operation === operation)!
  call.results.push({ outcome: { kind, operation, reason: rejection.reason }, to, atMs })
  history.log(`  ${to.by}: onRejected call ${call.number} ${kind}`)
  history.count('onRejected for a call')
}

/** The limit "A restored backup forgets the calls made since". A backup may also lack a write that was in flight. */
export const isForgotten = ({ losses }: History, sinceMs: number): boolean =>
  losses.some(({ isCrash, atMs }) => !isCrash && sinceMs <= atMs)
