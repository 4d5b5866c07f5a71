/**
 * `store.members`: lists, adds and removes members.
 */

import type { Outcome } from '../../core/base/outcome'
import { mapOutcome } from '../../core/base/outcome'
import type { MembersRequest } from '../../node/node-event'
import { askMembers } from '../../store/ask-members'
import type { StoreContext } from '../../store/context'
import { checkNames } from '../../store/options'
import type { AskOptions } from '../../store/receipt'

/** Adds and removes members; with two empty lists it only reads them. */
export async function changeMembers(
  context: StoreContext,
  add: readonly string[],
  remove: readonly string[],
  options: AskOptions = {},
): Promise<Outcome<StoreMembersValue>> {
  checkNames(add)
  checkNames(remove)
  const request: MembersRequest = { kind: 'members', add, remove }
  const missing = (): string | undefined => (options.operation === undefined ? whoIsAway(context, add) : undefined)
  const outcome = await askMembers(
    context,
    { request, isRead: add.length + remove.length === 0, otherwise: 'fail', missing },
    options,
  )
  return mapOutcome(outcome, reply => {
    const { epoch, members } = reply as Extract<typeof reply, { kind: 'members' }>
    return { epoch, members }
  })
}

/** Strong data would wait for a new member that is not connected, perhaps for ever if its name is misspelt. */
function whoIsAway(context: StoreContext, added: readonly string[]): string | undefined {
  const { name: self, connected } = context.currentNode()
  const { members, removed } = context.state().members
  const away = added.find(name => ![self, ...members, ...removed, ...connected].includes(name))
  return away && `The store ${away} is not connected to this one. Look at its name, and open it before you add it.`
}

/** The members of an epoch. */
export interface StoreMembersValue {
  readonly epoch: number
  readonly members: readonly string[]
}

/** Who agrees on strong data, and whose disks receipts count. */
export interface StoreMembers {
  /** The members, by a majority of them. */
  readonly list: (options?: AskOptions) => Promise<Outcome<StoreMembersValue>>
  /**
   * Makes stores members by their names; the registers' state is moved to them first. `failed` when one of them is not connected by the
   * deadline, or within 5 s.
   *
   * @throws InvariantError `replica-id` when a name is none, `argument` when it stands twice: nothing is changed then.
   */
  readonly add: (names: readonly string[], options?: AskOptions) => Promise<Outcome<StoreMembersValue>>
  /** Ends memberships for good: a name that was removed is not given again. */
  readonly remove: (names: readonly string[], options?: AskOptions) => Promise<Outcome<StoreMembersValue>>
  /** Stops this member from voting until it has caught up from the others. Call it right after you open a restored storage. */
  readonly catchUp: () => Promise<void>
  /** Lets a member that has lost data vote again with what it has. Acknowledged changes that no other member has are lost. */
  readonly acceptLoss: () => Promise<void>
}
