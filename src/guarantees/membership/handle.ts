/**
 * `store.members`: lists, adds and removes members. Also finds the name of a member in its storage.
 */

import { InvariantError, show } from '../../core/base/error'
import { mapOutcome, type Outcome } from '../../core/base/outcome'
import { votersOf } from '../../protocol/base/members'
import type { MembersRequest } from '../../protocol/kernel/node-event'
import { decodeMembers } from '../../protocol/wire/members-codec'
import type { StorageSession } from '../../runtime/adapter'
import { askMembers, startOnNode } from '../../runtime/ask-members'
import type { Protocol } from '../../runtime/calls/round'
import type { StoreContext } from '../../runtime/context'
import { checkNames } from '../../runtime/options'
import type { AskOptions } from '../../runtime/receipt'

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
  const missing = (): string | undefined =>
    options.operation === undefined ? disconnectedProblem(context, add) : undefined
  const isRead = add.length + remove.length === 0
  const protocol: Protocol = {
    start: (asked, attempt) => startOnNode(context, asked, attempt, { isRead, isQueued: false }),
  }
  const outcome = await askMembers(
    context,
    { kind: 'strong', label: 'members', keys: [], protocol, request, isRead, otherwise: 'fail', missing },
    options,
  )
  return mapOutcome(outcome, reply => {
    const { epoch, members } = reply as Extract<typeof reply, { kind: 'members' }>
    return { epoch, members }
  })
}

/** Strong fields would wait for a new member that is not connected, and forever if its name is misspelled. */
function disconnectedProblem(context: StoreContext, added: readonly string[]): string | undefined {
  const { name: self, peers } = context.currentNode()
  const { members, removed } = context.state().members
  const away = added.find(name => ![self, ...members, ...removed, ...peers.names].includes(name))
  return away && `The store ${away} is not connected to this one. Check its name, and open it before you add it.`
}

/**
 * Returns the name of the member that wrote a storage with votes but without a name, as release 0.1 did.
 *
 * @throws InvariantError `replica-id` if there are several members.
 */
export function memberName({ records }: StorageSession, given: readonly string[]): string | undefined {
  const members = membersIn(records) ?? given
  if (members.length === 1) return members[0]
  const whose = members.length === 0 ? 'a member' : `one of the members ${members.map(show).join(', ')}`
  throw new InvariantError(
    'replica-id',
    `Store: this storage belongs to ${whose}, but has no saved name. Open it once with that member's name as replica.`,
  )
}

function membersIn(records: StorageSession['records']): readonly string[] | undefined {
  const bytes = records.get('members')
  try {
    return bytes && votersOf(decodeMembers(bytes))
  } catch {
    // The node reports the damaged record when it starts.
    return undefined
  }
}

/** The member list. `epoch` grows whenever it changes. */
export interface StoreMembersValue {
  readonly epoch: number
  readonly members: readonly string[]
}

/**
 * Manages the members: the stores that vote on strong and quorum data, and whose disks count for receipts.
 *
 * @see docs/store.md#members
 */
export interface StoreMembers {
  /**
   * Reads the current members from a majority of them.
   *
   * @example
   * ```ts
   * import { register, strong } from 'meldkit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ stock: strong(register(10)) }, { replica: 'a', members: ['a'] })
   * const list = await store.members.list()
   * list.kind === 'ok' && list.value.members // => ['a']
   * ```
   */
  readonly list: (options?: AskOptions) => Promise<Outcome<StoreMembersValue>>
  /**
   * Adds stores as members, after copying the strong and quorum data to them.
   *
   * The outcome is `failed` if one of them does not connect by the deadline, or within 5 s.
   *
   * @throws InvariantError `replica-id` if a name is invalid, or `argument` if it is listed twice. Nothing changes
   * then.
   *
   * @example
   * ```ts
   * import type { StoreMembers } from 'meldkit/store'
   *
   * async function addServer(members: StoreMembers) {
   *   const outcome = await members.add(['server-4'], { deadline: '10s' })
   *   if (outcome.kind !== 'ok') console.error(outcome.reason)
   * }
   * ```
   */
  readonly add: (names: readonly string[], options?: AskOptions) => Promise<Outcome<StoreMembersValue>>
  /**
   * Removes members permanently. A removed name cannot be added again.
   *
   * @example
   * ```ts
   * import type { StoreMembers } from 'meldkit/store'
   *
   * async function retireServer(members: StoreMembers) {
   *   const outcome = await members.remove(['server-1'], { deadline: '10s' })
   *   if (outcome.kind !== 'ok') console.error(outcome.reason)
   * }
   * ```
   */
  readonly remove: (names: readonly string[], options?: AskOptions) => Promise<Outcome<StoreMembersValue>>
  /**
   * Stops this member from voting until it has caught up from the other members. Call it right after you open a
   * restored storage.
   *
   * @example
   * ```ts
   * import type { StoreMembers } from 'meldkit/store'
   *
   * async function afterRestore(members: StoreMembers) {
   *   await members.catchUp()
   * }
   * ```
   *
   * @see docs/lost-data.md#restore-a-member
   */
  readonly catchUp: () => Promise<void>
  /**
   * Lets a member that lost data vote again with the data it has. Acknowledged changes that no other member has are
   * lost.
   *
   * @example
   * ```ts
   * import type { StoreMembers } from 'meldkit/store'
   *
   * async function afterMajorityLostData(members: StoreMembers) {
   *   await members.acceptLoss()
   * }
   * ```
   *
   * @see docs/lost-data.md#when-too-few-members-have-their-data
   */
  readonly acceptLoss: () => Promise<void>
}
