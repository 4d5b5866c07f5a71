// The rules of the model that read the room, and a naive account of what they allow.

import { champGet } from '../../../src/core/collections/champ'
import { behindView } from '../../../src/types/champ-view'
import { isCreated, isMarked, type Row } from '../../../src/types/row-marks'
import { type Change, changeText, type History, keyOf, type RoomVersion, rolesOf } from './history'
import { kinds } from './kinds'
import type { Rows } from './queries'
import { mayReadOwner, mayReadRow, type RowUser, rowRulesOf } from './row-rules'
import type { Field, Role } from './schedule'
import { titleOf } from './tokens'
import type { Comment, Member } from './window-kinds'

type Maps = RoomVersion['maps']

interface RuleArguments {
  readonly user: RowUser | undefined
  readonly value: Maps
  readonly after?: Comment
}

const mutedReason = 'A muted member cannot comment'

const memberIn = ({ memberships }: Maps, user = ''): Member | undefined => memberships!.get(user) as Member | undefined

/** Returns all rules of a map. A lax edge has only those for reading. */
export function mapRulesOf(history: History, now: () => number, field: Field, isLax: boolean): object {
  const { name, parent, followsMembers } = field
  const { read, ...others } = rowRulesOf(history, now, field, isLax)
  const readRows = ({ user, value }: RuleArguments) =>
    user ? [{ where: { owner: memberIn(value, user.name)?.teams ?? [] } }, { where: { owner: 'all' } }] : []
  const write = ({ user, value, after }: RuleArguments) => {
    const member = memberIn(value, user?.name)
    history.judgments.push({ user: user?.name, token: after?.token, member })
    return !member?.isMuted || mutedReason
  }
  if (parent) return { parent, ...others, ...(name === 'comments' && !isLax && { write }) }
  return { ...(read && followsMembers !== 'only' && { read }), ...others, ...(followsMembers && { readRows }) }
}

/** A user with one role, in one version of the room. */
export interface Viewpoint {
  readonly fields: readonly Field[]
  readonly maps: Maps
  readonly user: string
  readonly role: Role
}

/** Returns the viewpoints that a user has had between two times, newest first. */
export function* viewpointsOf(
  history: History,
  fields: readonly Field[],
  user: string,
  fromMs = 0,
  toMs = Number.POSITIVE_INFINITY,
): Iterable<Viewpoint> {
  for (const version of history.versions.toReversed()) {
    if (version.toMs < fromMs || toMs < version.fromMs) continue
    // A server learns of a new role a moment later.
    const roles = rolesOf(history, user, Math.max(fromMs, version.fromMs) - 1000, Math.min(toMs, version.toMs))
    for (const role of roles) yield { fields, maps: version.maps, user, role }
  }
}

/** Returns the role with the teams that count for a map. */
export function roleFor({ maps, user, role }: Viewpoint, { followsMembers }: Field): Role {
  if (!followsMembers) return role
  const { teams = [] } = memberIn(maps, user) ?? {}
  return { ...role, teams: teams.filter(team => followsMembers === 'only' || (role.teams?.includes(team) ?? true)) }
}

export const parentKeyOf = ({ parent }: Field, key: string, row: unknown): string =>
  parent?.by ? (row as Comment).card : key

export function canRead(from: Viewpoint, field: Field, key: string, row = from.maps[field.name]!.get(key)): boolean {
  if (row === undefined) return false
  const parent = from.fields.find(({ name }) => name === field.parent?.map)
  return parent ? canRead(from, parent, parentKeyOf(field, key, row)) : mayReadRow(roleFor(from, field), field, row)
}

export const readableRows = (from: Viewpoint, field: Field): Rows =>
  new Map([...from.maps[field.name]!].filter(([key]) => canRead(from, field, key)))

/** Returns true for a row that was edited after a compaction had cleared it. It has no owner, so nobody may read it. */
function hasOnlyLateEdits(rows: Rows, key: string): boolean {
  const cell = champGet(behindView(rows)!.map, key) as Row | undefined
  return cell !== undefined && isMarked(cell) && !isCreated(cell)
}

/**
 * Returns the membership that a user had given themselves just before a change, if it was accepted only after that
 * change was made. The server may check both in one step, so that no version shows it in time.
 */
function ownMembership({ changes, members }: History, change: Change): Member | undefined {
  const { user } = change.instance
  const tokenIn = ({ effects }: Change) =>
    effects.find(({ field, slot }) => field === 'memberships' && slot === user)?.adds[0]
  const source = changes.findLast(each => each.number < change.number && each.instance.user === user && tokenIn(each))
  const accepted = source?.answers.find(({ kind }) => kind === 'ok')
  return accepted && accepted.atMs >= change.atMs ? members.get(tokenIn(source!)!) : undefined
}

const withMember = (from: Viewpoint, member: Member): Viewpoint => ({
  ...from,
  maps: { ...from.maps, memberships: new Map(from.maps.memberships).set(from.user, member) },
})

/** "A written child needs a readable parent" (docs/row-rules.md), so no change may pin a comment and delete it. */
const pinsDeletedComment = ({ effects }: Change): boolean =>
  effects.some(
    pin =>
      pin.field === 'pins' &&
      pin.adds.length > 0 &&
      effects.some(({ field, slot, adds }) => field === 'comments' && slot === pin.slot && adds.length === 0),
  )

/** Returns true if these rules may have refused a change from a user, between the change and `toMs`. */
export function mayBeRefused(history: History, fields: readonly Field[], change: Change, user: string, toMs: number) {
  const effects = [change, ...(change.reverts ?? [])].flatMap(each => each.effects)
  const isRefused = (from: Viewpoint, field: Field, key: string, tokens: readonly string[]): boolean => {
    const exists = from.maps[field.name]!.has(key)
    if (exists && !canRead(from, field, key)) return true
    const children = fields.find(({ parent }) => parent?.map === field.name)
    if (!exists && children && [...from.maps[children.name]!].some(row => parentKeyOf(children, ...row) === key))
      return true
    if (field.name === 'comments' && memberIn(from.maps, user)?.isMuted) return true
    if (field.parent) return tokens.some(token => !canRead(from, field, key, history.childRows.get(token)))
    if (kinds[field.kind]!.hasWholeRows && hasOnlyLateEdits(from.maps[field.name]!, key)) return true
    // A deleted row keeps its last readers.
    const owners = exists ? [] : [...(history.owners.get(keyOf(field.name, titleOf(key))) ?? [])]
    return owners.some(owner => !mayReadOwner(roleFor(from, field), field, owner))
  }
  // One step can accept a muting and its end, so that no version shows it. `checkJudgments` checks that membership.
  const lastCheck = history.judgments.findLast(
    ({ token, user: by }) => by === user && effects.some(({ adds }) => adds.includes(token!)),
  )
  if (lastCheck?.member?.isMuted || pinsDeletedComment(change)) return true
  const observed = [...viewpointsOf(history, fields, user, change.atMs, toMs)]
  const own = user === change.instance.user ? ownMembership(history, change) : undefined
  return [...observed, ...(own ? observed.map(from => withMember(from, own)) : [])].some(from =>
    effects.some(({ field: name, slot, adds, removes }) => {
      const field = fields.find(each => each.name === name)!
      const tokens = change.reverts ? [...adds, ...removes] : adds
      return slot !== '' && (field.parent || field.followsMembers) && isRefused(from, field, slot, tokens)
    }),
  )
}

/** The last verdict on a comment must rest on the membership just before it, and must be obeyed. */
export function checkJudgments(history: History, isPlain: (change: Change) => boolean): void {
  const writersOf = (field: string, token: string | undefined): Change[] =>
    history.changes.filter(({ effects }) => effects.some(each => each.field === field && each.adds.includes(token!)))
  const isAccepted = ({ answers }: Change): boolean => answers.some(each => each.kind === 'ok' && !each.isProvisional)
  // The rule also sees a comment when another user's write loses to it.
  const own = history.judgments.filter(({ user, token }) => writersOf('comments', token)[0]?.instance.user === user)
  for (const { token, member } of new Map(own.map(each => [each.token, each])).values()) {
    const [change, ...restorers] = writersOf('comments', token)
    const [source, ...others] = writersOf('memberships', member?.token)
    if (!change || !source || restorers.length + others.length > 0 || ![change, source].every(isPlain)) continue
    // Another rule may have decided before this one saw the change alone.
    if (!isAccepted(change) && !change.reasons?.includes(mutedReason)) continue
    const replaces = (other: Change): boolean =>
      other.instance === change.instance &&
      other.number < change.number &&
      isPlain(other) &&
      isAccepted(other) &&
      other.effects.some(({ removes }) => removes.includes(member!.token))
    const text = `${changeText(change)} was judged by the membership of ${changeText(source)}`
    history.count(source.instance === change.instance ? 'write after its own membership' : 'write under a membership')
    if (source.instance === change.instance && source.number >= change.number) history.find('misjudged', text)
    else if (history.changes.some(replaces)) history.find('misjudged', `${text}, which its author had replaced`)
    else if (member!.isMuted && isAccepted(change)) history.find('forbidden', `${text}, which mutes its author`)
  }
}
