// Deliberate bugs in `purge`, each with the scenario that catches it.

import type { Patch } from '../support/kv-builds'
import type { scenarios } from '../support/purge-scenarios'

export interface PurgeMutant {
  readonly name: string
  readonly patch: Patch
  readonly scenario: keyof typeof scenarios
  /** The release that runs beside the purge, if only its clients need the safeguard. */
  readonly release?: string
  /** True if the random simulation must catch it too. */
  readonly isCommon?: boolean
}

export const purgeMutants: readonly PurgeMutant[] = [
  {
    name: 'one step instead of two',
    patch: ['purge.ts', "stage === 'tombstones' ? promiseOf(view) : undefined", 'undefined'],
    scenario: 'a tombstone that an interrupted run leaves behind does not beat a new value',
    isCommon: true,
  },
  {
    name: 'a first step that drops the promise',
    patch: ['purge-rules.ts', 'promised: record.promised,', 'promised: noBallot,'],
    scenario: 'a tombstone that an interrupted run leaves behind does not beat a new value',
    isCommon: true,
  },
  {
    name: 'no grace',
    patch: ['purge-rules.ts', '>= graceMs', '>= 0'],
    scenario: 'a call that is resumed within the grace is applied once',
    isCommon: true,
  },
  {
    name: 'no grace before the second step',
    patch: [
      'purge.ts',
      "stage !== 'value' && isDue(views, graceMs)",
      "stage === 'promises' || (stage !== 'value' && isDue(views, graceMs))",
    ],
    scenario: 'the promise of a running call is kept',
  },
  {
    name: 'a note that outlives a change of the records',
    patch: ['purge-rules.ts', 'notedStamp === stamp && ', ''],
    scenario: 'the grace starts again when the key is written and deleted again',
    isCommon: true,
  },
  {
    name: 'trust in a single clock',
    patch: ['purge-rules.ts', 'views.every(', 'views.some('],
    scenario: 'one clock that jumps ahead does not shorten the grace',
  },
  {
    name: 'a note that outlives its generation',
    patch: ['purge-rules.ts', 'notedGeneration === generation && ', ''],
    scenario: 'a clock is not compared with that of an earlier generation',
  },
  {
    name: 'a note from the future',
    patch: ['purge-rules.ts', ' && ageMs >= 0', ''],
    scenario: 'a clock that is set back delays a key by only one run',
  },
  {
    name: 'a grace that starts too early',
    patch: ['purge.ts', 'const later = await lookAtAll(key)', 'const later = views'],
    scenario: 'the grace starts after the slowest server has answered',
  },
  {
    name: 'a value on a minority that is taken for deleted',
    patch: ['purge-rules.ts', "if (views.some(holdsValue)) return 'value'", ''],
    scenario: 'a slow server with a large promise receives the delete',
  },
  {
    name: 'no round for a server that missed the delete',
    patch: ['purge.ts', "stageOf(views) === 'value' && !isLive(views)", 'false'],
    scenario: 'a value on a server that missed the delete does not return',
    isCommon: true,
  },
  {
    name: 'a round that does not wait for a slow server',
    patch: ['purge.ts', 'heal(key, server.name, limits)', "heal(key, 'a', limits)"],
    scenario: 'a slow server with a large promise receives the delete',
  },
  {
    name: 'a repair that ignores notes',
    patch: ['repair.ts', ' ?? notedKey(stored)', ''],
    scenario: 'a repair heals a key that was removed during a call',
    release: '7355b2a',
  },
  {
    name: 'no grace before the note is removed',
    patch: ['purge.ts', "stage === 'nothing' && isDue(views, graceMs)", "stage === 'nothing'"],
    scenario: 'a repair heals a key that was removed during a call',
    release: '7355b2a',
  },
  {
    name: 'a client that remembers accepted ballots',
    patch: [
      'key-queue.ts',
      '() => newest)',
      '() => (batch.newest = isBelow(newest, batch.newest ?? newest) ? batch.newest : newest))',
    ],
    scenario: 'a client forgets the ballots that it saw before a purge',
  },
  {
    name: 'a purge on an emptied server',
    patch: ['purge-servers.ts', "state === 'emptied'", 'false'],
    scenario: 'an emptied server keeps a vote that healing has restored',
  },
  {
    name: 'a first step that confirms a record',
    patch: ['purge-rules.ts', 'value: undefined }, false)', 'value: undefined }, true)'],
    scenario: 'a confirmed promise becomes provisional before it is removed',
  },
  {
    name: 'a second step that removes confirmed promises',
    patch: ['purge-rules.ts', ' || isConfirmed(text)', ''],
    scenario: 'a confirmed promise becomes provisional before it is removed',
  },
  {
    name: 'a call that counts on the promises that it has read',
    patch: ['server.ts', 'if (record.value !== undefined) holders', 'if (text !== undefined) holders'],
    scenario: 'a call does not count on promises that are removed meanwhile',
    release: '7355b2a',
  },
  {
    name: 'no check of inspect',
    patch: ['purge-servers.ts', 'isSame && ', ''],
    scenario: 'a wrapper that maps only some functions is refused',
  },
  {
    name: 'no check of replace',
    patch: ['purge-servers.ts', ' && checked.replace(markerKey, text, text, generation)', ''],
    scenario: 'a wrapper that maps only some functions is refused',
  },
]
