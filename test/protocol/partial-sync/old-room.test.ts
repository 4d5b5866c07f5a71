// A client with some rows of an old room gets no past writers, and still never shows what one of them has removed.

import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { loadMutants, rangeOf, type SourceMutant } from '../../support/source-mutants'
import * as stories from './old-room'

type Stories = typeof stories
const olderSchema = stories.layouts['only a map']

interface Case {
  readonly title: string
  readonly check: (run: Stories) => Promise<void>
  /** The mistakes that it must catch. */
  readonly mutants?: readonly (readonly [path: string, original: string, mutated: string])[]
  readonly isQuick?: boolean
}

const kept = 'protocol/replicated/kept-writers.ts'
const copies = 'protocol/replicated/partial-copies.ts'
const decode = 'protocol/outbox/repair/server-decode.ts'
const lists = 'protocol/partial-sync/writer-lists.ts'
const records = 'protocol/partial-sync/writer-records.ts'
const takeOver = 'protocol/outbox/repair/tab-take-over.ts'
const reviews = 'protocol/partial-sync/review-writers.ts'

const loads = (loading: stories.Loading, how: string, mutants: Case['mutants'] = []): Case => ({
  title: `a first load does not grow with the visits: ${loading.layout}${how}`,
  async check(run) {
    const { bytes, ...rest } = await run.firstLoads(loading)
    expect(rest).toEqual({ tasks: ['task 37', 'task 38', 'task 39'], errors: [] })
    expect(bytes[1]).toBeLessThan(1.15 * bytes[0]!)
  },
  mutants,
})

const staysCheap =
  (...setting: Parameters<Stories['dailyVisits']>): Case['check'] =>
  async run => {
    const { early, late, errors } = await run.dailyVisits(...setting)
    expect(errors).toEqual([])
    expect(late).toBeLessThan(1.15 * early)
  }

const losesTag = (isWatched: boolean, interlude: keyof typeof stories.interludes): Case['check'] => {
  return async run =>
    expect(await run.returningDevice(isWatched, interlude)).toEqual({ before: ['urgent'], after: [], errors: [] })
}

const tabsAgree = (isWatched: boolean, serverSchema?: object): Case['check'] => {
  return async run =>
    expect(await run.twoTabs(isWatched, serverSchema && run.layouts['only a map'])).toEqual({
      offline: [],
      online: [[], []],
      hasEdit: true,
      errors: [],
    })
}

const keepsState =
  (...setting: Parameters<Stories['meetsVoidedWriter']>): Case['check'] =>
  async run => {
    const { bytes, ...rest } = await run.meetsVoidedWriter(...setting)
    expect(rest).toEqual({ hasMet: true, errors: [] })
    expect(bytes).toBeLessThan(4000)
  }

const staysEditable =
  (losses: stories.TwoLosses): Case['check'] =>
  async run =>
    expect(await run.twoLosses(losses)).toEqual({
      before: { tags: ['urgent'], at: 11 },
      after: { tags: [], at: 99 },
      rejections: [],
    })

const cases: readonly Case[] = [
  loads({ layout: 'only a map' }, '', [[copies, 'withoutUnsaved(context, of, version.seen)', 'disk.saved']]),
  loads({ layout: 'only a causal map' }, ''),
  loads({ layout: 'only a map', hasRule: true }, ', under a read rule'),
  loads({ layout: 'a map beside other fields' }, ''),
  loads({ layout: 'a map beside other fields', isWatched: true }, ', whose writers were always listed', [
    [lists, 'subtractContexts(news, unrelated).ids', 'news.ids'],
  ]),
  loads({ layout: 'a map beside other fields', history: false }, ', without history', [
    [copies, 'withWriters(all, list.dots)', 'all'],
  ]),
  loads({ layout: 'a causal map beside other fields', hasRule: true }, ', under a read rule'),
  {
    title: 'the visit of a device does not grow with the rows that it once held',
    check: staysCheap(false),
    mutants: [[reviews, 'hasDots(review.needless)', 'false']],
  },
  {
    title: 'the visit of a device does not grow with the writers of a field that it holds whole',
    check: staysCheap(true),
  },
  {
    title: 'neither does it if the server keeps all those writers',
    check: staysCheap(true, true),
    mutants: [[reviews, 'countReplicas(theirs) < fewPastWriters(settings)', 'true']],
  },
  {
    title: 'a first load does not grow with the past writers of a field that is held whole',
    async check(run) {
      const { early, late, tags, errors } = await run.busyTags(1)
      expect({ tags, errors }).toEqual({ tags: ['17'], errors: [] })
      expect(late).toBeLessThan(1.05 * early)
    },
    mutants: [[lists, 'isWorthReset(settings, list, successor)', 'false']],
  },
  {
    title: 'a client does not fetch long notes again to be rid of a few writers',
    async check(run) {
      const { early, visit, errors } = await run.busyTags(50_000)
      expect(errors).toEqual([])
      expect(visit).toBeLessThan(early / 4)
    },
    mutants: [[lists, 'factors.needlessPerByte * wholeBytes', '0']],
  },
  {
    title: 'a client with some rows restores a removal to a backup from the week before its cutoff was used',
    check: async run => expect(await run.restoredBeforeSuccessor()).toEqual({ lists: [2, 1], tags: [], errors: [] }),
    mutants: [[lists, 'isOlder(context, successor, settings.pastAfterMs)', 'true']],
  },
  {
    title: 'a first load and a reconnect do not grow with rejected changes, and those cause no handshake',
    async check(run) {
      const { loads, reconnects, visits, errors } = await run.manyVoids('a rejected change', false)
      expect(errors).toEqual([])
      expect(loads[1]).toBeLessThan(loads[0]! + 200)
      expect(reconnects[1]).toBeLessThan(reconnects[0]! + 200)
      expect(visits[1]).toBeLessThan(reconnects[1]! / 2)
    },
    mutants: [
      ['protocol/outbox/server/voids-to-send.ts', '!kept', 'true'],
      [kept, 'contextLeq(seen, ledgerIn(context, of).voids)', 'false'],
    ],
  },
  {
    title: 'a reconnect does not grow with the rejected changes of listed writers',
    async check(run) {
      const { reconnects, errors } = await run.manyVoids('a rejected change', true)
      expect(errors).toEqual([])
      expect(reconnects[1]).toBeLessThan(reconnects[0]! + 200)
    },
    mutants: [['protocol/outbox/common/shared-past.ts', 'edit(ledger.voids, lists.voids)', 'ledger.voids']],
  },
  ...[false, true].map(
    (areListed): Case => ({
      title: `a reconnect does not grow with the fast clocks of ${areListed ? 'listed' : 'past'} writers`,
      async check(run) {
        const { loads, reconnects, errors } = await run.manyVoids('a fast clock', areListed)
        expect(errors).toEqual([])
        expect(reconnects[1]).toBeLessThan(reconnects[0]! + 200)
        if (!areListed) expect(loads[1]).toBeLessThan(loads[0]! + 200)
      },
      mutants: areListed
        ? []
        : [['protocol/outbox/server/voids-to-send.ts', 'disputeVoids(voids)', "entriesWithPrefix(voids, '~')"]],
    }),
  ),
  {
    title: 'a client learns of an old rejection before a row of its writer, and so does not reset',
    check: keepsState('a rejected change', 'in a row'),
    mutants: [['protocol/partial-sync/send.ts', 'revealVoids(context, peer, item.of, item.rows.seen)', 'undefined']],
  },
  {
    title: 'a client learns of an old rejection before a tag of its writer, and so does not reset',
    check: keepsState('a rejected change', 'in a whole field'),
    mutants: [[copies, 'hasDots(newWriters)', 'false']],
  },
  {
    title: 'a client learns of a fast clock before a row of its writer, and so does not reset',
    check: keepsState('a fast clock', 'in a row'),
    mutants: [['protocol/outbox/common/post-voids.ts', '!hasDots(dots)', "dots.ids.every(id => id[0] === '~')"]],
  },
  {
    title: 'a client learns of a fast clock before a tag of its writer, and so does not reset',
    check: keepsState('a fast clock', 'in a whole field'),
  },
  {
    title: 'a client learns of an old rejection when it submits that change',
    check: async run =>
      expect(await run.submitsRejected()).toEqual({
        before: ['mine', 'spam'],
        after: [['mine'], ['mine']],
        errors: [],
      }),
    mutants: [
      [
        'protocol/outbox/server/receive-submit.ts',
        'revealVoids(inbound.context, inbound.from, inbound.of, delta.seen)',
        'undefined',
      ],
    ],
  },
  {
    title: 'a client learns of its own fast clock when it submits that change again, and so does not reset',
    async check(run) {
      const { bytes, ...rest } = await run.submitsRestamped()
      expect(rest).toEqual({ dates: [-2, -2], pending: 0, errors: [] })
      expect(bytes).toBeLessThan(4000)
    },
    mutants: [['protocol/outbox/common/post-voids.ts', '!hasDots(dots)', "dots.ids.every(id => id.startsWith('~'))"]],
  },
  {
    title: 'a tab learns of the rejection of its change from a new tab offline',
    check: async run =>
      expect(await run.meetsRejectedTab()).toEqual({ tags: [['fine'], ['fine']], rejections: 1, errors: [] }),
    mutants: [['protocol/partial-sync/shared-writers.ts', 'cachedVoidsOf(voids, seen, cacheKey)', 'emptyContext()']],
  },
  {
    title: 'tabs from before and after a fast clock sync offline',
    check: async run => expect(await run.tabsAfterFastClock()).toEqual({ tags: ['hasty', 'offline'], errors: [] }),
    mutants: [['protocol/outbox/common/markers.ts', 'markers.size === 0', 'true']],
  },
  {
    title: 'the hash of a connected client stays right if an idle writer continues in other rows',
    async check(run) {
      const { before, after, errors } = await run.idleWriterContinues()
      expect(errors).toEqual([])
      expect(after).toBeLessThan(before + 200)
    },
    mutants: [
      ['protocol/partial-sync/shared-writers.ts', 'joinReplicaMaps(last, changed, (_, value) => value)', 'last'],
    ],
  },
  {
    title: 'a returning device loses a tag that a listed writer has removed',
    check: losesTag(true, 'nothing'),
    mutants: [
      [lists, 'possibleWriters(context, settings[of].type, list)', 'namedIn(settings[of].type, replica, list.omitted)'],
    ],
  },
  {
    title: 'a returning device loses a tag that was removed before the cutoff',
    check: losesTag(false, 'nothing'),
    mutants: [[kept, 'kept?.cutoff ?? emptyContext()', 'emptyContext()']],
    isQuick: true,
  },
  {
    title: 'a returning device loses a tag that an earlier release of the server has removed',
    check: losesTag(true, 'an earlier release writes beside them'),
    mutants: [[records, 'read(writersPrefix + head.of, number) === dotsOf(head.of)', 'true']],
  },
  {
    title: 'a returning device loses a removed tag after a page of the list is lost',
    check: losesTag(true, 'one of their pages is lost'),
    mutants: [[records, 'countReplicas(writers) === count', 'true']],
  },
  {
    title: 'a returning device loses a removed tag after the list is damaged',
    check: losesTag(true, 'they are damaged'),
  },
  { title: 'an old tab does not give a new one a tag that a listed writer has removed', check: tabsAgree(true) },
  { title: 'an old tab does not give a new one a tag that was removed before the cutoff', check: tabsAgree(false) },
  {
    title: 'an old tab does not give a new one the tag of an emptied field that the server does not know',
    check: tabsAgree(false, olderSchema),
    mutants: [[kept, 'emptyCutoff()', 'emptyContext()']],
  },
  {
    title: 'a tab keeps its rows when it takes over a storage from before the cutoff, and no removed tag stays',
    check: async run =>
      expect(await run.takesOverOldStorage()).toEqual({
        tasks: expect.arrayContaining(['task 8', 'task 9', 'task 10']),
        tags: [[], []],
        errors: [],
      }),
    mutants: [
      [takeOver, 'agrees || isMixed', 'agrees'],
      [takeOver, 'withVoids(ledger, mixedCutoff())', 'ledger'],
    ],
  },
  {
    title: 'clients with some rows restore a removal that came after the start of the list',
    async check(run) {
      const later = ['later']
      expect(await run.restoredBackup(true)).toEqual({ early: later, last: [later, later, later, later], errors: [] })
    },
  },
  {
    title: 'after a backup from before the cutoff, they restore their tags, and a complete client the removal',
    async check(run) {
      const { early, ...rest } = await run.restoredBackup(false)
      expect(early).toContain('later')
      expect(rest).toEqual({ last: Array(4).fill(['later']), errors: [] })
    },
    mutants: [[decode, 'knowsCutoffs(context, repair)', 'true']],
  },
  {
    title: 'a complete client also restores the removal in a field that the server does not know',
    async check(run) {
      const { last, errors } = await run.restoredBackup(false, run.layouts['only a map'])
      expect({ last, errors }).toEqual({ last: [[], [], [], []], errors: [] })
    },
  },
  {
    title: 'what a client with some rows returns after two losses can be edited',
    check: staysEditable({ first: 'beforeCutoff' }),
    mutants: [[decode, 'returnedIn(repair.ledger)', 'emptyContext()']],
  },
  {
    title: 'what a complete client returns after two losses can be edited',
    check: staysEditable({ first: 'beforeCutoff', secondBy: {} }),
  },
  {
    title: 'a row that a complete client returns after two losses can be edited',
    check: staysEditable({ first: 'afterCutoff', secondBy: {} }),
  },
  {
    title: 'a tag that returns after two losses can be edited, although the first loss has left the notes incomplete',
    check: staysEditable({ first: 'afterCutoff', firstBy: { onDemand: ['tasks'], credentials: 'tagger' } }),
    mutants: [[decode, 'commonDots(unsure, held)', 'emptyContext()']],
  },
  {
    title: 'a late removal of a tag from before the cutoff leaves a storage that opens',
    check: async run => expect(await run.lateRemoval()).toEqual({ hasTask: true, tags: ['later'], errors: [] }),
    mutants: [[copies, 'needsOtherWriters(context, copy, own)', 'false']],
  },
  {
    title: 'an export from before the cutoff does not bring a removed tag back',
    check: async run => expect(await run.oldExport()).toEqual({ tags: [], errors: [] }),
    mutants: [['protocol/outbox/client/carry-over.ts', '!sameContexts(own, cutoffsIn(voids))', 'false']],
  },
  {
    title: 'a saved deletion can be undone after a reset',
    check: async run => expect(await run.lateUndo('a reset')).toEqual({ isBack: true, errors: [] }),
    mutants: [['protocol/partial-sync/extra-writers.ts', 'latestWritersOf(version, peer)', '[]']],
  },
  {
    title: 'a saved deletion can be undone after some weeks',
    check: async run => expect(await run.lateUndo('some weeks')).toEqual({ isBack: true, errors: [] }),
    mutants: [[reviews, 'latestWritersOf(version, context.self)', '[]']],
  },
  {
    title: 'a tab that stays connected while its room becomes old syncs with a new tab offline',
    check: async run =>
      expect(await run.lastingTab()).toEqual({ tasks: expect.arrayContaining(['offline', 'task 10']), errors: [] }),
    mutants: [[copies, '!sameContexts(voidOf(other), voidOf(kept))', 'false']],
  },
]

for (const { title, check, isQuick } of cases) test(title, isQuick ? {} : slow, () => check(stories))

const mutants = cases.flatMap(({ check, mutants = [] }) =>
  mutants.map(([path, original, mutated]) => ({ name: `${mutated} for ${original}`, path, original, mutated, check })),
) satisfies SourceMutant[]

test('the mistakes fit the source', () => {
  for (const mutant of mutants) expect(rangeOf(mutant)).toHaveLength(2)
})

describe('a story catches the mistake', slow, () => {
  let loaded: ReturnType<typeof loadMutants<Stories>> | undefined
  test.each(mutants)('$name', async ({ name, check }) => {
    loaded ??= loadMutants<Stories>('test/protocol/partial-sync/old-room.ts', mutants)
    const withMutant = await loaded
    await expect(withMutant(name, check)).rejects.toThrow(/^expected /)
  })
})
