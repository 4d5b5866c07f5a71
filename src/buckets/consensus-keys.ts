/**
 * Strong keys on several servers. A `quorumKv` holds each key's record, and a change is one of its updates.
 *
 * The record's tags make a change resumable from any process. So the `quorumKv` remembers only a few clients for each
 * key, which keeps keys small although every request may bring a new client.
 */

import { escapeControls } from '../core/base/log-text'
import { memoByIdentity } from '../core/base/memo'
import { failed, mapOutcome, ok } from '../core/base/outcome'
import type { BucketBackend } from '../quorum/kv/backend'
import { kvClient } from '../quorum/kv/client'
import { keysMax, messageOf, type StepLimits } from '../quorum/kv/steps'
import type { RunOutcome } from '../quorum/protocols/run-operation'
import { type Finished, startCall } from './call'
import type { BucketPlan } from './core/bucket'
import { type Applied, commit } from './core/commit'
import { findTag, isUnapplied, tagOf } from './core/operation'
import { decodeRecord, encodeRecord, noVersion, storedValue } from './core/record'
import { keyRequests } from './key-requests'
import { type Change, forgottenReason, type Keys, type RepairRun, succeeded, tooFew, unfinished } from './keys'
import type { Servers } from './servers'

export type Consensus = ReturnType<typeof kvClient<string>>

/** All keys of the `quorumKv` start with this, so it is separate from one of the application's. */
export const consensusPrefix = '~s/'
const rowsMax = 8

function withPrefix(backend: BucketBackend): BucketBackend {
  const at = (key: string): string => consensusPrefix + key
  return {
    get: key => backend.get(at(key)),
    compareAndSet: (key, expected, next) => backend.compareAndSet(at(key), expected, next),
    inspect: (key, other) => backend.inspect(at(key), other === undefined ? undefined : at(other)),
    replace: (key, expected, next, generation) => backend.replace(at(key), expected, next, generation),
    async scanKeys(prefix, cursor) {
      const page = await backend.scanKeys(at(prefix), cursor)
      const keys = page.keys.filter(key => key.startsWith(consensusPrefix))
      return { keys: keys.map(key => key.slice(consensusPrefix.length)), cursor: page.cursor }
    },
  }
}

export function consensusOf(backends: Readonly<Record<string, BucketBackend>>, servers: Servers): Consensus {
  const prefixed = Object.fromEntries(Object.entries(backends).map(([name, backend]) => [name, withPrefix(backend)]))
  return kvClient<string>(prefixed, servers.observer ? { observer: servers.observer } : {}, servers, rowsMax)
}

const finished = <Value>(outcome: RunOutcome<Value>): Finished<Value> => ({ ...outcome, done: Promise.resolve() })
const kvOptions = ({ deadlineMs, signal }: StepLimits) => ({ deadline: deadlineMs, ...(signal && { signal }) })

export function consensusKeys(servers: Servers, plan: BucketPlan, kv: () => Consensus): Keys {
  const { monotonicMs } = servers
  const start = `${plan.name}/`
  /** True once a majority of the manifests has been seen to cover the bucket. */
  let isChecked = false

  /** Resolves to a `failed` outcome if the manifests contradict the bucket. A change adds the bucket to them. */
  async function check(work: 'read' | 'write', limits: StepLimits): Promise<Finished<never> | undefined> {
    const call = startCall(servers, limits)
    const refusal = await call.enter(work, plan.reads, start)
    const requests = keyRequests(call, plan, '')
    let isUsable = isChecked
    for (let tries = 0; refusal === undefined && !isUsable && tries < 16; tries++) {
      const answers = await requests.gather(plan.reads)
      if (answers.length === 0) break
      const covered = await Promise.all(answers.map(it => (work === 'read' ? !it.update : requests.enroll(it))))
      isChecked ||= covered.filter(Boolean).length >= plan.reads
      isUsable = isChecked || work === 'read'
    }
    if (!isUsable) return call.finish(refusal ?? failed(call.reason(tooFew(plan.reads, plan))))
    call.finish(ok(undefined))
    return undefined
  }

  /** Checks the manifests if needed. `run` receives a function that returns the limits for the time that is left. */
  async function checked<Value>(
    work: 'read' | 'write',
    limits: StepLimits,
    run: (left: () => StepLimits) => Promise<RunOutcome<Value>>,
  ): Promise<Finished<Value>> {
    const deadlineAtMs = monotonicMs() + limits.deadlineMs
    const left = (): StepLimits => ({ ...limits, deadlineMs: Math.max(1, Math.floor(deadlineAtMs - monotonicMs())) })
    return (isChecked ? undefined : await check(work, limits)) ?? finished(await run(left))
  }

  const read: Keys['read'] = (key, _, limits) =>
    checked('read', limits, async left => {
      const outcome = await kv().get(start + key, kvOptions(left()))
      try {
        return mapOutcome(outcome, text => storedValue(plan, decodeRecord(plan, text))?.[0])
      } catch (error) {
        return failed(escapeControls(messageOf(error)))
      }
    })

  async function change(change: Change, left: () => StepLimits): Promise<RunOutcome<unknown>> {
    const { id, runs, recipe } = change
    let sent = change.resumed
    for (;;) {
      /** The result of each run in this update, by the text that it returned. Any of them may be the agreed one. */
      const results = new Map<string | undefined, Applied>()
      /** The lowest position that a run in this update expected. */
      let count = Infinity
      function update(text: string | undefined): string | undefined {
        const record = decodeRecord(plan, text)
        const found = sent && findTag(record, id)
        if (found) {
          results.set(text, runs.get(found) ?? { value: storedValue(plan, record)?.[0] })
          return text
        }
        if (sent && !isUnapplied(plan, record, '', sent)) throw new Error(forgottenReason)
        const tag = tagOf(id, change.nextUnique())
        const facts = {
          generation: '',
          newWriter: '',
          clocks: [Math.floor(servers.now())],
          tag,
          sentCount: sent?.count,
        }
        const { next, applied } = commit(plan, record, noVersion, recipe, facts)
        const nextText = next === undefined ? text : encodeRecord(next)
        results.set(nextText, applied)
        if (next !== undefined) runs.set(tag, applied)
        if (next !== undefined) count = Math.min(count, record.count)
        return nextText
      }
      const outcome = await kv().update(start + change.key, update, kvOptions(left()))
      const errors = outcome.errors && { errors: outcome.errors }
      if (outcome.kind === 'ok')
        return { ...succeeded(results.get(outcome.value) as Applied, outcome.by ?? []), ...errors }
      if (outcome.kind === 'unknown' && count < Infinity)
        sent ??= { id, home: plan.servers[0] as string, generation: '', count }
      // With time left, the `quorumKv` has merely forgotten this client. The tags reach further back.
      const { deadlineMs, signal } = left()
      if (outcome.kind === 'failed' || deadlineMs <= 1 || signal?.aborted)
        return { ...unfinished(plan, change, sent, outcome.reason), ...errors }
    }
  }

  /** Reads the clocks of all servers, and restores the bucket in the manifests of those that were emptied. */
  async function visitAll(run: RepairRun): Promise<{ clocks: readonly number[]; failure?: RunOutcome<never> }> {
    const call = startCall(servers, run)
    const requests = keyRequests(call, plan, '')
    const answers = await requests.survey([...run.awake], run.deadlineMs / 2)
    await Promise.all(answers.map(requests.enroll))
    call.end()
    const failure = call.failure(tooFew(servers.all.length, plan))
    return { clocks: answers.map(({ nowMs }) => nowMs), ...(answers.length < servers.all.length && { failure }) }
  }
  const firstVisit = memoByIdentity(visitAll)

  return {
    read,
    async change(given, limits) {
      const outcome = await checked('write', limits, left => change(given, left))
      return outcome.kind === 'failed'
        ? { ...outcome, ...unfinished(plan, given, given.resumed, outcome.reason) }
        : outcome
    },
    async list({ prefix = '', ...range }, needed, limits) {
      const page = await checked('read', limits, () =>
        kv().list({ ...range, prefix: start + prefix, ...kvOptions(limits) }),
      )
      if (page.kind !== 'ok') return page
      // A deleted key keeps a record with its tags until a repair removes it.
      const found = page.value.keys.map(key => key.slice(start.length))
      const keys: string[] = []
      for (let at = 0; at < found.length; at += keysMax) {
        const reads = await Promise.all(found.slice(at, at + keysMax).map(key => read(key, needed, limits)))
        for (const [offset, outcome] of reads.entries()) {
          if (outcome.kind !== 'ok') return outcome
          if (outcome.value !== undefined) keys.push(found[at + offset] as string)
        }
      }
      return ok({ keys, cursor: page.value.cursor })
    },
    async repair(key, run) {
      const found = await checked('read', run, left => kv().get(start + key, kvOptions(left())))
      if (found.kind !== 'ok') return { counted: [], failure: found }
      if (found.value === undefined) return { counted: [] }
      const record = decodeRecord(plan, found.value)
      const { clocks, failure } = await (record.state === undefined ? visitAll(run) : firstVisit(run))
      if (failure !== undefined) return { counted: [], failure }
      if (record.state !== undefined) return { counted: [] }
      // The grace starts by the latest clock and ends by the earliest, so it has passed on each of them.
      const isSettled = record.settledMs > 0 && record.settledMs <= Math.max(...clocks)
      if (isSettled && Math.min(...clocks) - record.settledMs < run.graceMs) return { counted: ['waiting'] }
      const next = isSettled ? undefined : encodeRecord({ ...record, settledMs: Math.max(1, ...clocks) })
      const outcome = await kv().update(start + key, text => (text === found.value ? next : text), kvOptions(run))
      // From its removal here, `purge` counts the key.
      return outcome.kind === 'ok'
        ? { counted: isSettled ? [] : ['waiting'] }
        : { counted: [], failure: failed(outcome.reason) }
    },
  }
}
