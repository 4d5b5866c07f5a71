/**
 * Hosted fields: quorum fields that a member keeps although its schema lacks them.
 *
 * Other members send the field's terms with each request: the outline of its type, to join copies, and its quorum
 * sizes, to transfer it when the members change.
 */

import { isWellFormed } from '../../clocks/replica-id'
import { champDelete } from '../../core/collections/champ'
import { membersKey } from '../../protocol/base/members'
import { sizeAmong } from '../../schema/fields/quorum'
import { outlineOf } from '../../types/shape'
import { layoutAt } from '../membership/field-types'
import { numberMark } from '../membership/numbered-records'
import { hasVote, isVoter } from '../membership/operations'
import { type CopyAsk, decodeRecord, type FieldTerms, recordPrefix } from './codec'
import { copiesOf, ifReadable } from './copy'
import { loadCopy } from './records'
import { copyAt, type FieldRecords, type QuorumContext, type QuorumField, type QuorumFields, setQuorum } from './state'

const hostedMax = 1024

/** Returns a field that is declared or hosted. */
export function fieldOf({ quorum }: QuorumContext, data: QuorumFields, key: string): QuorumField {
  return (data.get(key) ?? quorum.hosted.get(key)) as QuorumField
}

/** Returns the terms to send with a member's request, unless the receiver is known to declare the field. */
export function termsFor(
  context: QuorumContext,
  to: string,
  key: string,
  { declared }: QuorumField,
): FieldTerms | undefined {
  if (context.schema === undefined || layoutAt(context, to, key) !== undefined) return undefined
  const { type, read, write } = declared
  return hasVote(context) ? { outline: outlineOf(type), read, write } : undefined
}

/** Returns the field for a request that the schema does not cover, or undefined to refuse it. */
export function hostedFor(context: QuorumContext, from: string, { key, terms }: CopyAsk): QuorumField | undefined {
  const { members } = context.members
  // Only members may use a hosted field, because this node has no rules for what a client may do to it.
  if (terms === undefined || !isVoter(context, from)) return undefined
  // Refuses a field whose reads need more than a majority. It could not be transferred while a member is dead, which
  // would block that member's removal even after the field has left all schemas.
  if (sizeAmong(terms.read, members) > sizeAmong('majority', members)) return undefined
  const isKey = key !== membersKey && !key.startsWith(numberMark) && key.length <= 256 && isWellFormed(key)
  return isKey && !context.damaged.includes(recordPrefix + key) ? host(context, key, terms) : undefined
}

/**
 * Keeps the records of a field that the schema lacks. Without terms they stay unread until a member asks for the field.
 */
export function loadUndeclared(context: QuorumContext, key: string, records: FieldRecords): void {
  setQuorum(context, { unread: new Map(context.quorum.unread).set(key, records) })
  const snapshot = records.get(recordPrefix + key)
  const terms = snapshot && ifReadable(() => decodeRecord(snapshot).terms)
  if (terms !== undefined) host(context, key, terms)
}

function host(context: QuorumContext, key: string, { outline, read, write }: FieldTerms): QuorumField | undefined {
  const { quorum } = context
  const known = quorum.hosted.get(key)
  const type = context.schema?.translator().carrierOf(outline)
  if (type === undefined || (known === undefined && quorum.hosted.size >= hostedMax)) return undefined
  const isSameType = known?.declared.type === type
  if (isSameType && known.declared.read === read && known.declared.write === write) return known
  if (!isSameType && copyAt(context, key) !== undefined) return undefined
  const declared = { guarantee: 'quorum', type, read, write, repair: 'background', otherwise: 'fail' } as const
  const field = { declared, copies: copiesOf(type, true) }
  const records = quorum.unread.get(key)
  if (records !== undefined && loadCopy(context, key, field, records) !== undefined) return undefined
  setQuorum(context, {
    hosted: new Map(quorum.hosted).set(key, field),
    unread: new Map([...quorum.unread].filter(([other]) => other !== key)),
    caches: isSameType ? quorum.caches : champDelete(quorum.caches, key),
  })
  return field
}
