/** One run of `repair`: streams the keys of each server in turn, and lets their buckets repair them. */

import { show } from '../core/base/error'
import { escapeControls } from '../core/base/log-text'
import { failed, ok } from '../core/base/outcome'
import { userKey } from '../quorum/kv/record'
import { abortedReason, keysMax, messageOf } from '../quorum/kv/steps'
import type { RunOutcome } from '../quorum/protocols/run-operation'
import { type Consensus, consensusPrefix } from './consensus-keys'
import { Mismatch } from './core/manifest'
import { recordPrefix } from './key-requests'
import type { Keys, Repaired, RepairRun } from './keys'
import { scanServer } from './scan'
import type { Servers } from './servers'
import type { RepairCounts } from './types'

export interface RepairParts {
  readonly servers: Servers
  /** The keys of each bucket, by its stored name. */
  readonly buckets: ReadonlyMap<string, Keys>
  /** Present if some buckets use consensus. */
  readonly kv: Consensus | undefined
}

/** A run remembers so many keys, and skips them on the other servers. It checks further keys once for each server. */
const rememberedMax = 50_000
const progressEvery = 1000

export async function repair(
  { servers, buckets, kv }: RepairParts,
  run: RepairRun,
  onProgress: ((counts: RepairCounts) => void) | undefined,
): Promise<RunOutcome<RepairCounts>> {
  const counts = { checked: 0, copied: 0, expired: 0, waiting: 0, removed: 0, failed: 0 }
  const remembered = new Set<string>()
  let firstFailure: RunOutcome<never> | undefined

  function note(outcome: RunOutcome<unknown> | undefined): void {
    if (outcome?.kind !== 'ok') firstFailure ??= outcome
  }

  /** Repairs a key that has the form `bucket/key`. Buckets that this schema lacks may belong to another program. */
  async function repairKey(path: string): Promise<void> {
    const slash = path.indexOf('/')
    const keys = slash < 0 ? undefined : buckets.get(path.slice(0, slash))
    if (keys === undefined || remembered.has(path)) return
    if (remembered.size < rememberedMax) remembered.add(path)
    const asFailure = (error: unknown): Repaired => ({ counted: [], failure: failed(escapeControls(messageOf(error))) })
    const { counted, failure } = await keys.repair(path.slice(slash + 1), run).catch(asFailure)
    for (const name of new Set(counted)) counts[name]++
    if (failure !== undefined) counts.failed++
    if (failure?.kind === 'failed')
      note({ ...failure, reason: `The key ${show(path)} was not repaired. ${failure.reason}` })
    if (++counts.checked % progressEvery === 0) onProgress?.({ ...counts })
  }

  async function repairAll(prefix: string, pathOf: (rest: string) => string | undefined): Promise<void> {
    async function repairPage(page: readonly string[]): Promise<void> {
      const left = page.values()
      async function work(): Promise<void> {
        for (const key of left) if (!run.signal?.aborted) await repairKey(pathOf(key.slice(prefix.length)) ?? '')
      }
      await Promise.all(Array.from({ length: keysMax }, work))
    }
    for (const server of run.awake) {
      const failure = await scanServer(servers, server, prefix, run, repairPage)
      if (failure !== undefined) run.awake.delete(server)
      note(failure)
    }
  }

  // A read of each bucket finds a changed list or type, even if no key does. Nothing is changed then.
  for (const keys of buckets.values()) {
    const { done: _, ...probe } = await keys.read('', 1, run)
    if (probe.kind !== 'ok' && isMismatch(probe)) return probe
  }
  await repairAll(recordPrefix, rest => rest)
  if (kv !== undefined) {
    const options = { deadline: run.deadlineMs, ...(run.signal && { signal: run.signal }) }
    note(await kv.repair(options))
    await repairAll(consensusPrefix, userKey)
    const purged = await kv.purge({ ...options, grace: run.graceMs })
    note(purged)
    if (purged.kind === 'ok') for (const name of ['removed', 'waiting'] as const) counts[name] += purged.value[name]
  }
  onProgress?.({ ...counts })
  if (run.signal?.aborted) return failed(abortedReason)
  if (firstFailure === undefined || firstFailure.kind === 'ok') return ok(counts)
  const { reason, errors } = firstFailure
  return { ...failed(`The repair is incomplete. ${reason}`), ...(errors && { errors }) }
}

const isMismatch = ({ errors = {} }: RunOutcome<unknown>): boolean =>
  Object.values(errors).some(error => error instanceof Mismatch)
