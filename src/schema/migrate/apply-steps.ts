/**
 * Applies the steps of one version to the fields of a schema or a record.
 */

import { isPlainObject } from '../../codec/value'
import { InvariantError, messageOf, show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { didYouMean } from '../../core/base/nearest-name'
import type { AnyCrdt } from '../../types/contract'
import { openStruct, struct } from '../../types/struct'
import type { Guaranteed } from '../catalog'
import type { Quorum, QuorumSize } from '../fields/quorum'
import { classOf } from '../schema'
import { checkMapped, checkRetyped, derivedSlot, mappedType, retypedType } from './converted'
import { copyInstead, impossible, recordLens, type Slot, slotsOf, storedType } from './lens'
import type { Added, Removed, Step } from './steps'

type Declarations = NonNullable<Slot['declarations']>

/**
 * Returns the *class* (eventual or causal) in which a field is stored, which no migration changes. Undefined for weak,
 * strong and quorum fields, and inside structs.
 */
export function homeOf({ declarations }: Pick<Slot, 'declarations'>): ReturnType<typeof classOf> {
  return declarations && classOf(declarations.at(-1) as Guaranteed)
}

/** Rejects a new guarantee that cannot hold while old clients use the earlier ones. */
function checkGuarantee(declarations: Declarations, next: Guaranteed): void {
  const [last] = declarations
  const home = homeOf({ declarations })
  if (home === undefined ? next.guarantee !== last.guarantee : classOf(next) === undefined)
    impossible(
      `${last.guarantee} data cannot become ${next.guarantee}: old clients use another protocol for it. ${copyInstead}`,
    )
  if (next.guarantee === 'session' && home === 'eventual')
    impossible(`session tokens do not cover data that began as eventual. ${copyInstead}`)
  if (next.guarantee === 'strong' && last.guarantee === 'strong' && next.group !== last.group)
    impossible(`a strong field cannot change its group, which is ${show(last.group)}. ${copyInstead}`)
  if (next.guarantee !== 'quorum' || last.guarantee !== 'quorum') return
  // Check all earlier declarations, because the latest write may have been made under any of them.
  const missed = (declarations as readonly Quorum<AnyCrdt>[]).find(old => !sees(next, old))
  if (missed !== undefined) impossible(`reads could miss the writes of old clients. Keep read: ${show(last.read)}.`)
  if (!sees(last, next)) impossible(`the reads of old clients could miss writes. Keep write: ${show(last.write)}.`)
}

/** Returns true if one version's read quorums overlap another's write quorums, for any member count that both allow. */
function sees(reader: Quorum<AnyCrdt>, writer: Quorum<AnyCrdt>): boolean {
  const areMajorities = reader.read === 'majority' && writer.write === 'majority'
  return areMajorities || isAtLeast(reader.read, writer.read) || isAtLeast(writer.write, reader.write)
}

function isAtLeast(a: QuorumSize, b: QuorumSize): boolean {
  return a === b || a === 'all' || b === 1 || (typeof a === 'number' && typeof b === 'number' && a > b)
}

/**
 * Returns true if the eventual class needs causal delivery. Rejects causal fields in both classes, which have no common
 * order.
 */
export function needsOrder(slots: readonly Slot[]): boolean {
  const causal = slots.filter(
    slot => !slot.isRemoved && slot.declarations && classOf(slot.declarations[0]) === 'causal',
  )
  const [raised, native] = ['eventual', 'causal'].map(home => causal.find(slot => homeOf(slot) === home))
  if (raised !== undefined && native !== undefined)
    impossible(
      `Migration of ${show(raised.label)}: it began as eventual, so its changes cannot be ordered with those of ` +
        `${show(native.label)}. If ${show(native.label)} is new, add it as eventual and make it causal in the next ` +
        `evolve. Otherwise: ${copyInstead}`,
    )
  return raised !== undefined
}

const kinds: readonly string[] = ['added', 'removed', 'renamed', 'mapped', 'retyped', 'withGuarantee', 'inside']

/** Returns true for a data type. */
export function isType(value: unknown): value is AnyCrdt {
  return typeof (value as AnyCrdt | undefined)?.view === 'function'
}

/** Returns true for a data type with a guarantee. */
export function isDeclaration(value: unknown): value is Guaranteed {
  return typeof (value as Guaranteed | undefined)?.guarantee === 'string' && isType((value as Guaranteed).type)
}

/** Returns the fields of the next version. Every step reads the previous version, so their order does not matter. */
export function applySteps(slots: readonly Slot[], steps: unknown, isSchema: boolean): readonly Slot[] {
  if (!isPlainObject(steps))
    impossible(`Migration: expected steps by field name, such as { title: renamed('name') }, got ${show(steps)}.`)
  const changed = new Map<Slot, Slot>()
  const added: Slot[] = []
  for (const [label, step] of Object.entries(steps as { readonly [name: string]: Step }))
    about(label, () => {
      if (!kinds.includes(step?.kind)) impossible(`expected a step, got ${show(step)}. Use ${kinds.join(', ')}.`)
      if (step.kind === 'added') return added.push(addedSlot(slots, label, step, isSchema))
      const slot = findSlot(slots, step.kind === 'removed' ? label : step.from)
      if (changed.has(slot))
        impossible(`two steps use ${show(slot.label)}. Keep one, and move the other to a second evolve call.`)
      return changed.set(slot, {
        ...slot,
        label,
        ...(label !== slot.label && { formerLabels: [...(slot.formerLabels ?? []), slot.label] }),
        ...(step.kind === 'removed' ? { isRemoved: true } : changeOf(slot, step)),
      })
    })
  const next = [...slots.map(slot => changed.get(slot) ?? slot), ...added]
  checkNames(next)
  return next
}

/** Applies steps to the record that a type is, or that its maps, lists and trees hold. */
export function evolvedType(type: AnyCrdt, steps: unknown): AnyCrdt {
  if (type.isUpcast) impossible('steps cannot reach through upcast. Evolve the type inside it.')
  const slots = slotsOf(type)
  if (slots !== undefined) {
    const next = applySteps(slots, steps, false)
    const fields = Object.fromEntries(next.map(({ name, type }) => [name, storedType(type)]))
    return recordLens(type.isOpen ? openStruct(fields) : struct(fields), next)
  }
  const child = type.children[0]?.[1]
  if (type.lens !== undefined || type.withChild === undefined || child === undefined)
    impossible(`found no struct to change in ${type.tag}. Convert its values with mapped(…) or retyped(…).`)
  const next = type.withChild(evolvedType(child, steps) as never)
  const { template, seeding } = type
  return template === undefined ? next : { ...next, seeding, template: { ...template, type: storedType(next) } }
}

/** Rejects two fields with one name, shown or stored. */
export function checkNames(slots: readonly Slot[]): void {
  slots.forEach(({ name, label, isRemoved }, i) => {
    for (const other of slots.slice(0, i)) {
      if (other.label === label && !isRemoved && !other.isRemoved)
        impossible(
          `Migration of ${show(label)}: a field has this name already. Remove it in an earlier evolve, or ` +
            'choose another name.',
        )
      if (other.name === name)
        impossible(
          `Migration of ${show(name)}: an earlier field is still stored under this name. ` +
            'Add the new field under another name, and rename it in the next evolve.',
        )
    }
  })
}

/** Puts the path of a field in front of an error. */
function about(label: string, work: () => unknown): void {
  try {
    work()
  } catch (error) {
    const inner = messageOf(error)
    const rest = inner.startsWith('Migration of ') ? inner.replace('Migration of ', '.') : `: ${inner}`
    throw new InvariantError('schema', `Migration of ${show(label)}${rest}`)
  }
}

function findSlot(slots: readonly Slot[], label: string): Slot {
  const shown = slots.filter(({ isRemoved }) => !isRemoved)
  const names = shown.map(slot => slot.label)
  return (
    shown.find(slot => slot.label === label) ??
    impossible(
      `the previous version has no field ${show(label)}. It has ${names.join(', ') || 'none'}.` +
        didYouMean(label, names),
    )
  )
}

function addedSlot(slots: readonly Slot[], label: string, { field, derived }: Added, isSchema: boolean): Slot {
  if (!(isSchema ? isDeclaration(field) : isType(field)))
    impossible(
      isSchema
        ? 'a field of a schema needs a guarantee and a type, such as added(eventual(text())).'
        : 'a field of a struct needs a type without a guarantee, such as added(text()).',
    )
  const slot: Slot = isDeclaration(field)
    ? { name: label, label, type: field.type, declarations: [field] }
    : { name: label, label, type: field as AnyCrdt }
  if (derived === undefined) return slot
  if (!Array.isArray(derived?.from) || typeof derived.initial !== 'function')
    impossible(`expected a default such as { from: ['name'], initial: ({ name }) => name }, got ${show(derived)}.`)
  const sources = derived.from.map(name => findSlot(slots, name))
  if (isSchema && [slot, ...sources].some(each => homeOf(each) === undefined))
    impossible(
      'weak, strong and quorum fields cannot have a derived default or be its source. Write the value instead.',
    )
  const apart = sources.find(source => homeOf(source) !== homeOf(slot))
  if (apart !== undefined)
    impossible(
      `a default must be stored with its sources. Declare the field ${homeOf(apart)}, as ${show(apart.label)} ` +
        'originally was.',
    )
  return { ...slot, ...derivedSlot(slot.type, sources, derived.initial) }
}

function changeOf(slot: Slot, step: Exclude<Step, Added | Removed>): Partial<Slot> {
  const { type, declarations } = slot
  switch (step.kind) {
    case 'renamed':
      return {}
    case 'inside':
      return { type: evolvedType(type, step.steps) }
    case 'mapped':
      checkMapped(type, step.conversion)
      return wrapped(slot, old => mappedType(old, step.conversion))
    case 'retyped':
      if (!isType(step.type)) impossible('retyped needs a type without a guarantee, such as retyped(name, text()).')
      if (declarations?.[0].guarantee === 'weak')
        impossible(`weak data keeps its type. Use mapped(…). Otherwise: ${copyInstead}`)
      if (step.type.seeding) impossible('the new type cannot have initial content. Declare it on the original type.')
      checkRetyped(type, step.type, step.conversion)
      return wrapped(slot, old => retypedType(old, step.type, step.conversion))
    case 'withGuarantee': {
      if (declarations === undefined)
        impossible('a field of a struct has no guarantee. Change the guarantee of the top-level field.')
      const next = typeof step.declare === 'function' ? step.declare(type as never) : undefined
      if (!isDeclaration(next) || next.type !== type)
        impossible('expected a function that keeps the type, such as withGuarantee(name, type => causal(type)).')
      checkGuarantee(declarations, next)
      return { declarations: [next, ...declarations] }
    }
  }
}

function wrapped({ type, typeWith }: Slot, lensOf: (old: AnyCrdt) => AnyCrdt): Partial<Slot> {
  const wrap = memoByIdentity(lensOf)
  return { type: wrap(type), formerLabels: [], ...(typeWith && { typeWith: sources => wrap(typeWith(sources)) }) }
}
