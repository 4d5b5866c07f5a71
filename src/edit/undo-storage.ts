/**
 * Keeps undo histories in the store's storage: a journal for each field, written together with the data.
 */

import { highestOf } from '../clocks/causal-context'
import { shownOf } from '../protocol/kernel/outbox-context'
import type { WrittenRows } from '../protocol/partial-sync/part'
import { hasSomeRows } from '../protocol/state/partial-state'
import { schemasOf } from '../protocol/state/schema-state'
import type { StoreContext } from '../runtime/context'
import type { UndoRecords } from '../runtime/persistence/disk'
import { shownFields } from '../runtime/plan'
import { soon } from '../runtime/platform'
import { emptyJournal, type Journal, keysOfEdit, readRecord, type Update, updateFor, writeRecord } from './undo-journal'
import { addSteps, hasEdit, type Recorder, type Step, type Steps, type Track } from './undo-state'

/** A journal is rewritten once it has grown by the size of its first record, plus this. */
const slackBytes = 16_384
/** The storage's overhead for each record. */
const overheadBytes = 64

/** A journal in the storage. */
interface Stored {
  readonly journal: Journal
  readonly keys: string[]
  /** The bytes that may be appended before it is rewritten. */
  room: number
}

interface Saving {
  readonly recorder: Recorder
  readonly stored: Map<Track, Stored>
  /** The storage in use; undefined while there is none. */
  records?: UndoRecords | undefined
  /** Keys that the next write deletes. */
  readonly stale: string[][]
}

type Changes = Map<string, Uint8Array | undefined>

/** Loads the stored steps of fields that are newly recorded, and saves all histories from now on. */
export function saveUndo(recorder: Recorder): void {
  recorder.save ??= startSaving(recorder)
  recorder.save()
}

function startSaving(recorder: Recorder): () => void {
  const { context, tracks } = recorder
  const saving: Saving = { recorder, stored: new Map(), stale: [] }
  let hasStorage = false
  let found: ReturnType<typeof keysIn> = []
  const keysOf = (isWanted: (field: string) => boolean): string[] =>
    found.filter(each => isWanted(each.name)).map(each => each.key)

  function save(): void {
    const records = context.currentNode().disk.undo
    // A store that had to wait for its storage finds the saved steps once it gets it.
    context.undoRecords ??= records
    if (context.undoRecords && !hasStorage) {
      hasStorage = true
      saving.records = context.undoRecords
      saving.stored.clear()
      found = keysIn(saving.records)
      numberAfter(recorder, found.at(-1)?.number ?? 0)
      const names = shownFields(context.plan.local).map(field => field.name)
      saving.stale.push(keysOf(name => !names.includes(name) || isHidden(context, name)))
    }
    for (const track of tracks.values()) {
      const isNew = !saving.stored.has(track)
      if (isNew)
        load(
          saving,
          track,
          keysOf(name => name === track.place.name),
        )
      const isOutdated = isPartial(context, track) && !saving.stored.get(track)?.journal.isPartial
      if (isOutdated) keepRows(context, track)
      if (isOutdated || (isNew && saving.records !== context.undoRecords)) restart(saving, track)
      if (isHidden(context, track.place.name)) for (const step of allSteps(track.stack)) step.edits.delete(track)
    }
    soon(() => context.watchers.notify())
    if (records !== saving.records) {
      saving.records = records
      saving.stale.push(keysIn(records).map(each => each.key))
      for (const track of tracks.values()) restart(saving, track)
    }
    if (!records) return
    records.collect = (changes, token) => {
      if (records === context.currentNode().disk.undo) collect(saving, changes, token)
    }
    records.write()
  }
  context.watchers.watch(() => context.currentNode()).subscribe(save)
  context.watchers.watch(() => context.state().partial.lacks).subscribe(save)
  return save
}

function allSteps(stack: Steps): Step[] {
  return stack.undo.concat(stack.redo)
}

/** Returns true if the store may not read a field. Then no copy of it stays in a history. */
function isHidden(context: StoreContext, name: string): boolean {
  return context.state().partial.lacks.includes(name)
}

/** Returns true if the store holds only some rows of a field. */
function isPartial(context: StoreContext, { place }: Track): boolean {
  return hasSomeRows(context.state(), place.of, place.name)
}

/**
 * Keeps the map rows that any undo step touches loaded. By itself, the store tracks only the rows that were changed
 * since it started.
 */
function keepRows(context: StoreContext, track: Track): void {
  const { place, stack } = track
  const keys = allSteps(stack).flatMap(step => step.edits.get(track)?.flatMap(keysOfEdit) ?? [])
  const request: WrittenRows = { kind: 'written rows', field: place.name, keys }
  // Without `onDemand`, the code for partially loaded maps starts only when the server first sends rows. Until then
  // this request gets no answer, so it is not awaited.
  if (keys.length > 0 && !context.isClosed) context.currentNode().shell.request(request)
}

/** Returns the undo records of a storage, oldest first. */
function keysIn(records: UndoRecords | undefined): { key: string; number: number; name: string }[] {
  const keys = new Set(records && [...records.found.records.keys(), ...records.found.damaged])
  return [...keys]
    .flatMap(key => {
      const [, number, name] = /^undo\/(\d{1,15})\/(.+)$/s.exec(key) ?? []
      return name === undefined ? [] : [{ key, number: Number(number), name }]
    })
    .sort((a, b) => a.number - b.number)
}

/** Puts the steps that were made before the storage was read after all stored ones. */
function numberAfter(recorder: Recorder, highest: number): void {
  recorder.count += highest
  for (const step of new Set([...recorder.tracks.values()].flatMap(track => allSteps(track.stack)))) step.id += highest
}

/** Starts an empty journal for a field, and deletes its previous one with the next write. */
function restart({ recorder, stored, stale }: Saving, track: Track, keys: string[] = []): Stored {
  const { context } = recorder
  const { of, at } = track.place
  // Records that were found may have been written while the store had the whole map.
  const journal = emptyJournal(context.plan[of], at, keys.length === 0 && isPartial(context, track))
  const fresh: Stored = { journal, keys, room: slackBytes }
  stale.push(stored.get(track)?.keys ?? [])
  stored.set(track, fresh)
  return fresh
}

/** Counts the record that was just read or written. */
function account(stored: Stored, length: number): void {
  stored.room += stored.journal.length === 1 ? length : -length - overheadBytes
}

function load(saving: Saving, track: Track, keys: string[]): void {
  const { context } = saving.recorder
  const { stack } = track
  const stored = restart(saving, track, keys)
  try {
    for (const key of keys) {
      const bytes = context.undoRecords?.found.records.get(key) ?? new Uint8Array()
      readRecord(stored.journal, bytes, schemasOf(context.state()))
      account(stored, bytes.length)
    }
  } catch {
    // The data does not depend on a history, so an unreadable one is dropped.
    restart(saving, track)
    return
  }
  if (!stack.persist || track.isCleared) return
  const isEdited = allSteps(stack).some(step => step.edits.has(track))
  const steps: Steps = { undo: [], redo: [] }
  for (const [id, { isRedo, selection, edits }] of stored.journal.steps)
    if (!(isRedo && isEdited))
      steps[isRedo ? 'redo' : 'undo'].push({ id, selection, edits: new Map([[track, [...edits]]]) })
  addSteps(stack, steps)
  if (track.restored.young.size === 0) track.restored = stored.journal.restored
}

function collect(saving: Saving, changes: Changes, token: number): void {
  const added: Changes = new Map()
  for (const [track, stored] of saving.stored)
    try {
      const update = updateFor(stored.journal, track)
      if (hasChanges(stored.journal, update) && isSaved(saving.recorder.context, track, update, token))
        append(saving, track, stored, update, added)
    } catch (error) {
      // The data in this write must still be saved.
      track.stack.persist = false
      restart(saving, track)
      saving.recorder.context.onError(error)
    }
  for (const key of saving.stale.splice(0).flat()) changes.set(key, undefined)
  for (const [key, bytes] of added) changes.set(key, bytes)
}

/**
 * A step that was added and removed between two writes leaves only the new ids of restored items, which older steps
 * need.
 */
function hasChanges(journal: Journal, { removed, changed, restored }: Update): boolean {
  return removed.length + changed.length > 0 || (journal.steps.size > 0 && restored !== journal.restored)
}

/**
 * Returns true if the edits that an update refers to are on disk once the storage write numbered `token` has completed.
 */
function isSaved(context: StoreContext, { place }: Track, { changed }: Update, token: number): boolean {
  const last = changed.at(-1)?.[1].edits.at(-1)
  const state = context.state()
  const { follower, disk: outboxDisk } = state.outbox[place.of]
  const disk = follower ? outboxDisk : state[place.of].disk
  const { id, seen } = shownOf(state, place.of)
  const saved = disk.writing && disk.writing.token <= token ? disk.writing.seen : (disk.saved ?? seen)
  if (last) return hasEdit(saved, last) || !hasEdit(seen, last)
  // A step may have been removed by an undo that is not saved yet.
  return highestOf(saved, id) >= highestOf(seen, id)
}

function append(saving: Saving, track: Track, known: Stored, update: Update, changes: Changes): void {
  const isEmpty = update.changed.length === 0 && update.removed.length === known.journal.steps.size
  const stored = isEmpty || known.room < 0 ? restart(saving, track) : known
  if (isEmpty) return
  const bytes = writeRecord(stored.journal, stored === known ? update : updateFor(stored.journal, track))
  const key = `undo/${++saving.recorder.count}/${track.place.name}`
  account(stored, bytes.length)
  stored.keys.push(key)
  changes.set(key, bytes)
}
