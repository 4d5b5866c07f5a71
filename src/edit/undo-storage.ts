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

/** The undo records of one database. */
interface Source {
  readonly found: UndoRecords['found']
  readonly keys: ReturnType<typeof keysIn>
  /** Is added to the ids of its steps. */
  offset: number
}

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
  /** The first is the database whose journals the store continues. The rest were merged into it. */
  const sources: Source[] = []
  /** The number of sources that each field has loaded. */
  const loaded = new WeakMap<Track, number>()

  /** Puts the steps of a database before or after all those that are known. */
  function addSource(found: UndoRecords['found'], isOlder: boolean): Source {
    const source = { found, keys: keysIn(found), offset: isOlder ? 0 : recorder.count }
    const highest = source.keys.at(-1)?.number ?? 0
    recorder.count += highest
    if (isOlder) {
      for (const step of new Set([...tracks.values()].flatMap(track => allSteps(track.stack)))) step.id += highest
      for (const other of sources) other.offset += highest
    }
    sources.push(source)
    return source
  }

  function save(): void {
    const records = context.currentNode().disk.undo
    // A store that had to wait for its storage finds the saved steps once it gets it.
    context.undoRecords ??= records
    if (context.undoRecords && sources.length === 0) {
      saving.records = context.undoRecords
      saving.stored.clear()
      const source = addSource(saving.records.found, true)
      const names = shownFields(context.plan.local).map(field => field.name)
      saving.stale.push(keysOf(source, name => !names.includes(name) || isHidden(context, name)))
    }
    for (const { found, isOlder } of context.undoCopies ?? []) addSource(found, isOlder)
    context.undoCopies &&= undefined
    for (const track of tracks.values()) {
      const isNew = !saving.stored.has(track)
      if (isNew) load(saving, track, sources[0])
      const others = sources.slice(loaded.get(track) ?? 1)
      loaded.set(track, Math.max(1, sources.length))
      for (const source of others) loadCopy(context, track, source)
      const isOutdated =
        isPartial(context, track) && (others.length > 0 || !saving.stored.get(track)?.journal.isPartial)
      if (isOutdated) keepRows(context, track)
      if (isOutdated || others.length > 0 || (isNew && saving.records !== context.undoRecords)) restart(saving, track)
      if (isHidden(context, track.place.name)) for (const step of allSteps(track.stack)) step.edits.delete(track)
    }
    soon(() => context.watchers.notify())
    if (records !== saving.records) {
      saving.records = records
      saving.stale.push(keysIn(records?.found).map(each => each.key))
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
function keysIn(found: UndoRecords['found'] | undefined): { key: string; number: number; name: string }[] {
  const keys = new Set(found && [...found.records.keys(), ...found.damaged])
  return [...keys]
    .flatMap(key => {
      const [, number, name] = /^undo\/(\d{1,15})\/(.+)$/s.exec(key) ?? []
      return name === undefined ? [] : [{ key, number: Number(number), name }]
    })
    .sort((a, b) => a.number - b.number)
}

const keysOf = (source: Source | undefined, isWanted: (field: string) => boolean): string[] =>
  source?.keys.filter(each => isWanted(each.name)).map(each => each.key) ?? []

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

/** Loads a journal that later records continue. */
function load(saving: Saving, track: Track, source: Source | undefined): void {
  const keys = keysOf(source, name => name === track.place.name)
  const stored = restart(saving, track, keys)
  if (source && !readSteps(saving.recorder.context, track, source, stored)) restart(saving, track)
}

function loadCopy(context: StoreContext, track: Track, source: Source): void {
  const { of, at, name } = track.place
  const journal = emptyJournal(context.plan[of], at, false)
  readSteps(context, track, source, { journal, keys: keysOf(source, field => field === name), room: 0 })
}

/** Adds the steps of a journal to a history. The data does not depend on them, so an unreadable one returns false. */
function readSteps(context: StoreContext, track: Track, { found, offset }: Source, stored: Stored): boolean {
  const { stack } = track
  try {
    for (const key of stored.keys) {
      const bytes = found.records.get(key) ?? new Uint8Array()
      readRecord(stored.journal, bytes, schemasOf(context.state()))
      account(stored, bytes.length)
    }
  } catch {
    return false
  }
  if (!stack.persist || track.isCleared) return true
  const isEdited = allSteps(stack).some(step => step.edits.has(track))
  const steps: Steps = { undo: [], redo: [] }
  for (const [id, { isRedo, selection, edits }] of stored.journal.steps)
    if (!(isRedo && isEdited))
      steps[isRedo ? 'redo' : 'undo'].push({ id: id + offset, selection, edits: new Map([[track, [...edits]]]) })
  addSteps(stack, steps)
  if (track.restored.young.size === 0) track.restored = stored.journal.restored
  return true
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
