/**
 * Declares the next version of a schema, and records how that version is stored.
 *
 * A changed field carries its history (a `Slot`), and each call adds its metadata under a new symbol. So schemas can be
 * spread and combined.
 */

import { fromCaller } from '../../codec/caller-stack'
import { isPlainObject } from '../../codec/value'
import { messageOf, show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { Guaranteed } from '../catalog'
import { classOf, type Migrating, type Migration, type Schema } from '../schema'
import { applySteps, checkNames, evolvedType, homeOf, isDeclaration, isType, needsOrder } from './apply-steps'
import { impossible, recordLens, type Slot, storedType, valueIn } from './lens'
import type { Evolved, FieldsIn, Steps } from './steps'

/** The metadata that one call of `evolve` adds to a schema. */
interface Note extends Migrating {
  readonly before: readonly Slot[]
  readonly changed: readonly Slot[]
  readonly problem?: string
}

/**
 * Declares the next version of a schema, so that old and new clients keep sharing their data.
 *
 * It also accepts a type that contains structs. Each field keeps the conflict rule of its original type.
 *
 * @throws InvariantError `schema` if a step on a type is impossible. For a schema, `open` rejects with that error
 * instead.
 *
 * @example
 * ```ts
 * import { eventual, lwwRegister, pnCounter } from 'meldkit'
 * import { added, evolve, renamed } from 'meldkit/schema'
 *
 * const first = { name: eventual(lwwRegister('')) }
 * const second = evolve(first, { title: renamed('name'), likes: added(eventual(pnCounter())) })
 * Object.keys(second) // => ['title', 'likes']
 * ```
 *
 * @see docs/migrations.md
 */
export function evolve<Previous extends Schema | AnyCrdt, const S extends Steps<FieldsIn<Previous>>>(
  previous: Previous,
  steps: S,
): Evolved<Previous, S> {
  try {
    return nextVersion(previous, steps) as never
  } catch (error) {
    throw fromCaller(error, evolve)
  }
}

function nextVersion(previous: Schema | AnyCrdt, steps: unknown): unknown {
  if (isType(previous)) return { ...evolvedType(previous, steps), migrationOf }
  const noted = (note: Omit<Note, 'migrationOf'>) => ({ [Symbol('evolve')]: { ...note, migrationOf } })
  try {
    const before = slotsIn(previous)
    const after = applySteps(before, steps, true)
    const changed = after.filter(slot => !before.includes(slot))
    const fields = after
      .filter(({ isRemoved }) => !isRemoved)
      .map(slot => [
        slot.label,
        changed.includes(slot)
          ? { ...declarationOf(slot), type: { ...slot.type, migrationOf }, slot }
          : previous[slot.label],
      ])
    return { ...Object.fromEntries([...fields, ...notesIn(previous)]), ...noted({ before, changed }) }
  } catch (error) {
    return { ...previous, ...noted({ before: [], changed: [], problem: messageOf(error) }) }
  }
}

function notesIn(schema: Schema): readonly (readonly [symbol, Note])[] {
  return Object.getOwnPropertySymbols(schema)
    .map(key => [key, Reflect.get(schema, key) as Note] as const)
    .filter(([, note]) => note?.migrationOf !== undefined)
}

/** Returns all stored fields of a schema, including the removed ones. */
function slotsIn(schema: Schema): readonly Slot[] {
  if (!isPlainObject(schema)) impossible(`Migration: expected the previous schema, got ${show(schema)}.`)
  const notes = notesIn(schema).map(([, note]) => note)
  for (const { problem } of notes) if (problem !== undefined) impossible(problem)
  const changed = notes.flatMap(note => note.changed)
  const slots = Object.entries(schema).map(([label, field]: [string, Guaranteed & { readonly slot?: Slot }]): Slot => {
    if (!isDeclaration(field))
      impossible(`Migration: ${show(label)} needs a guarantee and a type, such as eventual(text()).`)
    return { name: label, type: field.type, declarations: [field], ...field.slot, label }
  })
  slots.push(...changed.filter(({ isRemoved }) => isRemoved))
  const isMissing = ({ name }: Slot): boolean => !slots.some(slot => slot.name === name)
  const replaced = changed.find(slot => isMissing(slot) && Object.hasOwn(schema, slot.label))
  if (replaced !== undefined)
    impossible(
      `Migration of ${show(replaced.label)}: the field was replaced after evolve, which would hide its data. ` +
        'Change it in another evolve call.',
    )
  // A schema that picks some fields of another still needs the sources of their defaults.
  for (const { sources = [] } of slots)
    for (const source of sources) if (isMissing(source)) slots.push({ ...source, isRemoved: true })
  checkNames(slots)
  return slots
}

/**
 * Returns the latest declaration of a field. If it changed between eventual and causal, `over` names where it is still
 * stored.
 */
function declarationOf(slot: Slot): Guaranteed {
  const latest = slot.declarations?.[0] as Guaranteed
  const over = homeOf(slot)
  return over === classOf(latest) ? latest : ({ ...latest, over } as Guaranteed)
}

function migrationOf(schema: Schema): Migration {
  const slots = slotsIn(schema)
  const notes = notesIn(schema)
  // Eventual and causal fields keep their stored type, because the node replays their changes. Other fields are read
  // and edited through the migrated type.
  const typeOf = (slot: Slot): AnyCrdt =>
    homeOf(slot) === undefined
      ? slot.type
      : { ...storedType(slot.type), viewIn: (record, state) => valueIn(slot, record, state) }
  const labelOf = ({ name, label, isRemoved }: Slot): string =>
    isRemoved && slots.some(other => other.label === label && other.name !== name) ? `${name} (removed)` : label
  return {
    stored: Object.fromEntries(
      slots.map(slot => [slot.name, { ...declarationOf(slot), type: typeOf(slot) }]),
    ) as Schema,
    names: new Map(slots.map(slot => [slot.name, { label: labelOf(slot), isRemoved: slot.isRemoved === true }])),
    show: (of, record) =>
      recordLens(
        record,
        slots.filter(slot => homeOf(slot) === of),
      ),
    version: notes.length,
    earlier: [...new Set(notes.flatMap(([, { before }]) => before.map(({ type }) => storedType(type))))],
    isOrdered: needsOrder(slots),
  }
}
