// A plausible mistake for each invariant of partial sync.

import type { invariants } from '../partial-sync'
import type { Mutants } from './mutant'
import { brokenDownload, importedRows, movingWindow, newReadList } from './row-scripts'

export const partialSyncMutants: Mutants<typeof invariants> = {
  'Confirmed state has no rows of a map that has some in `table`.': {
    name: 'imported rows stay in confirmed state',
    path: 'protocol/partial-sync/receive.ts',
    original: 'moveImported(draft)',
    mutated: 'undefined',
    run: importedRows,
  },
  'A row that a pending change touches stays in `table` or in `kept`.': {
    name: 'a patch drops a row with a pending change',
    path: 'protocol/partial-sync/cache.ts',
    original: 'pinned.has(id) || isUndoable',
    mutated: 'isUndoable',
    run: movingWindow,
  },
  'The row at the cut of a loaded window is in `table`.': {
    name: 'no row moves up when another leaves a window',
    path: 'protocol/selection/selection.ts',
    original: 'other && isSameCut(other.cut, filter.cut)',
    mutated: 'other',
    run: movingWindow,
  },
  'A row is kept only while an entry in the outbox touches it, or `written` names it.': {
    name: 'a dropped row is kept for good',
    path: 'protocol/partial-sync/cache.ts',
    original: 'pinned.has(id) || isUndoable',
    mutated: 'true',
    run: movingWindow,
  },
  'Each kept row is stale.': {
    name: 'a kept row counts as up to date',
    path: 'protocol/partial-sync/stale-rows.ts',
    original: 'Array.from(kept.values(), ([, key]) => staleHashOf(key))',
    mutated: '[]',
    run: movingWindow,
  },
  'Except during a reset, `seen` has exactly the dots of confirmed state.': {
    name: 'only a patch updates the cache',
    path: 'protocol/partial-sync/receive.ts',
    original: 'cache.seen === confirmedOf(context, of).seen',
    mutated: 'true',
    run: movingWindow,
  },
  'The cache is not written while a change of confirmed state waits for the next write.': {
    name: 'rows are saved before the other fields',
    path: 'protocol/partial-sync/records.ts',
    original: 'context[of].disk.gathered !== undefined',
    mutated: 'false',
    run: movingWindow,
  },
  'Except during a reset, each patch belongs to a handshake whose sync is running.': {
    name: 'half a patch outlasts its connection',
    path: 'protocol/partial-sync/receive.ts',
    original: 'current.length < patches.length',
    mutated: 'false',
    run: brokenDownload,
  },
  'A series has `pause` exactly if the sync of its handshake has ended.': {
    name: 'a break does not pause a series',
    path: 'protocol/partial-sync/part.ts',
    original: 'trackProgress(context, of, before)',
    mutated: 'undefined',
    run: brokenDownload,
  },
  'Each filter that a subscriber, a sink or a neighbor uses is asked for, or is in `refused`.': {
    name: 'a new filter waits for the next handshake',
    path: 'protocol/partial-sync/demand.ts',
    original: 'rows.own === before?.own',
    mutated: 'before !== undefined',
    run: movingWindow,
  },
  'A filter is asked for only while it is in `own`, `written`, `theirs`, `sinks` or `parked`.': {
    name: 'only a new filter updates the request',
    path: 'protocol/partial-sync/demand.ts',
    original: 'rows.own === before?.own',
    mutated: 'before !== undefined && rows.own.size <= before.own.size',
    run: movingWindow,
  },
  'A sink with a queue or a due stream is in `due`, and one with a queue is held.': {
    name: 'a sink with unsent portions is not held',
    path: 'protocol/partial-sync/send.ts',
    original: 'queue.length > 0 || streamsOf(patched).some(({ isDue }) => isDue)',
    mutated: 'streamsOf(patched).some(({ isDue }) => isDue)',
    run: brokenDownload,
  },
  'Unless its sink is held, a stream in the mode `next` serves only filters that the sink wants.': {
    name: 'a server ignores that a filter has ended',
    path: 'protocol/partial-sync/patch.ts',
    original: '!isNamed && stream.holdings.get(reader.map)?.selection.wanted',
    mutated: 'stream.holdings.get(reader.map)?.selection.wanted',
    run: movingWindow,
  },
  'Each window that this store counts has the right cut for `base`, or else for the current version.': {
    name: 'a row that moves is counted twice',
    path: 'protocol/selection/count.ts',
    original: 'Number(to !== undefined) - Number(from !== undefined)',
    mutated: 'Number(to !== undefined)',
    run: movingWindow,
  },
  'The portions of a series are numbered without a gap.': {
    name: 'a series counts patches instead of portions',
    path: 'protocol/partial-sync/series.ts',
    original: 'endOf(series.patches.at(-1) as PinnedPatch)',
    mutated: 'series.patches.length',
    run: brokenDownload,
  },
  'If `holders` is set, it has the current selection of each sink for each of its maps.': {
    name: 'the index of the sinks misses a window that moves',
    path: 'protocol/partial-sync/send.ts',
    original: 'sent.has(holder.peer)',
    mutated: 'false',
    run: movingWindow,
  },
  'Each peer of a copy syncs its class with no other machine.': {
    name: 'a peer stays with the copy for its old permissions',
    path: 'protocol/replicated/partial-copies.ts',
    original: "input.kind === 'disconnected'",
    mutated: 'false',
    run: newReadList,
  },
  'A copy with peers has the dots of confirmed state, or some of them if it `isQuiet`.': {
    name: 'every copy skips the changes of hidden fields',
    path: 'protocol/replicated/partial-copies.ts',
    original: 'copy.isQuiet && hasNoEffect(copy, own)',
    mutated: 'hasNoEffect(copy, own)',
    run: newReadList,
  },
}
