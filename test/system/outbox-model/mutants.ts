// Plausible mistakes in the outbox. Each replaces one function of src/ with a wrapper while the model runs.

import { emptyContext, merge } from 'meldkit'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { getOf } from '../../../src/clocks/replica-map'
import * as callOrder from '../../../src/guarantees/actions/call-order'
import * as ledger from '../../../src/protocol/base/ledger'
import { followerOf, post, savedOf, setFollower } from '../../../src/protocol/kernel/outbox-context'
import * as unsaved from '../../../src/protocol/outbox/client/unsaved'
import * as otherServers from '../../../src/protocol/outbox/common/other-servers'
import { deciding } from '../../../src/protocol/outbox/deciding'
import * as settleStep from '../../../src/protocol/outbox/rejections/rebase-entry'
import * as checks from '../../../src/protocol/outbox/server/checks'
import * as savedReports from '../../../src/protocol/outbox/server/saved-reports'
import * as rowCache from '../../../src/protocol/partial-sync/cache'
import * as rowUpdates from '../../../src/protocol/partial-sync/updates'
import * as counts from '../../../src/protocol/selection/count'
import * as filters from '../../../src/protocol/selection/filter'
import * as rights from '../../../src/protocol/selection/rights'
import * as search from '../../../src/protocol/selection/search'
import * as shownRows from '../../../src/protocol/selection/shown-rows'
import { replicaOf } from '../../../src/replica/replica'
import * as settle from '../../../src/replica/settle'
import * as undoAfterVoid from '../../../src/replica/undo-after-void'
import * as feedContent from '../../../src/rooms/feeds/content'
import * as owner from '../../../src/runtime/access/owner'
import { OfferedBlocks } from '../../../src/runtime/connections/transfers/offered-blocks'
import * as onDisk from '../../../src/runtime/persistence/on-disk'
import * as holderWatch from '../../../src/store/holder-watch'
import { Ownership } from '../../../src/store/ownership'
import * as spareFinder from '../../../src/store/spare-finder'
import * as counterRows from '../../../src/types/counter-rows'
import type { Finding } from './history'
import {
  firstSeedOfSeveral,
  firstSeedWithFeed,
  firstSeedWithLists,
  firstSeedWithSleep,
  firstSeedWithSwitches,
} from './schedule'

export interface Mutant {
  readonly name: string
  /** A seed that shows the mistake. */
  readonly seed: number
  /** Makes the mistake, and returns a function that removes it. */
  readonly apply: () => () => void
  /** The finding that it must cause. Default: any. */
  readonly kind?: Finding['kind']
}

/** Vitest reads an import from its module on each call, so other modules call the replacement too. */
export const replacing =
  <Module extends object, Name extends keyof Module>(
    module: Module,
    name: Name,
    wrap: (real: Module[Name]) => Module[Name],
  ) =>
  (): (() => void) => {
    const real = module[name]
    Object.defineProperty(module, name, { value: wrap(real) })
    return () => void Object.defineProperty(module, name, { value: real })
  }

export const mutants: readonly Mutant[] = [
  {
    name: 'a spare is deleted before its data is saved elsewhere',
    seed: firstSeedWithSleep + 25,
    kind: 'lost',
    apply: replacing(spareFinder, 'spareFinder', real => (...args) => {
      const finder = real(...args)
      const started: typeof finder.started = (found, merged) => {
        const complete = finder.started(found, merged)
        void finder.release(true)
        return complete
      }
      return { ...finder, started }
    }),
  },
  {
    name: 'a tab never suspects the holder of its storage',
    seed: firstSeedWithSleep + 1,
    kind: 'stalled',
    apply: replacing(holderWatch, 'watchHolder', real => (clock, instance) => real(clock, instance, () => {})),
  },
  {
    name: 'a child row is sent without asking for its parent',
    seed: 6_000_064,
    kind: 'leak',
    apply: replacing(rights, 'rightsIn', real => (version, rule) => ({ ...real(version, rule), parent: undefined })),
  },
  {
    name: 'a window shows the rows of other filters past its end',
    seed: 6_000_149,
    kind: 'gap',
    apply: replacing(shownRows, 'shownRowsOf', real => filter => {
      const right = real(filter)
      const uncut = real(filter)
      return held => ({ ...uncut({ ...held, cut: undefined }), total: right(held).total })
    }),
  },
  {
    name: 'a window sorts only by its first property',
    seed: firstSeedWithLists,
    kind: 'gap',
    apply: replacing(
      filters,
      'compareIn',
      real => (filter, a, b) => real({ ...filter, descending: filter.descending.slice(0, 1) }, a, b),
    ),
  },
  {
    name: 'a total keeps counting the rows that have left',
    seed: 6_000_065,
    kind: 'wrong total',
    apply: replacing(
      counts,
      'countAfter',
      real =>
        function* (old, ...rest) {
          const count = yield* real(old, ...rest)
          return { ...count, total: Math.max(count.total, old.count.total) }
        },
    ),
  },
  {
    name: 'child rows stay when their parent becomes hidden',
    seed: 6_000_149,
    kind: 'orphan',
    apply: replacing(
      search,
      'hiddenOrRevealed',
      real => (within, change, was, now) => real(within, change, { ...was, parent: undefined }, now),
    ),
  },
  {
    name: 'joined changes are judged by the membership before the first',
    seed: 6_000_149,
    kind: 'misjudged',
    apply: replacing(
      checks,
      'problemOf',
      real => (inbound, before, after, delta, isWhole, checking) =>
        real(inbound, before, after, delta, isWhole, { ...checking, isJoined: false }),
    ),
  },
  {
    name: 'a room client takes an accepted change for a saved one',
    seed: 5_000_007,
    kind: 'unsent',
    apply: replacing(unsaved, 'countUnsaved', real => state => {
      const { eventual, causal } = state.outbox
      return eventual.follower?.hasPending || causal.follower?.hasPending ? real(state) : 0
    }),
  },
  {
    name: 'a second tab takes its memory for the disk',
    seed: 5_000_007,
    kind: 'false receipt',
    apply: replacing(onDisk, 'onDisk', () => (node, of) => savedOf(node.shell.state, of)),
  },
  {
    name: 'a change overtakes a queued call',
    seed: 5_000_010,
    kind: 'out of order',
    apply: replacing(callOrder, 'moveFence', () => () => {}),
  },
  {
    name: 'a long message starts over after each break',
    seed: 4_002_006,
    kind: 'unfinished',
    apply: replacing(OfferedBlocks.prototype, 'add', () => () => {}),
  },
  {
    name: 'pending changes are sent as the next user',
    seed: firstSeedWithSwitches,
    kind: 'wrong user',
    apply: replacing(owner, 'isOtherUser', () => () => false),
  },
  {
    name: 'a tab syncs with the tab of another user',
    seed: firstSeedWithSwitches + 2,
    kind: 'leak',
    apply: replacing(Ownership.prototype, 'meetNeighbor', () => () => true),
  },
  {
    name: 'the next user opens a storage as it is',
    seed: firstSeedWithSwitches,
    kind: 'leak',
    apply: replacing(Ownership.prototype, 'claim', () => session => ({ session, owner: owner.guest, commit() {} })),
  },
  {
    name: 'a feed misses a changed row',
    seed: firstSeedWithFeed,
    apply: replacing(
      feedContent,
      'changedKeys',
      real =>
        (...args) =>
          real(...args).slice(1),
    ),
  },
  {
    name: 'later entries are not rebased',
    seed: 2,
    apply: replacing(settle, 'rebaseDelta', () => (_, change) => change),
  },
  {
    // Without placeholders on both sides nothing goes wrong, because the rebase then gives insertions new neighbors.
    name: 'the server publishes a rejection without its placeholder',
    seed: 125,
    apply: replacing(
      checks,
      'safePlaceholder',
      real => (inbound, before, change) =>
        real(inbound, before, settle.emptyChange(inbound.settings[inbound.of].type, change)),
    ),
  },
  {
    name: 'the placeholder of a rejected change keeps its content',
    seed: 1,
    apply: replacing(checks, 'safePlaceholder', () => ({ settings, of }, before, delta) => ({
      delta,
      after: merge(settings[of].type, before, delta),
    })),
  },
  {
    name: 'the undo of a rejected change is kept',
    seed: 81,
    apply: replacing(
      settleStep,
      'rebased',
      real => (type, pass, entry) => real(type, pass, { ...entry, undoes: undefined }),
    ),
  },
  {
    name: 'an undo restores what a rejected change had written',
    seed: 15,
    apply: replacing(undoAfterVoid, 'undoRevealsVoid', () => () => false),
  },
  {
    name: 'a rejection is published before it is saved',
    seed: 6,
    apply: replacing(deciding, 'receiveSubmit', real => (inbound, submit) => {
      const { settings, of } = inbound
      real({ ...inbound, settings: { ...settings, [of]: { ...settings[of], isVolatile: true } } }, submit)
    }),
  },
  {
    name: 'an entry is dropped before the server has saved it',
    seed: 25,
    apply: replacing(
      savedReports,
      'addAwaited',
      () =>
        ({ context, from, of }, dots) =>
          post(context, from, { kind: 'saved', of, dots, by: [] }),
    ),
  },
  {
    name: 'the server ignores repairs',
    seed: 18,
    apply: replacing(deciding, 'receiveRepair', () => () => {}),
  },
  {
    name: 'a partial repair does not record what is still lost',
    seed: 2,
    apply: replacing(ledger, 'ledgerOf', real => (voids, fields) => real(voids, fields, () => emptyContext())),
  },
  {
    name: 'a server rejects a change without asking the other servers',
    seed: 1_000_280,
    apply: replacing(otherServers, 'hasEqualServers', () => () => false),
  },
  {
    name: 'an edge passes on forbidden entries',
    seed: firstSeedOfSeveral,
    apply: replacing(deciding, 'checkAtEdge', () => (_, __, entry) => entry),
  },
  {
    name: 'a changed row is sent without asking the read rule',
    seed: 2_000_014,
    kind: 'leak',
    apply: replacing(rowUpdates, 'nextUpdate', real => (reader, span, { selection }, after, writers) => {
      const rights = { rule: { field: reader.map.name }, filters: undefined, parent: undefined }
      return real(reader, span, { selection: { ...selection, rights } }, { ...after, rights }, writers)
    }),
  },
  {
    name: 'the rows of a new filter are not sent',
    seed: 2_000_012,
    kind: 'diverged',
    apply: replacing(rowUpdates, 'nextUpdate', real => (reader, span, { selection }, after, writers) => {
      const filters = [...selection.filters, ...after.filters]
      return real(reader, span, { selection: { ...selection, filters } }, after, writers)
    }),
  },
  {
    name: 'a writer keeps counting after it has lost the row with its total',
    seed: 2_000_159,
    kind: 'lost',
    apply: replacing(rowCache, 'finish', real => (draft, isLive) => {
      const { id } = followerOf(draft.context, draft.of).shown
      real(draft, isLive)
      const { shown } = followerOf(draft.context, draft.of)
      setFollower(draft.context, draft.of, { shown: replicaOf(id, shown, shown.log) })
    }),
  },
  {
    name: 'a new writer takes over the totals of the old one',
    seed: 2_000_005,
    kind: 'doubled',
    apply() {
      const earlier = new Map<ReplicaId, ReplicaId>()
      const restorers = [
        replacing(rowCache, 'finish', real => (draft, isLive) => {
          const { id } = followerOf(draft.context, draft.of).shown
          real(draft, isLive)
          const next = followerOf(draft.context, draft.of).shown.id
          if (next !== id) earlier.set(next, id)
        })(),
        replacing(counterRows, 'addCount', real => (scope, by) => {
          const old = getOf(scope.peek(), scope.writer) ? undefined : earlier.get(scope.writer)
          real(scope, by + ((old && getOf(scope.peek(), old)?.sum) || 0))
        })(),
      ]
      return () => restorers.forEach(restore => void restore())
    },
  },
]
