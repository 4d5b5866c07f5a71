/**
 * The strong fields during a batch. Each is decoded once, and all its changes become one patch or one encoded replica.
 */

import type { NodeState } from '../../node/node-state'
import { bytesOf, messageBytesDefault } from '../../node/sync/item-size'
import { change } from '../../replica/change'
import type { Replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { view } from '../../views/view'
import {
  type OpenField,
  openField,
  valueIn,
  versionsKnownTo,
  withChange,
  withDatum,
  withReplica,
} from '../strong/field-data'
import {
  bytesOfAll,
  checkSize,
  datumIn,
  isPlainDatum,
  type RegisterValue,
  type StrongDatum,
} from '../strong/register-value'
import type { WithStrong } from '../strong/state'
import type { ActionField } from './state'

/** The strong fields during a batch. Each is decoded once, and all its changes become one patch or encoded replica. */
export interface Registers {
  readonly node: WithStrong & Pick<NodeState, 'schema' | 'members'>
  /** The changed registers, without the changes of `open`. */
  readonly values: Map<string, RegisterValue>
  readonly open: Map<ActionField, OpenField & { now: Replica<AnyCrdt> }>
  /** An upper bound of the bytes that the open fields add. */
  growth: number
}

/** One action's edit of a field: the new value of a `register`, or the new replica of any other type. */
export interface FieldEdit {
  readonly field: ActionField
  readonly datum?: StrongDatum
  readonly replica?: Replica<AnyCrdt>
  readonly bytes: number
}

export const registersOf = (node: Registers['node']): Registers => ({
  node,
  values: new Map(),
  open: new Map(),
  growth: 0,
})

const dataOf = ({ node, values }: Registers, key: string): RegisterValue =>
  values.get(key) ?? node.strong.acceptors.get(key)?.value?.value ?? {}

function decodedField(registers: Registers, field: ActionField): OpenField & { now: Replica<AnyCrdt> } {
  const known = registers.open.get(field)
  if (known !== undefined) return known
  const found = openField(field, dataOf(registers, field.key), versionsKnownTo(registers.node))
  const open = { ...found, now: found.replica }
  registers.open.set(field, open)
  return open
}

export function strongValue(registers: Registers, field: ActionField): unknown {
  if (isPlainDatum(field.type)) return valueIn(field, dataOf(registers, field.key))
  const { type, now } = decodedField(registers, field)
  return view(type, now)
}

/** Runs a recipe, and returns its edit without keeping it. */
export function editStrong(
  registers: Registers,
  field: ActionField,
  recipe: (edit: unknown) => void,
): FieldEdit | undefined {
  if (isPlainDatum(field.type)) {
    const before = dataOf(registers, field.key)
    const after = withChange(field, before, recipe)
    return after === before ? undefined : { field, datum: datumIn(after, field.name) as StrongDatum, bytes: 0 }
  }
  const { type, now } = decodedField(registers, field)
  const [replica, delta] = change(type, now, recipe)
  return replica === now ? undefined : { field, replica, bytes: 256 + 4 * bytesOf(type, delta.state) }
}

/** Encodes the decoded fields into `values`. An entry of `edits` overrides its field's current replica. */
function withOpenFields(
  registers: Registers,
  values: Map<string, RegisterValue>,
  edits: readonly FieldEdit[],
): Map<string, RegisterValue> {
  for (const [field, open] of registers.open) {
    const before = values.get(field.key) ?? dataOf(registers, field.key)
    const replica = edits.find(each => each.field === field)?.replica ?? open.now
    const after = withReplica(field, before, open, replica, versionsKnownTo(registers.node))
    if (after !== before) values.set(field.key, after)
  }
  return values
}

/** Keeps the edits of one action. Throws, and keeps none, if a register would be too large. */
export function keepStrong(registers: Registers, edits: readonly FieldEdit[]): void {
  const values = new Map<string, RegisterValue>()
  const dataNow = (key: string): RegisterValue => values.get(key) ?? dataOf(registers, key)
  for (const { field, datum } of edits)
    if (datum !== undefined) values.set(field.key, withDatum(field, dataNow(field.key), datum))
  const growth = edits.reduce((sum, { bytes }) => sum + bytes, registers.growth)
  // Near the size limit the estimate is too coarse, so the fields are encoded and measured.
  if (edits.some(({ field }) => bytesOfAll(dataNow(field.key)) + growth > messageBytesDefault)) {
    for (const [key, value] of withOpenFields(registers, values, edits)) checkSize(dataOf(registers, key), value)
    registers.open.clear()
    registers.growth = 0
  } else {
    for (const { field, replica } of edits) if (replica !== undefined) decodedField(registers, field).now = replica
    registers.growth = growth
  }
  for (const [key, value] of values) registers.values.set(key, value)
}

/** Returns the registers that the batch has changed. */
export const changedRegisters = (registers: Registers): ReadonlyMap<string, RegisterValue> =>
  withOpenFields(registers, new Map(registers.values), [])
