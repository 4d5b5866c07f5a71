// Each safeguard of `buckets`, with the patches that remove it and the scenario or story that notices.

import type { scenarios } from '../support/scenarios'
import type { stories } from '../support/stories'
import type { Patch } from './load'

export type Mutant = { readonly patches: readonly Patch[] } & (
  | { readonly story: keyof typeof stories }
  | { readonly scenario: keyof typeof scenarios; readonly breaks: string }
)

const [commit, merge, operation] = ['core/commit.ts', 'core/merge.ts', 'core/operation.ts']
const [record, manifest] = ['core/record.ts', 'core/manifest.ts']
const [home, requests, consensus] = ['home-keys.ts', 'key-requests.ts', 'consensus-keys.ts']

const missing = 'an acknowledged change is missing'
const twice = 'a change was applied twice'
const back = 'a deleted change is back'
const failedIsVisible = 'a failed change is visible'
const notLinearizable = 'the history is not linearizable'

const search = (scenario: keyof typeof scenarios, breaks: string, ...patches: Patch[]): Mutant => {
  return { scenario, breaks, patches }
}
const story = (name: keyof typeof stories, ...patches: Patch[]): Mutant => ({ story: name, patches })

export const safeguards: Readonly<Record<string, Mutant>> = {
  'a new writer id in each generation': search('eventual with lost data', missing, [
    commit,
    ' && base.generation === generation',
    '',
  ]),
  'the check of the generation in replace': story(
    'a rollback between the read and the write of a change loses no other change',
    [
      requests,
      'server.replace(storedKey, text, next && encodeRecord(next), generation)',
      'next ? server.compareAndSet(storedKey, text, encodeRecord(next)) : ' +
        'server.replace(storedKey, text, next, generation)',
    ],
  ),
  'a random writer id for each record': story('a tombstone from a backup leaves a recreated key alone', [
    'keys.ts',
    'newWriter: digest(unique, 12)',
    'newWriter: digest(home.server.name + home.generation, 12)',
  ]),
  'keeping writer ids on their server': search('eventual', missing, [
    merge,
    "writer: isRetired ? '' : record.writer",
    "generation: incoming.generation ?? record.generation, writer: incoming.writer ?? ''",
  ]),
  'retiring a writer that is behind': story(
    'a server that gets back only some of its changes after an unnoticed loss reuses no write id',
    [merge, 'written(state) > written(record.state)', 'false'],
  ),
  'a survivor of a fork': story('all servers keep the same history of a key that an unnoticed loss has forked', [
    merge,
    'if (!(error instanceof ForkedReplicaError)) throw error',
    'throw error',
  ]),
  'the same survivor everywhere': story(
    'all servers keep the same history of a key that an unnoticed loss has forked',
    [merge, '(lead > 0 ? a : b)', 'a'],
  ),

  tags: search('eventual', twice, [home, 'findTag(home.record, id)', 'undefined']),
  'tags in strong keys': search('strong', twice, [consensus, 'sent && findTag(record, id)', 'undefined']),
  'the window of tags': story('a resumed change counts once after its home has forgotten its tag', [
    operation,
    'since <= tagsMaxOf(plan)',
    'since <= tagsMaxOf(plan) + 1',
  ]),
  'the window of tags in strong keys': story(
    'a resumed strong change counts once after its key has forgotten its tag',
    [consensus, "sent && !isUnapplied(plan, record, '', sent)", 'false'],
  ),
  'retrying only at the home': search('eventual', twice, [home, 'change.reads, sent?.home)', 'change.reads)']),
  'retrying only in the same generation': search('quorum with lost data', twice, [
    operation,
    'generation === sent.generation && ',
    '',
  ]),
  'retrying only if the count has not fallen': story(
    'a resumed change counts once after an unnoticed loss at its home',
    [operation, ' && since >= 0', ''],
  ),
  'storing each retry': story('a late request has no effect after its resumed delete has found nothing to remove', [
    commit,
    'version === base && sentCount === undefined',
    'version === base',
  ]),
  'the jump of the count in a resumed change': story(
    'a change that is resumed twice counts once on a single server that was rolled back',
    [commit, 'Math.max(base.count, sentCount ?? 0) + 1', 'base.count + 1'],
  ),
  'doubting a refused write': search('eventual', twice, [
    home,
    'if (isStored) return { ...made, sent, home: home.server }',
    'if (isStored) return { ...made, sent, home: home.server }; if (isStored === false) sent = resumed',
  ]),
  'doubting a resumed change that lost a race': story(
    'a resumed change stays unknown when it loses a race and its recipe then throws',
    [home, 'isInDoubt = resumed !== undefined', 'isInDoubt = false'],
  ),
  'doubting a change after a restart': story(
    'a change that a reader saw is not failed after its single server has lost it',
    [home, 'isInDoubt ||= generation !== sent.generation', ''],
  ),
  'the outcome unknown': search('quorum', failedIsVisible, ['keys.ts', 'sent === undefined ?', 'true ?']),
  'the outcome unknown in strong keys': search('strong', notLinearizable, [
    consensus,
    "outcome.kind === 'unknown' && count < Infinity",
    'false',
  ]),
  'one writer id in a single history': story('a bounded counter keeps its quota when its server restarts', [
    commit,
    '!plan.merges ? onlyWriter : ',
    '',
  ]),

  'copying in a change that adds nothing': story('a delete that is repeated at a majority reaches a majority', [
    home,
    'if (all.length === 1) return call.finish(succeeded(',
    'if (all.length === 1 || stored.sent === undefined) return call.finish(succeeded(',
  ]),
  'the write quorum': search('quorum', 'too few servers answered', [home, 'by.length >= change.writes', 'true']),
  'the read quorum of a change': search('quorum', missing, [home, 'change.reads, sent?.home)', '1, sent?.home)']),
  'awaited read repair': story('with awaited repair, no read is older than an earlier one', [
    home,
    'plan.awaitsRepair &&',
    'false &&',
  ]),
  'copying again after a lost race': search('quorum', missing, [
    requests,
    'if (isStored !== false) return isStored && server.name',
    'return isStored === undefined ? undefined : server.name',
  ]),
  'reading each listed key': search('quorum', 'a list has a deleted key', [
    home,
    'value => value !== undefined',
    '() => true',
  ]),
  'scanning every server in a repair': search('eventual with lost data', 'servers differ after a repair', [
    'repair.ts',
    'for (const server of run.awake)',
    'for (const server of [...run.awake].slice(0, 1))',
  ]),

  'the grace': search('eventual with lost data', back, [merge, 'nowMs - record.settledMs >= graceMs', 'true']),
  'starting the grace when all hold the tombstone': story(
    'a key stays deleted when a server returns after the grace, is repaired and rolls back',
    [merge, 'record.settledMs > 0 && nowMs - record.settledMs >= graceMs', 'nowMs - record.touchedMs >= graceMs'],
  ),
  'removing only when all servers answer': story(
    'a key stays deleted when a server returns after the grace, is repaired and rolls back',
    ['repair-key.ts', 'isAll = answers.length === all.length', 'isAll = true'],
  ),
  'a new grace after each change': story(
    'a second delete of a key gets a grace of its own',
    [merge, ', settledMs: 0 }', ' }'],
    [commit, 'settledMs: 0', 'settledMs: base.settledMs'],
  ),
  'the grace of strong keys': story(
    'a strong change that is resumed within the grace does not bring its deleted key back',
    [consensus, 'Math.min(...clocks) - record.settledMs < run.graceMs', 'false'],
  ),
  'removing only an unchanged strong key': story('a strong key that is created again during its removal stays', [
    consensus,
    'text === found.value ? next : text',
    'next',
  ]),

  'expiry by the earliest clock': search('quorum with a wild clock', missing, [
    record,
    'Math.min(...clocks)',
    'Math.max(...clocks)',
  ]),
  'dating a change by the latest clock': search('quorum with a wild clock', missing, [
    commit,
    'Math.max(...clocks)',
    'Math.min(...clocks)',
  ]),
  'keeping the later time in a merge': story('the later of two concurrent changes decides when a key expires', [
    merge,
    'Math.max(a.touchedMs, b.touchedMs)',
    'Math.min(a.touchedMs, b.touchedMs)',
  ]),
  'hiding an expired value': search('eventual with expiry', 'an expired key is visible', [
    record,
    'isExpired(plan, version, clocks) ? undefined : ',
    '',
  ]),
  'deleting an expired value in a change': search('eventual with expiry', 'an outcome has the wrong value', [
    commit,
    ' || isExpired(plan, base, clocks)',
    '',
  ]),
  'deleting an expired value in a repair': search('eventual with expiry', 'a deleted key stays on a server', [
    merge,
    "if (isExpired(plan, version, clocks)) return 'expire'",
    '',
  ]),
  'asking all servers before a change expires a value': story(
    'a server that has missed the latest change does not expire the key',
    [home, 'if (!isDoubtful ||', 'if (true ||'],
  ),

  'the type in the manifest': story('a client with another type or guarantee cannot write even a new key', [
    manifest,
    'stored[0] !== own[0]',
    'false',
  ]),
  'the guarantee in the manifest': story('a client with another type or guarantee cannot write even a new key', [
    manifest,
    'found[1] !== guarantee',
    'false',
  ]),
  'the manifest of strong buckets': story('a client with another type or guarantee cannot write even a new key', [
    consensus,
    'let isChecked = false',
    'let isChecked = true',
  ]),
  'the servers in the manifest': story(
    'a client with another list of servers cannot write, even if its nearest server is new',
    [manifest, 'JSON.stringify(servers) !== JSON.stringify(plan.servers)', 'false'],
  ),
  'asking a server that knows the bucket': story(
    'a client with another list of servers cannot write, even if its nearest server is new',
    [requests, 'update?.isNew !== true', 'true'],
  ),
  'reading the manifest in each generation': story('a running instance restores the manifest of an emptied server', [
    requests,
    ' && generations.has(plain.generation)',
    '',
  ]),
}
