// Every change counts exactly once, in seeded schedules of real stores with all features and faults at once.
//
// `MELDKIT_OUTBOX_SEED=7` prints the story of one seed, shrunk if it is wrong.
// `npm run simulate -- outbox` searches for longer.
// @module-tag slow

import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { shareOf, turn } from '../../../scripts/turns.mjs'
import * as pages from '../../../src/protocol/state/pages'
import { byDepth, isLong } from '../../support/depth'
import { ageMutants } from './age-mutants'
import { feedFault } from './cluster'
import { combinations } from './combinations'
import combined from './combined.json'
import { kinds } from './kinds'
import { mutants, replacing } from './mutants'
import { runSchedule } from './run'
import {
  allFeatures,
  firstSeedOfApps,
  firstSeedOfSeveral,
  firstSeedWithAge,
  firstSeedWithEditors,
  firstSeedWithFeed,
  firstSeedWithLines,
  firstSeedWithLists,
  firstSeedWithPurges,
  firstSeedWithRows,
  firstSeedWithSleep,
  firstSeedWithSwitches,
  firstSeedWithWindows,
  scheduleOf,
  severalServers,
  topologies,
} from './schedule'
import { replay, type Search, search, seedsFrom, summaryOf } from './search'
import { windowKinds } from './window-kinds'

const only = process.env.MELDKIT_OUTBOX_SEED
const schedules = byDepth(40, 150, 5000)
/** Each has found a bug that has no short regression test, mostly with tabs and a server that loses changes. */
const hardSeeds = [
  44, 84, 95, 116, 160, 222, 347, 410, 449, 6351, 20123, 20168, 20177, 400172, 400492, 406941, 407209, 408342, 411208,
  411833, 414051, 418376, 418398, 418613, 420485, 423020, 424596, 425690, 425722, 426031, 426640, 430043, 431188,
  434126, 434772, 447488, 452127, 453874, 459153, 463330, 467240, 469520, 475337, 478144, 479748, 483205, 493966,
  496739, 505922, 507169, 511481, 513188, 516464, 518846, 521282, 526031, 527972, 529950, 534540,
]
const hardSeedsOfSeveral = [
  1_000_083, 1_000_101, 1_000_119, 1_000_247, 1_001_045, 1_001_333, 1_001_839, 1_200_023, 1_200_335, 1_201_011,
  1_201_162, 1_400_590, 1_401_103, 1_401_163, 1_404_754, 1_405_771, 1_409_406, 1_410_207, 1_411_247, 1_411_555,
  1_412_034, 1_413_823, 1_414_391, 1_420_675, 1_421_321, 1_422_970, 1_423_123, 1_423_790, 1_430_627, 1_440_452,
  1_443_474, 1_443_529, 1_458_069, 1_470_977, 1_471_125, 1_479_107, 1_481_029, 1_488_097, 1_495_439, 1_497_327,
  1_505_147, 1_512_239, 1_519_407, 1_521_911, 1_524_655,
]
/**
 * Each break once restarted a transfer: an upload with a rejected change, also on a relay, or a download after new
 * permissions or a second handshake. In the last two, a `saved` report or another tab's data passed a slow download.
 */
const hardSeedsWithLines = [
  4_000_025, 4_000_026, 4_000_128, 4_000_288, 4_001_009, 4_001_077, 4_002_609, 4_002_142, 4_002_212, 4_002_213,
  4_003_249,
]
/** A server that is cut off for 30 s gets the last copy of a change from a client with rows. */
const seedWithKeptRepair = 3_000_042

const commonKinds = Object.entries(kinds).filter(([name]) => !(name in windowKinds))

const occurrences = [
  ...topologies,
  ...Object.keys(severalServers),
  ...['server cut off', 'move'],
  ...['transports with roles', 'transports without roles'],
  ...['change in server', 'change in tab 1', 'change in tab 2', 'change in tab 3', 'change with a fast clock'],
  ...['transaction', 'undo', 'redo', 'permit', 'read list', 'token in a frame under a read list', 'upgrade'],
  ...['client close', 'client leave', 'client crash', 'server close', 'server crash', 'cut', 'separate'],
  ...['throttle', 'break in a transfer', 'large value', 'small parts', 'small pieces'],
  ...['restored backup', 'lost disk', feedFault, 'repair kept by a cut-off server'],
  ...['rows on demand', 'new teams', 'users on one hub', 'rejected edit of a hidden row'],
  ...['other user refused', 'expired session refused', 'storage kept for its user', 'storage passed to another user'],
  ...['a frame', 'a record', 'an export', 'a value'].map(place => `row in ${place}`),
  ...['transaction with a row seen whole', 'cause with a row seen in order'],
  ...[
    'rejected by a rule',
    'rejected by a permission',
    'rejected undo of a void change',
    'rejected edit of a void element',
  ],
  ...['onRejected', 'receipt ok', 'receipt failed', 'receipt ok in a later store', 'receipt failed in a later store'],
  ...commonKinds.map(([name]) => `${name} add`),
]

/** A short run has each kind of edit on some type, and a long one on every type that offers it. */
const edits = commonKinds.flatMap(([name, { edits }]) =>
  Object.keys(edits).map(edit => (isLong ? `${name} ${edit}` : ` ${edit}`)),
)

describe.skipIf(only !== undefined)('schedules with all features', () => {
  let result: Search
  beforeAll(
    async () => {
      result = await search(
        shareOf('seeds with all features', [
          ...seedsFrom(1, schedules),
          ...seedsFrom(firstSeedWithFeed, schedules / 5),
          ...seedsFrom(firstSeedOfSeveral, schedules),
          ...seedsFrom(firstSeedWithRows, byDepth(7, 70, 5000)),
          ...seedsFrom(firstSeedWithSwitches, byDepth(7, 70, 2000)),
          ...seedsFrom(firstSeedWithLines, byDepth(14, 56, 1000)),
          ...hardSeedsWithLines,
          seedWithKeptRepair,
        ]),
      )
    },
    12_000 * schedules + 30_000 * hardSeedsWithLines.length,
  )

  test('all schedules satisfy the oracle', () => {
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
  })

  test('schedules that once found a bug satisfy the oracle', { timeout: 1_200_000 }, async () => {
    // All their users had the history.
    const features = allFeatures.filter(feature => feature !== 'no history')
    const seeds = shareOf('seeds that once found a bug', [...hardSeeds, ...hardSeedsOfSeveral])
    expect(summaryOf(await search(seeds, features))).toEqual([])
  })

  // This needs the seeds of all turns.
  test.skipIf(turn !== undefined)('every feature, fault and edit occurs', () => {
    expect(occurrences.filter(what => !result.statistics.has(what))).toEqual([])
    const counted = [...result.statistics.keys()]
    expect(edits.filter(edit => !counted.some(what => what.endsWith(edit)))).toEqual([])
  })

  test('schedules satisfy the oracle when two offline changes make a page', {
    timeout: 6000 * schedules,
    tags: ['search'],
  }, async () => {
    onTestFinished(replacing(pages, 'earlyPageEntries', () => 2 as 64)())
    const paged = vi.spyOn(pages, 'paged')
    onTestFinished(() => paged.mockRestore())
    expect(summaryOf(await search(new Set(seedsFrom(5001, schedules / 2))))).toEqual([])
    expect(paged.mock.calls.length).toBeGreaterThan(schedules)
  })

  test('the matrix has every combination of faults, in every topology that can have it', () => {
    expect(Object.keys(combined)).toEqual(Object.keys(combinations))
    for (const [name, row] of Object.entries<Record<string, number>>(combined)) {
      const needsSeveral = /server cut off|switch of server/.test(name)
      for (const topology of [...(needsSeveral ? [] : topologies), ...Object.keys(severalServers)])
        expect(row[topology], `${name} in ${topology}`).toBeGreaterThanOrEqual(20)
    }
  })

  test.each([2, firstSeedOfSeveral + 1, firstSeedOfApps + 6])('the seed %i repeats its run exactly', async seed => {
    const [first, second] = [await runSchedule(scheduleOf(seed)), await runSchedule(scheduleOf(seed))]
    expect(second.trace).toEqual(first.trace)
  })
})

describe.skipIf(only !== undefined)('schedules of a whole application', () => {
  /** The first few have all that the second test lists. */
  const seeds = new Set([
    5_000_005,
    5_000_006,
    5_000_041,
    5_000_125,
    5_000_142,
    // A room client waits for the saved report of a change that it then may not restore.
    5_000_033,
    ...seedsFrom(firstSeedOfApps, byDepth(0, 28, 2000)),
  ])
  let result: Search
  beforeAll(async () => {
    result = await search(seeds)
  }, 60_000 * seeds.size)

  test('all schedules satisfy the oracle', () => {
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
  })

  test('every feature and fault occurs', () => {
    const wanted = [
      ...['rooms', 'rooms with save', 'server crash', 'restored room', 'copied room', 'lost row returned'],
      ...['room client', 'leave room', 'sign-out ok', 'sign-out failed', 'change in tab 2', 'onRejected'],
      ...['full disk of a server', 'full disk of a client', 'recovery on a full disk', 'evict'],
      ...['plain call', 'queued call', 'call with storage waiting', 'call with storage failing'],
      ...['change before a call', 'change after a queued call', 'call ok in a later store', 'onRejected for a call'],
      ...['follow-up', 'follow-up in another room', 'orElse'].map(effect => `${effect} of an action`),
    ]
    expect(wanted.filter(what => !result.statistics.has(what))).toEqual([])
  })
})

describe.skipIf(only !== undefined)('schedules with windows, memberships and child rows', () => {
  /** The first few have all that the second test lists. */
  const seeds = new Set([6_000_008, 6_000_064, ...seedsFrom(firstSeedWithWindows, byDepth(0, 28, 2000))])
  let result: Search
  beforeAll(async () => {
    result = await search(seeds)
  }, 60_000 * seeds.size)

  test('all schedules satisfy the oracle', () => {
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
  })

  test('every feature and fault occurs', () => {
    const wanted = [
      ...['cut window', 'cut window with pending changes', 'total with unloaded rows', 'window in an offline reload'],
      ...['raised limit', 'lowered limit', 'window that loads more', 'slice of an index', 'slice of a count'],
      ...['child with its parent', 'write after its own membership', 'rejected edit of a hidden row'],
      ...['change in tab 2', 'change in tab 3', 'client crash', 'server crash', 'undo', 'upgrade'],
    ]
    expect(wanted.filter(what => !result.statistics.has(what))).toEqual([])
  })
})

test.skipIf(only !== undefined)(
  'schedules with operators, several sort properties and child rows satisfy the oracle',
  { timeout: 60_000 * byDepth(4, 28, 2000), tags: ['search'] },
  async () => {
    const result = await search(seedsFrom(firstSeedWithLists, byDepth(4, 28, 2000)))
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
    const features = ['$has', '$search', '$isNull', '$not', 'several sort properties', 'ignoreCase']
    const wanted = [...features.map(each => `filter with ${each}`), 'cut window', 'cut window with pending changes']
    wanted.push('children by a property', 'children by their keys', 'message behind a job', 'uncounted window')
    expect(wanted.filter(what => !result.statistics.has(what))).toEqual([])
  },
)

describe.skipIf(only !== undefined)('schedules with tabs that sleep', () => {
  /** The first few have all that the second test lists. */
  const seeds = new Set([8_000_014, ...seedsFrom(firstSeedWithSleep, byDepth(5, 25, 2000))])
  let result: Search
  beforeAll(async () => {
    result = await search(seeds)
  }, 60_000 * seeds.size)

  test('all schedules satisfy the oracle', () => {
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
  })

  test('every feature and fault occurs', () => {
    const wanted = [
      ...['without an event', 'with an event', 'in a write'].map(how => `holder suspended ${how}`),
      ...['waiting tab suspended without an event', 'tab woken without an event'],
      ...['timers every 1000 ms', 'timers every 60000 ms', 'tab with a spare', 'room client', 'queued call'],
      ...['saved change of another tab shown offline', 'onRejected', 'client crash', 'server crash'],
    ]
    expect(wanted.filter(what => !result.statistics.has(what))).toEqual([])
  })
})

test.skipIf(only !== undefined)(
  'schedules with purges satisfy the oracle',
  { timeout: 60_000 * byDepth(4, 14, 1000), tags: ['search'] },
  async () => {
    // In this one, an operator accepts a loss during a purge.
    const result = await search([9_000_021, ...seedsFrom(firstSeedWithPurges, byDepth(3, 14, 1000))])
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
    expect(result.statistics.has('purged room')).toBe(true)
  },
)

test.skipIf(only !== undefined)(
  'schedules with undo in editors satisfy the oracle',
  { timeout: 60_000 * byDepth(2, 14, 1000), tags: ['search'] },
  async () => {
    const result = await search(seedsFrom(firstSeedWithEditors, byDepth(2, 14, 1000)))
    expect(summaryOf(result), 'Replay a seed with MELDKIT_OUTBOX_SEED').toEqual([])
    expect(result.statistics.has('undo in the editor of a row')).toBe(true)
  },
)

describe.skipIf(only !== undefined)('with very low thresholds', () => {
  // Twelve seeds in a row extend schedules of all kinds.
  const first = seedsFrom(firstSeedWithAge, byDepth(12, 60, 2000))
  // Each of these has found a fault.
  const found = [10_000_128, 10_000_141, 10_000_188, 10_000_234, 10_000_473, 10_000_667, 10_000_779]
  const seeds = shareOf('seeds with low thresholds', new Set([...first, ...found]))

  test.each(seeds)(
    'the seed %i writes snapshots, compacts, hashes past writers, and satisfies the oracle',
    async seed => {
      const schedule = scheduleOf(seed)
      const { findings, statistics } = await runSchedule(schedule)
      expect(findings, 'Replay the seed with MELDKIT_OUTBOX_SEED').toEqual([])
      expect(['snapshot', 'compacted', 'hash matched'].filter(note => !statistics.has(note))).toEqual([])
    },
    120_000,
  )
})

describe.skipIf(only !== undefined)('the model finds that', { tags: ['search'] }, () => {
  /** The seeds that have passed without a mistake. Several mutants share one. */
  const passed = new Set<number>()
  test.each([...mutants, ...ageMutants].map(mutant => [mutant.name, mutant] as const))(
    '%s',
    async (_, { seed: known, apply, kind }) => {
      // A change of the protocol can shift the timing of a run, so later seeds may stand in for the known one.
      for (const seed of seedsFrom(known, 300)) {
        const restore = apply()
        const { findings } = await runSchedule(scheduleOf(seed), kind).finally(restore)
        // These mutants test the oracle, so a broken invariant does not count.
        if (!findings.some(finding => (kind ? finding.kind === kind : finding.kind !== 'invariant'))) continue
        if (seed !== known) console.log(`The seed ${seed} stands in for ${known}. Put it into mutants.ts to save time.`)
        if (passed.has(seed)) return
        expect((await runSchedule(scheduleOf(seed))).findings, `seed ${seed} without the mistake`).toEqual([])
        passed.add(seed)
        return
      }
      expect.fail('No seed shows the mistake.')
    },
    600_000,
  )
})

test.runIf(only !== undefined)(
  'the seed of MELDKIT_OUTBOX_SEED',
  async () => {
    const story = await replay(Number(only), 300_000)
    console.log(story)
    expect(story.includes('WRONG')).toBe(false)
  },
  600_000,
)
