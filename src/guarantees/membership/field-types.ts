/**
 * Compares the type of a strong or quorum field with the types that the other members declare.
 */

import { show } from '../../core/base/error'
import type { NodeState } from '../../protocol/state/node-state'
import { versionOfPeer } from '../../protocol/state/schema-state'
import type { AnyCrdt } from '../../types/contract'
import { type Layout, layoutOf, outlineOf, outlineText } from '../../types/shape'

/** A field with the name under which its data is stored. */
export interface TypedField {
  readonly name: string
  readonly type: AnyCrdt
}

/** The type signature (`outlineOf`) of a register. */
export const registerOutline = 'register1'

/** Returns true if a type holds records, so that its bytes differ between compatible schemas. */
export function hasRecords(type: AnyCrdt): boolean {
  return layoutOf(type)[1] !== undefined
}

/** Returns the error message for a field whose type differs from its data. `found` describes the data. */
export function typeConflict({ name, type }: TypedField, found: string): string {
  return (
    `Schema: ${show(name)} is declared as ${outlineText(outlineOf(type))}, but ${found}. ` +
    'Use the schema that wrote it, or give the changed field a new name.'
  )
}

/** Returns the layout (the description of a type) that a connected peer declares for a field. */
export function layoutAt(node: Pick<NodeState, 'schema'>, peer: string, name: string): Layout | undefined {
  return versionOfPeer(node, peer)?.description.fields.find(field => field[0] === name)?.[1]
}

/**
 * Returns a message if at least half of the members declare another type. This protects a field without data: a first
 * write of the wrong type would keep all of them from opening their storages.
 */
export function conflictWithMembers(
  node: Pick<NodeState, 'schema' | 'members'>,
  field: TypedField,
): string | undefined {
  const { members } = node.members
  const others = members.filter(member => isIncompatible(layoutOf(field.type), layoutAt(node, member, field.name)))
  if (others.length === 0 || others.length < members.length / 2) return undefined
  return typeConflict(field, `it has another type on ${others.join(', ')}`)
}

function isIncompatible([outline, fields = []]: Layout, other: Layout | undefined): boolean {
  if (other === undefined) return false
  const byName = new Map(other[1])
  return outline !== other[0] || fields.some(([name, layout]) => isIncompatible(layout, byName.get(name)))
}
