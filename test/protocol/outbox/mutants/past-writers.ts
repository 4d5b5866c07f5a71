// Mistakes in leaving out past writers, each with a scenario that notices it.

import type { SourceMutant } from '../../../support/source-mutants'
import type { Scenario } from '../support/reconnects'

const shared = 'protocol/outbox/common/shared-past.ts'
const refusal = 'protocol/outbox/refuse-past.ts'
const hash = 'protocol/sync/core/past-writers.ts'

export const mutants: readonly (SourceMutant & { readonly scenario: Scenario })[] = [
  {
    name: 'every hash is accepted',
    path: shared,
    original: 'isSameDigest(past, omission)',
    mutated: 'true',
    scenario: 'a restored server gets back the change of a past writer',
  },
  {
    name: 'an earlier hash is taken unchecked',
    path: shared,
    original: '!isSameDigest(past, digest)',
    mutated: 'false',
    scenario: 'work that is older than all writers costs one whole list',
  },
  {
    name: 'a refusal offers no earlier hashes',
    path: refusal,
    original: 'hashesBefore(settings, offered, stamp)',
    mutated: '[]',
    scenario: 'late offline work costs one more round trip, and lists only the writers since then',
  },
  {
    name: 'a dropped `follow` is not repeated',
    path: refusal,
    original: "post(context, from, { kind: 'again' })",
    mutated: 'undefined',
    scenario: 'a past writer that continues is not missed',
  },
  {
    name: 'a dropped submit is not repeated',
    path: refusal,
    original: "post(context, from, { kind: 'resend', of: body.of, isSplit: true })",
    mutated: 'undefined',
    scenario: 'a tab that lacks past writers still gets the pending changes of its neighbor',
  },
  {
    name: 'a dropped `compare` is not repeated',
    path: refusal,
    original: 'updateDirect(context, settings, from)',
    mutated: 'undefined',
    scenario: 'members that both have late work fall back',
  },
  {
    name: 'a dropped `hello` is not repeated',
    path: refusal,
    original: 'startOver(context, settings, from)',
    mutated: 'undefined',
    scenario: 'so do stores without a server',
  },
  {
    name: 'the voids of recent writers count as past',
    path: shared,
    original: 'getOf(voids, id)',
    mutated: 'undefined',
    scenario: 'the rejections of past writers are not listed, and new ones arrive',
  },
  {
    name: 'the markers of recent writers count as past',
    path: shared,
    original: 'markers.size > 0',
    mutated: 'false',
    scenario: 'the rejections of past writers are not listed, and new ones arrive',
  },
  {
    name: 'voids are always listed',
    path: shared,
    original: 'edit(ledger.voids, lists.voids)',
    mutated: 'ledger.voids',
    scenario: 'the rejections of past writers are not listed, and new ones arrive',
  },
  {
    name: 'a recent writer that the sender lacks is restored',
    path: hash,
    original: 'changeReplicas(all, unlisted, () => undefined)',
    mutated: 'all',
    scenario: 'a client that was away for months gets only the newer writers',
  },
  {
    name: 'all writers of the last week are listed',
    path: hash,
    original: 'next === undefined',
    mutated: 'true',
    scenario: 'a room whose writers all came within an hour lists only the latest',
  },
  {
    name: 'a short state is always compared',
    path: 'protocol/sync/sending/catch-up.ts',
    original: 'shortState(step, peer, delta)',
    mutated: 'undefined',
    scenario: 'a client that lacks many changes of a short state gets it at once, without them',
  },
  {
    name: 'a download continues without its past writers',
    path: 'protocol/sync/sending/catch-up.ts',
    original: 'form?.past ? undefined : bytes',
    mutated: 'bytes',
    scenario: 'that download ends on a line that keeps breaking',
  },
  {
    name: 'a short state is always sent whole',
    path: 'protocol/sync/sending/catch-up.ts',
    original: 'hasManyPast(step, peer)',
    mutated: 'false',
    scenario: 'a restarted server finds what a client lacks without listing them',
  },
  {
    name: 'an earlier release gets a hash',
    path: shared,
    original: '!knowsPastWriters(contact.event)',
    mutated: 'false',
    scenario: 'a peer of an earlier release gets no hash',
  },
]
