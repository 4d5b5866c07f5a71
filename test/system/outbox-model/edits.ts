// Makes the changes of a schedule. The effect of a change is the difference in its author's tokens, so no type is
// implemented twice.

import { pendingChanges, type Receipt } from 'meldkit/store'
import { randomBits } from '../../../src/lab/simulate/keyed-random'
import { type Cluster, handleOf, type Running } from './cluster'
import { crossInEditor } from './editor-undo'
import { type Change, changeText, createdKeys, type Effect, type History, keyOf } from './history'
import { kinds } from './kinds'
import { recordOwners } from './row-rules'
import type { DataClass, Field, FieldEdit } from './schedule'
import { type Counts, countsOf, digitsOf, paddingOf, type Recorder, titleOf, tokenOf, weightOf } from './tokens'
import type { Member } from './window-kinds'

/** The data that a `Recorder` has collected for one field. */
interface Notes {
  readonly created: string[]
  readonly again: string[]
  readonly touches: string[]
  slot: string
}

const noNotes = (): Notes => ({ created: [], again: [], touches: [], slot: '' })

/** Ends a recipe if its counter has no digit left. */
const exhausted = new Error('The counter has no unused digit.')

export const countsIn = ({ store }: Running, { name, kind }: Field): Counts =>
  countsOf(kinds[kind]!.tokens(handleOf(store, name).value))

const gained = (before: Counts, after: Counts): string[] =>
  [...new Set([...before.keys(), ...after.keys()])].filter(token => (after.get(token) ?? 0) > (before.get(token) ?? 0))

export class Editor {
  private tokens = 0
  /**
   * The users and classes with an undo that also reverted steps without a visible effect. Its redo repeats them as one
   * change.
   */
  private readonly skippers = new Set<string>()
  private readonly usedDigits = new Set<string>()

  constructor(
    private readonly cluster: Cluster,
    private readonly history: History,
    private readonly now: () => number,
  ) {}

  change(running: Running, given: readonly FieldEdit[], pick: number): Change | undefined {
    const { store } = running
    const edits = given.flatMap(edit => {
      const field = running.fields.find(({ name }) => name === edit.field)
      return field ? [{ ...edit, field, value: handleOf(store, field.name).value, notes: noNotes() }] : []
    })
    const [first] = edits
    if (first === undefined) return undefined
    const apply = (edit: never, { field, value, notes, isBad, padding = 0, edit: name }: typeof first): void =>
      void kinds[field.kind]!.edits[name]!(
        edit,
        value,
        this.recorder(running.instance.user, field, notes, pick, isBad === true, padding),
      )
    this.recordRows(running)
    const before = edits.map(({ field }) => countsIn(running, field))
    const receipt = this.unlessRefused(() =>
      edits.length === 1
        ? handleOf(store, first.field.name).change(edit => apply(edit, first))
        : store.transaction(first.field.of, all => {
            for (const each of edits) apply(all[each.field.name]!, each)
          }),
    )
    if (receipt?.operation === undefined) return undefined
    const effects = edits.map(({ field, notes }, at) => effectOf(field, before[at]!, countsIn(running, field), notes))
    const isUsed = ({ adds, removes, touches }: Effect) => adds.length + removes.length + touches.length > 0
    const change = this.record(running, receipt, first.field.of, effects.filter(isUsed), undefined)
    const written = () => pendingChanges(store).find(({ operation }) => operation === change.operation)?.fields
    change.silentFields = effects.flatMap(each => (!isUsed(each) && written()?.includes(each.field) ? each.field : []))
    change.newRows = edits
      .filter(
        ({ field, value, notes }) => kinds[field.kind]!.hasRows && !(value as Map<string, unknown>).has(notes.slot),
      )
      .map(({ field, notes }) => keyOf(field.name, notes.slot))
    edits.forEach(({ field, edit, notes }, at) => {
      if (isUsed(effects[at]!)) this.history.count(`${field.kind} ${edit}`)
      for (const token of notes.created) this.history.creators.set(keyOf(field.name, token), change)
    })
    if (edits.some(({ padding = 0 }) => padding > 4096)) this.history.count('large value')
    if (change.effects.length > 1) this.history.count('transaction')
    return change
  }

  cross(running: Running, direction: 'undo' | 'redo', of: DataClass, editor?: number): void {
    const { store, instance } = running
    const fields = running.fields.filter(field => field.of === of)
    const before = fields.map(field => [handleOf(store, field.name).value, countsIn(running, field)] as const)
    const { pending } = store.status().server
    const receipt = this.unlessRefused(() =>
      editor === undefined
        ? running.undo[of]?.[direction]().receipts[0]
        : running.undo[of] && crossInEditor(running, direction, of, editor, this.history),
    )
    const own = this.history.changes.filter(change => change.instance.user === instance.user && change.of === of)
    // One without a visible effect has no receipt.
    if (receipt?.operation !== undefined || store.status().server.pending > pending) {
      this.history.undos.push({
        changes: own,
        shown: new Map(fields.map(field => [field.name, countsIn(running, field)])),
      })
      if (receipt?.operation === undefined) this.history.log(`${instance.by}: ${direction} without a visible effect`)
    }
    if (receipt?.operation === undefined) return
    const effects = fields.flatMap((field, at) => {
      const [value, counts] = before[at]!
      return value === handleOf(store, field.name).value
        ? []
        : [effectOf(field, counts, countsIn(running, field), noNotes())]
    })
    // The history does not expose which step it reverts. A step of one change shares a field with its undo.
    const isGrouped =
      this.cluster.devices.get(instance.user)!.undoGroupMs > 0 || this.skippers.has(`${instance.user} ${of}`)
    if (store.status().server.pending > pending + 1) this.skippers.add(`${instance.user} ${of}`)
    const sharesField = (change: Change) => change.effects.some(({ field }) => effects.some(own => own.field === field))
    const reverts = own.filter(change => isGrouped || !effects[0] || sharesField(change))
    this.record(running, receipt, of, effects, reverts)
    this.history.count(direction)
  }

  /** A server may check several changes as one, so only their author sees the rows in between. */
  private recordRows({ store, fields }: Running): void {
    for (const field of fields.filter(({ kind }) => kinds[kind]!.hasRows))
      for (const [key, row] of handleOf(store, field.name).value as ReadonlyMap<string, unknown>)
        recordOwners(this.history, field, key, row)
    if (!fields.some(({ name }) => name === 'memberships')) return
    for (const member of (handleOf(store, 'memberships').value as ReadonlyMap<string, Member>).values())
      this.history.members.set(member.token, member)
  }

  private unlessRefused(make: () => Receipt | undefined): Receipt | undefined {
    try {
      return make()
    } catch (error) {
      if (Object(error).code === 'permission' || /cannot read it/.test(String(error)))
        this.history.count('change refused locally')
      else if (/accept at most \d{1,4} in one piece/.test(String(error)))
        this.history.count('change longer than a message')
      else if (error !== exhausted) throw error
      return undefined
    }
  }

  private record(
    running: Running,
    receipt: Receipt,
    of: DataClass,
    effects: Effect[],
    reverts: Change['reverts'],
  ): Change {
    const { history, cluster } = this
    const { instance } = running
    const change: Change = {
      ...{ number: history.changes.length + 1, instance, atMs: this.now(), of, operation: receipt.operation! },
      ...{ reverts, effects, answers: [], isSaved: false, shownBy: new Map() },
    }
    history.changes.push(change)
    this.recordRows(running)
    history.log(changeText(change))
    history.count(`change in ${instance.by.replace(/^\w+ /, 'tab ')}`)
    if (cluster.devices.get(instance.user)?.aheadMs) history.count('change with a fast clock')
    cluster.watch(change, receipt, instance)
    const disk = cluster.devices.get(instance.user)?.disk
    const bytesBefore = disk?.writtenBytes
    void receipt.reached('saved').then(({ kind }) => {
      change.isSaved = kind === 'ok'
      if (change.isSaved && disk && disk.writtenBytes === bytesBefore)
        history.find('false receipt', `${changeText(change)} is saved, but its disk has written nothing since`)
    })
    return change
  }

  private recorder(
    user: string,
    { name: field, kind }: Field,
    notes: Notes,
    pick: number,
    isBad: boolean,
    padding: number,
  ): Recorder {
    let drawn = 0
    let parent: string | undefined
    const below = (count: number): number => randomBits(pick, field.length, drawn++) % count
    const place = (token: string, parent: string): void => {
      const key = keyOf(field, token)
      this.history.parents.set(key, (this.history.parents.get(key) ?? new Set<string>()).add(parent))
    }
    const create = (token: string): string => {
      notes.created.push(token)
      if (parent !== undefined) place(token, parent)
      return token
    }
    return {
      below,
      place,
      some(items, use) {
        const at = items.length === 0 ? undefined : below(items.length)
        if (at !== undefined) use(items[at]!, at)
      },
      token: () => create(tokenOf(++this.tokens, isBad)),
      padding: () => paddingOf(notes.created[0] ?? String(pick), padding),
      weight: digits => {
        const digit = digitsOf[digits].find(digit => !this.usedDigits.has(keyOf(field, `digit ${digit}`)))
        if (digit === undefined) throw exhausted
        this.usedDigits.add(keyOf(field, create(`digit ${digit}`)))
        return weightOf(digit, kinds[kind]!.isBounded === true)
      },
      again(token) {
        notes.again.push(token)
        return token
      },
      touch: token => void notes.touches.push(token),
      inside(token) {
        parent = token
        notes.touches.push(token)
      },
      slot(key) {
        notes.slot = key
        return key
      },
      anyRow: use => {
        const keys = createdKeys(this.history, this.cluster.schedule.fields[0]!.name).slice(-6)
        if (keys.length === 0) return
        const key = keys[below(keys.length)]!
        this.history.knownKeys.add(keyOf(user, key))
        use(key, titleOf(key))
      },
    }
  }
}

function effectOf({ name }: Field, before: Counts, after: Counts, { again, touches, slot }: Notes): Effect {
  const adds = [...new Set([...gained(before, after), ...again])]
  return {
    field: name,
    adds,
    removes: gained(after, before),
    touches: [...new Set(touches)],
    order: [...after.keys()],
    slot,
  }
}
