/**
 * Eventual and quorum keys, and all keys on a single server.
 *
 * A change reads the key, stores its result on one server (its home) with a compare-and-set, and only then copies it
 * to the rest. Only the home's record shows whether a request without an answer took effect, so a retry stays there.
 */

import { escapeControls } from '../core/base/log-text'
import { failed, mapOutcome, ok } from '../core/base/outcome'
import { listOf } from '../quorum/kv/list'
import { smallestKeys } from '../quorum/kv/scan'
import { messageOf, type StepLimits } from '../quorum/kv/steps'
import { type Call, type Finished, startCall } from './call'
import type { BucketPlan } from './core/bucket'
import type { Applied, Commit } from './core/commit'
import { findTag, isUnapplied, type Sent, tagOf } from './core/operation'
import { isExpired, shownValue, type Version } from './core/record'
import { type Answer, type KeyRequests, keyPrefixOf, keyRequests } from './key-requests'
import {
  type Change,
  clocksOf,
  commitAt,
  forgottenReason,
  generationOf,
  type Keys,
  succeeded,
  tooFew,
  unfinished,
} from './keys'
import { repairKey } from './repair-key'
import { scanServer } from './scan'
import type { Server, Servers } from './servers'

/** How a change left its home. Without `reason`, the version includes the change. */
type Stored = { readonly sent: Sent | undefined } & (
  | { readonly reason: string }
  | { readonly version: Version; readonly applied: Applied; readonly home: Server | undefined }
)

/** A change gives up after this many failed requests. */
const errorsMax = 4

export function homeKeys(servers: Servers, plan: BucketPlan): Keys {
  const { all, monotonicMs } = servers
  let pages = 0
  const listPage = listOf(plan.label, { writer: 'page', nextNumber: () => ++pages + servers.random(), monotonicMs })

  async function readAdmitted(call: Call, key: string, needed: number): Promise<Finished<unknown>> {
    const requests = keyRequests(call, plan, key)
    const answers = await requests.gather(needed)
    if (answers.length === 0) return call.finish(failed(call.reason(tooFew(needed, plan))))
    const version = requests.merged(answers)
    const outcome = ok(shownValue(plan, version, clocksOf(answers)), { by: answers.map(({ server }) => server.name) })
    // Read repair. If it is awaited, every later read of the bucket's size meets a server that has this version.
    const holders = plan.awaitsRepair && needed >= plan.reads ? plan.writes : 0
    const targets = holders > 0 ? all : requests.asked()
    if (targets.length === 1) return call.finish(outcome)
    const { by, done } = await requests.copy(version, holders, targets)
    return call.finish(by.length < holders ? failed(call.reason(tooFew(holders, plan))) : outcome, done)
  }

  /** Puts a server first that accepts writes. After a refused write, the change could not move to another home. */
  async function gatherWritable(requests: KeyRequests, needed: number): Promise<readonly Answer[]> {
    const answers = await requests.gather(needed)
    const writable = answers.filter(({ isReadOnly }) => !isReadOnly)
    const home = writable.find(({ server }) => servers.isWell(server)) ?? writable[0]
    if (home !== undefined) return [home, ...answers.filter(answer => answer !== home)]
    if (answers.length === 0 || answers.length === all.length) return answers
    const more = await gatherWritable(requests, answers.length + 1)
    return more.length > 0 ? more : answers
  }

  /** Reads the servers for a change. The first answer is that of its home. */
  async function readForChange(requests: KeyRequests, needed: number, home?: string): Promise<readonly Answer[]> {
    const answers = await (home === undefined ? gatherWritable(requests, needed) : requests.gather(needed, home))
    const isDoubtful = answers.length > 0 && answers.length < all.length && plan.expireMs < Infinity
    if (!isDoubtful || !isExpired(plan, requests.merged(answers), clocksOf(answers))) return answers
    // The change would delete the value. Another server may know that it has not expired.
    const rest = all.filter(server => answers.every(answer => answer.server !== server))
    return [...answers, ...(await requests.survey(rest, 4 * servers.patienceMs))]
  }

  async function storeAtHome(call: Call, requests: KeyRequests, change: Change): Promise<Stored> {
    const { id, resumed, runs, recipe } = change
    let sent = resumed
    /** The answer whose record this call's last request would replace, while that request may still succeed. */
    let replaced: Answer | undefined
    /** True if the record may not show all runs: a resumed call has earlier ones, and a restart can lose one. */
    let isInDoubt = resumed !== undefined
    for (let errors = 0, losses = 0; errors < errorsMax && !call.isClosed(); ) {
      const answers = await readForChange(requests, change.reads, sent?.home)
      const [home] = answers
      if (home === undefined) {
        if (sent === undefined) break
        await call.wait(8 << ++errors)
        continue
      }
      const generation = generationOf(home)
      const version = requests.merged(answers)
      if (sent !== undefined) {
        const tag = findTag(home.record, id)
        const applied = tag && (runs.get(tag) ?? { value: shownValue(plan, version, clocksOf(answers)) })
        if (applied) return { sent, version, applied, home: undefined }
        if (!isUnapplied(plan, home.record, generation, sent)) return { sent, reason: forgottenReason }
        isInDoubt ||= generation !== sent.generation
        sent = { ...sent, generation, count: Math.max(sent.count, home.record.count) }
        if (replaced !== undefined && home.text !== replaced.text) {
          // Another request won, so the last one never will.
          replaced = undefined
          if (!isInDoubt) sent = undefined
          if (++losses > 1) {
            await requests.backOff(home.server, losses)
            continue
          }
        }
      }

      const unique = change.nextUnique()
      const tag = tagOf(id, unique)
      let made: Commit
      try {
        made = commitAt(plan, answers, version, recipe, { tag, unique, sent })
      } catch (error) {
        return { sent, reason: escapeControls(`The change of ${plan.label} failed: ${messageOf(error)}`) }
      }
      if (made.next === undefined) return { ...made, sent, home: undefined }
      let isStored = await requests.enroll(home)
      if (isStored && !call.isClosed()) {
        sent ??= { id, home: home.server.name, generation, count: home.record.count }
        replaced = home
        runs.set(tag, made.applied)
        // Even `false` proves nothing, because a driver may have sent the request twice. The next read decides.
        isStored = await requests.replace(home, made.next)
        if (isStored) return { ...made, sent, home: home.server }
      }
      if (isStored === undefined) await call.wait(8 << ++errors)
    }
    return { sent, reason: call.reason(tooFew(change.reads, plan)) }
  }

  async function changeAdmitted(call: Call, change: Change): Promise<Finished<unknown>> {
    const requests = keyRequests(call, plan, change.key)
    const stored = await storeAtHome(call, requests, change)
    if ('reason' in stored) return call.finish(unfinished(plan, change, stored.sent, stored.reason))
    if (all.length === 1) return call.finish(succeeded(stored.applied, plan.servers))
    // Even a change that adds nothing copies what it read. Otherwise a repeated removal could be `ok` on one server.
    const { by, done } = await requests.copy(stored.version, change.writes, all, stored.home)
    if (by.length >= change.writes) return call.finish(succeeded(stored.applied, by), done)
    return call.finish(unfinished(plan, change, stored.sent, call.reason(tooFew(change.writes, plan))), done)
  }

  /** Runs a call once it is admitted. It always gives its slots back. */
  async function admitted(
    limits: StepLimits,
    [work, needed, key]: Parameters<Call['enter']>,
    run: (call: Call) => Promise<Finished<unknown>>,
    change?: Change,
  ): Promise<Finished<unknown>> {
    const call = startCall(servers, limits)
    try {
      const refusal = await call.enter(work, needed, keyPrefixOf(plan) + key)
      if (refusal === undefined) return await run(call)
      return call.finish(change === undefined ? refusal : unfinished(plan, change, change.resumed, refusal.reason))
    } catch (error) {
      call.end()
      throw error
    }
  }

  const read: Keys['read'] = (key, needed, limits) =>
    admitted(limits, ['read', needed, key], call => readAdmitted(call, key, needed))

  const list: Keys['list'] = (range, needed, limits) =>
    listPage(range, {
      has: async key => mapOutcome(await read(key, needed, limits), value => value !== undefined),
      async scan(prefix, after) {
        // A read finds the servers that answer, and checks their manifests.
        const probe = await read('', needed, limits)
        if (probe.kind !== 'ok') return probe
        const { add, window } = smallestKeys(after)
        const start = keyPrefixOf(plan)
        const addAll = (keys: readonly string[]): void => keys.forEach(key => void add(key.slice(start.length)))
        const chosen = all.filter(({ name }) => probe.by?.includes(name))
        const failures = await Promise.all(
          chosen.map(each => scanServer(servers, each, start + prefix, limits, addAll)),
        )
        return failures.find(failure => failure !== undefined) ?? ok(window())
      },
    })

  return {
    read,
    list,
    repair: (key, run) => repairKey(servers, plan, key, run),
    change: (change, limits) =>
      admitted(limits, ['write', change.writes, change.key], call => changeAdmitted(call, change), change),
  }
}
