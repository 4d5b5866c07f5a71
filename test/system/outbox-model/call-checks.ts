// Checks that a user's changes and calls have one order, that each call and follow-up counts once, and that each result
// reaches the user.

import { isForgotten } from './calls'
import type { Facts } from './facts'
import { type ActionRun, type Call, callText, changeText, type History } from './history'
import type { Counts } from './tokens'

/** The server's final values. */
export interface Ledgers {
  readonly here: Counts
  readonly there: Counts
  readonly runs: ReadonlySet<number>
}

export function checkCalls(history: History, facts: Facts, end: ReadonlyMap<string, Counts>, ledgers: Ledgers): void {
  const saved = history.runs.filter(({ number }) => ledgers.here.has(`run ${number}`))
  for (const call of history.calls) {
    const runs = saved.filter(run => run.call === call)
    checkResults(history, call, runs)
  }
  for (const run of history.runs) checkEffects(history, run, ledgers)
  for (const run of saved) {
    // Until `acceptLoss`, calls wait and changes pass them.
    if (history.losses.some(({ isCrash, atMs }) => !isCrash && atMs <= run.atMs && !isOver(history, atMs, run.call)))
      continue
    checkOrder(history, facts, end, run)
    const { instance, number } = run.call
    const passed = saved.find(
      ({ call, ...other }) => call.instance === instance && call.number < number && other.number > run.number,
    )
    if (passed && !isForgotten(history, passed.call.atMs))
      history.find('out of order', `${callText(run.call)} ran before ${callText(passed.call)}`)
  }
}

/** Returns true if a loss was accepted before a call was made. */
const isOver = ({ acceptedLosses }: History, lostMs: number, { atMs }: Call): boolean =>
  acceptedLosses.some(acceptedMs => lostMs <= acceptedMs && acceptedMs < atMs)

/** A pause outlasts `acceptLoss` until the client has a result, and returns if a crash loses that decision. */
const wasPaused = ({ pauses, losses }: History, { call, atMs }: ActionRun): boolean =>
  losses.some(loss => !loss.isCrash && loss.atMs <= atMs) &&
  pauses.some(pause => pause.user === call.instance.user && call.atMs <= pause.atMs && pause.atMs <= atMs)

function checkResults(history: History, call: Call, runs: readonly ActionRun[]): void {
  const text = callText(call)
  const mayBeForgotten = isForgotten(history, call.atMs)
  const hasThrown = call.plan === 'throw' && history.runs.some(run => run.call === call)
  if (runs.length > 1) history.find('doubled', `${text} ran ${runs.length} times`)
  if (runs.length > 0 && call.plan === 'throw') history.find('ghost', `${text} threw, but has its edits`)
  for (const { outcome } of call.results) {
    if (outcome.kind === 'ok' && outcome.value !== runs[0]?.number && !mayBeForgotten)
      history.find('false receipt', `${text} is ok, but the server lacks run ${outcome.value}`)
    if (outcome.kind !== 'failed') continue
    if (runs.length > 0) history.find('false receipt', `${text} failed, but ran`)
    if (call.isQueued && !hasThrown) history.find('collateral', `${text} is allowed, but failed`)
  }
  if (!call.instance.survives) return
  if (call.results.length === 0 && !call.instance.isKilled) history.find('stalled', `${text} never resolves`)
  if (!call.isQueued) return
  const hasRun = hasThrown || runs.length > 0
  if (!hasRun && !mayBeForgotten) history.find('lost', `${text} never ran`)
  else if (call.plan === 'throw' && !call.results.some(({ outcome }) => outcome.kind === 'failed'))
    history.find('untold', `the failure of ${text} never reaches its user`)
}

/** A saved run has all its effects once, and any other run has none. */
function checkEffects(history: History, { number, call, atMs }: ActionRun, { here, there, runs }: Ledgers): void {
  const isSaved = here.has(`run ${number}`)
  if (!isSaved && isForgotten(history, atMs)) return
  const effects = [
    ['eventual edit', Number(runs.has(number)), true],
    ['follow-up', here.get(`follow-up ${number}`), call.plan === 'here'],
    ['follow-up in another room', there.get(`follow-up ${number}`), call.plan === 'there'],
    ['orElse', here.get(`orElse ${number}`), call.plan === 'refused'],
  ] as const
  for (const [what, count = 0, isPlanned] of effects) {
    const wanted = Number(isSaved && isPlanned)
    if (count > 0) history.count(`${what} of an action`)
    if (count !== wanted)
      history.find(count < wanted ? 'lost' : 'doubled', `the ${what} of run ${number} counts ${count} times`)
  }
}

/** An action sees the earlier changes of its caller's store. A queued one sees none of the later ones. */
function checkOrder(history: History, facts: Facts, end: ReadonlyMap<string, Counts>, run: ActionRun): void {
  const { call, seen } = run
  for (const change of history.changes.filter(({ instance }) => instance === call.instance)) {
    const isEarlier = change.number <= call.changesBefore
    if (!isEarlier && (!call.isQueued || wasPaused(history, run))) continue
    // The limit "A field that nobody may restore stays missing". Like a rejection, it blocks no call.
    if (isEarlier && change.isReportedLost && !facts.isAlwaysPermitted(change, call.instance.user, run.atMs)) continue
    for (const { field, token } of facts.lastingTokensOf(change, end)) {
      history.count(isEarlier ? 'change before a call' : 'change after a queued call')
      if (isEarlier === Boolean(seen.get(field)?.get(token))) continue
      history.find('out of order', `${callText(call)} ran ${isEarlier ? 'before' : 'after'} ${changeText(change)}`)
    }
  }
}
