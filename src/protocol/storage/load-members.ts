/** Loads the member list at the start. */

import { membersOf, membersRecord, noMembers } from '../base/members'
import { note, votingWith } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import { tryDecode } from '../wire/blobs'
import { decodeMembers } from '../wire/members-codec'

/** Decodes a record. Returns undefined and reports the record if it is damaged. */
export function unlessDamaged<Whole>(context: StepContext, record: string, decode: () => Whole): Whole | undefined {
  return tryDecode(decode, () => {
    context.damaged = [...context.damaged, record]
    note(context, 'strong record damaged')
  })
}

/** Reads the members at a start. A damaged record leaves the node without members, until a peer names them. */
export function loadMembers(context: StepContext, { records, damaged, members: given }: NodeStart): void {
  const bytes = records.get(membersRecord)
  if (damaged.includes(membersRecord)) context.damaged = [membersRecord]
  if (bytes !== undefined)
    context.members = unlessDamaged(context, membersRecord, () => decodeMembers(bytes)) ?? noMembers
  else if (given.length > 0) context.members = membersOf(1, given)
  context.isRemoved = context.members.removed.includes(context.self)
  if (given.length > 0) context.voting = votingWith(context.voting, { given })
}
