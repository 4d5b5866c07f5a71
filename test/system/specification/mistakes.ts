// Mistakes in the code of repairs and resets, each of which the traces must notice.

import type { SourceMutant } from '../../support/source-mutants'

export const mistakes: readonly SourceMutant[] = [
  {
    name: 'a reset ends before the new state is complete',
    path: 'protocol/outbox/repair/client-reset.ts',
    original: 'hasAllOf(context, of, upstream)',
    mutated: 'true',
  },
  {
    name: 'a reset hides the old state at once',
    path: 'protocol/kernel/outbox-context.ts',
    original: 'node.outbox[of].follower?.reset?.old',
    mutated: 'undefined',
  },
  {
    name: 'a reset goes on after a break',
    path: 'protocol/outbox/client/follow.ts',
    original: 'setFollower(context, of, { reset: undefined })',
    mutated: 'undefined',
  },
  {
    name: 'a reset hides the pending changes',
    path: 'protocol/outbox/repair/client-reset.ts',
    original: 'rebuildShown(context, settings[of])',
    mutated: 'rebuildShown(context, settings[of], baseOf(context, of))',
  },
  {
    name: 'a reset keeps the old ledger',
    path: 'protocol/outbox/repair/client-reset.ts',
    original: 'setClass(context, of, { ledger, reasons })',
    mutated: 'setClass(context, of, { reasons })',
  },
  {
    name: 'a reset is not saved',
    path: 'protocol/outbox/repair/client-reset.ts',
    original: 'replaceOnDisk(context, settings[of])',
    mutated: 'markDirty(context, settings[of], true)',
  },
  {
    name: 'a client resets without a repair',
    path: 'protocol/outbox/repair/client-repair.ts',
    original: 'withoutRepeatedRepair(context, from, of, answered[of])',
    mutated: "answered[of].action === 'repair' ? { ...answered[of], action: 'reset' } : answered[of]",
  },
]
