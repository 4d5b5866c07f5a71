/** Notices when a violation may only mean that a register or a counter did not start at its default value. */

import { unique } from '../check/collections'
import { byCall, endOf, type History, isOk, isRead, type Operation } from '../check/history'
import type { Verdict, Violation } from '../check/verdict'
import type { ModelName } from './checkers'
import { isUsersFault } from './shell'

type Check = (history: History, initial: unknown) => Promise<Verdict>

/** Returns advice to pass `--initial`, if another initial value explains the operations of the violation. */
export async function initialHint(
  history: History,
  { operations }: Violation,
  model: ModelName | undefined,
  check: Check,
): Promise<string | undefined> {
  // Some checkers refuse an initial value that is also written.
  const kindOf = (part: History, initial: unknown): Promise<Verdict['kind'] | 'refused'> =>
    check(part, initial).then(
      ({ kind }) => kind,
      error => (isUsersFault(error) ? 'refused' : Promise.reject(error)),
    )
  const ofKey = byCall(history.filter(({ key }) => key === operations[0]?.key))
  const first = ofKey.find(operation => observedBy(operation) !== undefined)
  const before = ofKey.filter(each => first && isOk(each) && !isRead(each) && endOf(each) < first.call)
  const assumed = model === 'counter' ? 0 : null
  const seen = first && observedBy(first)
  const earliest = model === 'counter' ? before.reduce((sum, { input }) => sum - Number(input), Number(seen)) : seen
  const candidates = unique([earliest, ...operations.map(observedBy), 0]).filter(each => (each ?? assumed) !== assumed)
  for (const initial of candidates.slice(0, 4)) {
    if ((await kindOf(operations, initial)) === 'violation') continue
    const kind = await kindOf(history, initial)
    // A value that was seen before any update is likely the initial one, even if the history has other faults.
    if (kind !== 'ok' && (initial !== earliest || before.length > 0)) continue
    const advice = `This assumes the initial value ${assumed}. If yours differs, pass ${optionText(initial)}`
    return kind === 'ok' ? `${advice}: the history then passes.` : `${advice}.`
  }
  return undefined
}

/** Returns the value that a read or a successful `cas` has found. */
function observedBy(operation: Operation): unknown {
  const { name, input, output } = operation
  if (!isOk(operation)) return undefined
  if (isRead(operation)) return output
  return name === 'cas' && output !== false && Array.isArray(input) ? input[0] : undefined
}

/** Returns the option as a shell needs it. A separate negative number would count as another option. */
function optionText(initial: unknown): string {
  const json = JSON.stringify(initial)
  if (json.startsWith('-')) return `--initial=${json}`
  return `--initial ${/^[\w.]+$/.test(json) ? json : `'${json.replaceAll("'", `'\\''`)}'`}`
}
