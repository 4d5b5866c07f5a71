/** Stores and updates the list of fields that this node lacks because it may not read them. */

import { byteReader } from '../../codec/byte-reader'
import { byteWriter } from '../../codec/byte-writer'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { classes, type DataClass } from '../base/data-class'
import { covers, type FieldSet, hasField, isHistory, ruleOf, sameFields, unite, withoutFields } from '../base/field-set'
import { persist } from '../kernel/effects'
import type { ReplicatedRequest } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import { fieldsOf, lacksOf, partialWith } from '../state/partial-state'
import { readText } from '../wire/blobs'
import { type Classes, setReplica } from './class-data'

/** The key of the record. A node that reads all fields has none. */
export const lacksRecord = 'partial'

export function encodeLacks(lacks: readonly string[]): Uint8Array {
  const head = byteWriter()
  head.list(lacks, name => head.value(name))
  // Release 0ea9a66 listed writers here.
  head.uint(0)
  return head.done()
}

/** Throws `DecodeError`. */
export function decodeLacks(bytes: Uint8Array | undefined): readonly string[] {
  const head = bytes && byteReader(bytes, 0, bytes.length)
  return head?.list(() => readText({ head })) ?? []
}

export function setLacks(context: StepContext, settings: Classes, of: DataClass, fields: FieldSet): void {
  if (sameFields(fields, lacksOf(context, settings[of]))) return
  const list = classes.flatMap(each => {
    const set = each === of ? fields : lacksOf(context, settings[each])
    if (!set.isInverse) return [...set.names]
    return [
      ruleOf(each, set.names),
      ...[...set.names].filter(isHistory),
      ...settings[each].type.children.flatMap(([name]) => (hasField(set, name) ? name : [])),
    ]
  })
  const lacks = [...new Set(list)].sort()
  context.partial = partialWith(context.partial, { lacks })
  persist(context, lacksRecord, lacks.length === 0 ? undefined : encodeLacks(lacks))
}

/**
 * Returns an imported version without the fields that this node lacks. From now on, this node also lacks the fields
 * that the import omits.
 */
export function joinable(
  context: StepContext,
  settings: Classes,
  { of, delta, without = [] }: Extract<ReplicatedRequest, { kind: 'join' }>,
): Delta<AnyCrdt> {
  const { type } = settings[of]
  const before = lacksOf(context, settings[of])
  const lacks = unite(before, fieldsOf(context, settings[of], without))
  if (!covers(before, lacks)) {
    setLacks(context, settings, of, lacks)
    setReplica(context, settings[of], withoutFields(type, context[of].sync.replica, lacks))
  }
  return withoutFields(type, delta, lacks)
}
