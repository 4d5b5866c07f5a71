// Checks the recorded calls. The last call on each cell must be a successful read, made after the rest have ended.

import { checkRegister, type Operation, verdictText } from 'meldkit/check'
import { sharedCallOf } from '../../../src/runtime/calls/shared-ids'
import { clients } from './cluster'
import type { Call, Ending, Load } from './load'
import type { Shop } from './subjects'

const decisionOf = ({ endings }: Call): Ending => endings.find(({ kind }) => kind !== 'unknown') ?? endings[0]!
const valueIn = (call: Call, cell: string) => decisionOf(call).value?.[call.cells.indexOf(cell)]
const text = ({ shop: _, ...call }: Call) => JSON.stringify(call)

export function* problemsOf(load: Load): Generator<string> {
  const { kind, cells } = load.subject
  if (load.cluster.hasRules) yield* ruleProblems(load)
  for (const call of load.calls) {
    const decided = call.endings.filter(ending => ending.kind !== 'unknown')
    const answers = decided.map(ending => (kind === 'chain' ? String(ending.value) : ending.kind))
    if (new Set(answers).size > 1) yield `Retries disagree: ${text(call)}`
    if (call.isRead && decided.length === 0) yield `A read is unknown: ${text(call)}`
  }
  const applied = new Map<Call, number>()
  for (const cell of cells) {
    const calls = load.calls.filter(call => call.cells.includes(cell))
    if (kind === 'chain') yield* chainProblems(load, cell, calls, applied)
    if (kind === 'counter') yield* counterProblems(cell, calls)
    else yield* registerProblems(load, cell, calls)
  }
  for (const [call, count] of applied) if (count < call.cells.length) yield `Applied in part: ${text(call)}`
}

function* ruleProblems({ calls, links, subject, cluster }: Load) {
  const isChecked = ({ endings }: Call) => endings.every(({ store }) => clients.includes(store))
  const isForbidden = (value: number) => cluster.forbidden.has(value) && isChecked(links.get(value)!.call)
  for (const call of calls) {
    const { operation } = call.endings[0]!
    if (isChecked(call) && operation && sharedCallOf(operation)) yield `Hidden from the rules: ${text(call)}`
    // A rule receives the merged value. So it allows a quorum write that a concurrent one has replaced already.
    const isVisible = call.isRead || subject.kind === 'chain'
    if (isVisible && decisionOf(call).value?.some(isForbidden)) yield `Forbidden but applied: ${text(call)}`
  }
}

/** Adds the number of cells that each call has changed to `applied`. */
function* chainProblems({ links, subject }: Load, cell: string, calls: readonly Call[], applied: Map<Call, number>) {
  const written = new Map<Call, number>()
  const values = new Set([0])
  for (let value = valueIn(calls.at(-1)!, cell) ?? 0; value !== 0; value = links.get(value)!.before) {
    const { call } = links.get(value)!
    if (written.has(call)) yield `Applied twice: ${text(call)}`
    if (decisionOf(call).kind === 'failed') yield `Failed but applied: ${text(call)}`
    written.set(call, value)
    values.add(value)
    applied.set(call, (applied.get(call) ?? 0) + 1)
  }
  for (const call of calls) {
    const value = valueIn(call, cell)
    if (value === undefined) continue
    if (call.isRead ? !values.has(value) : written.get(call) !== value) yield `Succeeded but lost: ${text(call)}`
  }
  // An engine answers reads beside a running write.
  yield* orderProblems(cell, subject.isOnEngine ? calls.filter(call => !call.isRead) : calls)
}

/** Values only grow, so the calls of a store that succeed without a retry must see growing values. */
function* orderProblems(cell: string, calls: readonly Call[]) {
  const last = new Map<Shop, Call>()
  for (const call of calls.filter(({ endings }) => endings[0]?.kind === 'ok')) {
    const earlier = last.get(call.shop)
    if (earlier && valueIn(call, cell)! < valueIn(earlier, cell)! + Number(!call.isRead))
      yield `Out of order: ${text(earlier)} and ${text(call)}`
    last.set(call.shop, call)
  }
}

/** A write to a chain also counts as a read of the value that it replaced. */
function* registerProblems({ links, subject }: Load, cell: string, calls: readonly Call[]) {
  const history = calls.flatMap((call): Operation[] => {
    const { kind, tick } = decisionOf(call)
    const about = { process: `call ${call.id}`, key: cell, outcome: kind, call: call.id, return: tick }
    const read = (value = 0) => ({ ...about, name: 'read', output: links.get(value)?.call.id ?? null })
    const value = valueIn(call, cell)
    if (call.isRead) return [read(value)]
    const write = { ...about, process: `write ${call.id}`, name: 'write', input: call.id }
    return subject.kind === 'chain' && value ? [write, read(links.get(value)?.before)] : [write]
  })
  const verdict = checkRegister(history)
  if (verdict.kind !== 'ok') yield `Not linearizable: ${verdictText(verdict)}`
}

/** A count includes each acknowledged increment, and each earlier one of its store. It includes no failed one. */
function* counterProblems(cell: string, calls: readonly Call[]) {
  const writes = calls.filter(call => !call.isRead && decisionOf(call).kind !== 'failed')
  for (const call of calls) {
    const { kind, tick } = call.endings[0]!
    if (kind !== 'ok') continue
    const isEarlier = (write: Call) =>
      (decisionOf(write).kind === 'ok' && decisionOf(write).tick < call.id) ||
      (write.shop === call.shop && write.id <= call.id && write.endings[0]?.kind === 'ok')
    const min = writes.filter(isEarlier).length
    const max = writes.filter(write => write.id < tick).length
    const count = valueIn(call, cell)!
    if (count < min || count > max) yield `Miscounted: expected ${min} to ${max} in ${text(call)}`
  }
}
