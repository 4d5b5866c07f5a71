// Mistakes in the outbox protocol that the stories must catch.

import type { SourceMutant } from '../../support/source-mutants'

export interface Fault extends SourceMutant {
  /** The story in which a `should` line fails. A different recording would not show that the mistake does harm. */
  readonly story: string
  /** True if the traces of `../specification/` catch it too. */
  readonly breaksTraces?: true
}

export const faults: readonly Fault[] = [
  {
    name: 'a placeholder is merged before its rejection is saved',
    path: 'protocol/outbox/server/verdicts.ts',
    original: 'isUnsaved && !isVolatile',
    mutated: 'false',
    story: '03-rejection-is-saved-first',
    breaksTraces: true,
  },
  {
    name: 'a rejection is published before it is saved',
    path: 'protocol/outbox/server/commit.ts',
    original: 'settings[of].isVolatile',
    mutated: 'true',
    story: '03-rejection-is-saved-first',
    breaksTraces: true,
  },
  {
    name: 'unsaved changes are reported as saved',
    path: 'protocol/outbox/server/saved-reports.ts',
    original: 'isInStream ? servers.streamed : context[of].disk.saved',
    mutated: 'syncedOf(context, of).seen',
    story: '08-crash',
    breaksTraces: true,
  },
  {
    name: 'a client drops accepted changes that are not saved',
    path: 'protocol/outbox/client/shown.ts',
    original: 'commonDots(outbox.dots, durable)',
    mutated: 'outbox.dots',
    story: '08-crash',
    breaksTraces: true,
  },
  {
    name: 'the handshake reveals unsaved rejections',
    path: 'protocol/outbox/server/voids-to-send.ts',
    original: 'publishedLedger(context, of)',
    mutated: 'context.outbox[of].ledger',
    story: '03-rejection-is-saved-first',
    breaksTraces: true,
  },
  {
    name: 'a server never asks for lost changes',
    path: 'protocol/outbox/server/follow-verdict.ts',
    original: 'hasLostContent(theirs, ours, listed)',
    mutated: 'false',
    story: '08-crash',
    breaksTraces: true,
  },
  {
    name: 'saved reports outlast a new handshake',
    path: 'protocol/outbox/client/follow.ts',
    original: 'setFollower(context, of, { durable: emptyContext() })',
    mutated: 'undefined',
    story: '09-restored-backup',
  },
  {
    name: 'a server takes submits after a gap',
    path: 'protocol/outbox/server/receive-submit.ts',
    original: 'takesSubmit(link, isRestart)',
    mutated: '!isBusy(link)',
    story: '03-rejection-is-saved-first',
    breaksTraces: true,
  },
  {
    name: 'a join is accepted unchecked',
    path: 'protocol/outbox/server/receive-submit.ts',
    original: 'isAcceptable(inbound, before, after, delta, true)',
    mutated: 'true',
    story: '02-rejection',
    breaksTraces: true,
  },
  {
    name: 'a client does not rebase after a rejection',
    path: 'protocol/outbox/client/follow.ts',
    original: 'settings.settling().settleOutbox(context, settings, of)',
    mutated: 'undefined',
    story: '02-rejection',
    breaksTraces: true,
  },
  {
    name: 'every client learns the reasons',
    path: 'protocol/outbox/common/post-voids.ts',
    original: 'isEqualServer(context.outbox, contactOf(context, name)) && isVoter(context, name)',
    mutated: 'true',
    story: '02-rejection',
  },
  {
    name: 'ignored submits are never requested again',
    path: 'protocol/outbox/server/commit.ts',
    original: 'receiving.isResendDue || rest.length > 0',
    mutated: 'false',
    story: '04-two-authors',
  },
  {
    name: 'shown is never rebuilt after a rewrite',
    path: 'protocol/outbox/client/shown.ts',
    original: '!decides || isConfirmedAsShown(context, settings, isDrained)',
    mutated: 'true',
    story: '06-fast-clock',
  },
  {
    name: 'parked changes overwrite newer state',
    path: 'protocol/outbox/server/commit.ts',
    original: 'version === parked.before && !parked.changes.some(isVoided)',
    mutated: 'true',
    story: '04-two-authors',
    breaksTraces: true,
  },
]
