/**
 * Enforces `authorize`, `rules` and `canApply`: admits peers, and filters their changes.
 */

import { checkValue } from '../codec/check-value'
import { hashWriter } from '../codec/hash-writer'
import { holdsDate } from '../codec/json-bytes'
import { isPlainObject, valuesEqual } from '../codec/value'
import { utf8Length } from '../codec/value-writer'
import { invariant, named, show } from '../core/base/error'
import type { OtherVersions } from '../guarantees/strong/field-data'
import type { ChangeFilter, FilteredChange, IncomingChange } from '../node/change-filter'
import { markersFor } from '../node/rows/markers'
import type { Access, RowAccess } from '../store/access/access'
import type { Actions } from '../store/action-types'
import type { Connection } from '../store/adapter'
import { FewMap, FewSet, setNewest } from '../store/collections'
import { gateOf, permit } from '../store/connections/gate'
import type { Grant, Hello, Permissions, Refusal } from '../store/connections/handshake'
import { everything, grantOf, includes, isRefusal } from '../store/connections/handshake'
import type { Admission, LinkedPeer } from '../store/connections/link-options'
import type { NodeLinks } from '../store/connections/links'
import { refusePromise } from '../store/context'
import type { StoreOptions } from '../store/options'
import { type Field, fieldByLabel, type Plan } from '../store/plan'
import type { Clock } from '../store/platform'
import { ruleProblem, validatorProblem } from './guards/content-checks'
import { answerOfRead } from './guards/incomplete-rows'
import { inFields, migrated } from './guards/shown-change'

export interface AccessParts {
  readonly plan: Plan
  readonly options: Pick<StoreOptions, 'authorize' | 'canApply' | 'rules' | 'actions'>
  readonly clock: Clock
  readonly onError: (error: unknown) => void
}

export interface AccessPeers {
  readonly members: () => readonly string[]
  readonly names: { readonly has: (peer: string) => boolean }
  /**
   * Returns true until the node has processed the newest connection to a peer. Its messages came over an earlier one
   * until then.
   */
  readonly isUnmet: (peer: string) => boolean
}

interface KnownPeer extends Pick<LinkedPeer, 'given' | 'role'> {
  /** Its permissions in earlier connections, whose changes may still wait. */
  readonly before: readonly (Grant | undefined)[]
}

/**
 * How many disconnected peers keep their permissions: changes that arrived before a connection closed may still wait.
 */
const goneMax = 1000
const none: KnownPeer['before'] = []

export class RuledAccess implements Access {
  readonly gate: Access['gate']
  readonly changeFilter: ChangeFilter
  readonly #known = new FewMap<string, KnownPeer>()
  #count = 0
  #hasReadFailed = false
  /** The kinds of data (eventual, causal) for which a forbidden server change was already reported. */
  #stalled: FewSet<string> | undefined
  readonly #parts: AccessParts
  readonly #peers: AccessPeers
  readonly #versions: OtherVersions | undefined

  constructor(parts: AccessParts, peers: AccessPeers, versions?: OtherVersions) {
    this.#parts = parts
    this.#peers = peers
    this.#versions = versions
    const { authorize, canApply, rules } = parts.options
    checkReadRules(rules, parts.plan)
    const allows = canApply && changeFilterOf(canApply, parts.onError, parts.plan)
    this.gate = authorize && gateOf((connection, hello) => this.#admitted(authorize, connection, hello))
    this.changeFilter = (incoming, isOfRights = false) => this.#problemOf(incoming, isOfRights, allows)
  }

  follow({ name, given, role }: LinkedPeer, isNew: boolean): void {
    const peers = this.#peers
    const known = this.#known
    const last = known.get(name)
    const before = last !== undefined && peers.isUnmet(name) ? last.before : none
    setNewest(known, name, { given, role, before: isNew && last !== undefined ? [...before, last.given] : before })
    if (++this.#count % goneMax > 0) return
    // Only disconnected peers are evicted, so a flood of new names cannot displace a connected one.
    for (const gone of [...known.keys()].filter(name => !peers.names.has(name)).slice(0, -goneMax)) known.delete(gone)
  }

  rowsOf({ name, given, role }: LinkedPeer): RowAccess | undefined {
    const { options, plan, onError } = this.#parts
    const rules = options.rules?.readers
    if (!rules?.size || given === undefined) return undefined
    // Servers hold all rows, and apply the rules to their own clients.
    if (given.forward || role === 'server' || (given.members && this.#isMember(name))) return undefined
    const { user } = given
    const ruled = plan.fields.filter(field => rules.has(field.label) && includes(given.read, field.name))

    const readerOf =
      ({ label, type }: Field, rule = rules.get(label)) =>
      (key: string, row: unknown, cell?: unknown) => {
        try {
          const answer = answerOfRead(rule as never, { user, key, row }, type, cell)
          if (typeof answer === 'object') refusePromise(answer, `The read rule of ${label} must be synchronous.`)
          return answer === true
        } catch (error) {
          // A rule that fails for one row usually fails for thousands.
          if (!this.#hasReadFailed) onError(error)
          this.#hasReadFailed = true
          return false
        }
      }
    const readers = new Map(ruled.map(field => [field.name, readerOf(field)]))
    const hash = hashWriter(0)
    hash.value(user ?? null)
    return { readers, markers: markersFor([...readers.keys()], plan.local, hash.hash()) }
  }

  permit(links: NodeLinks, peer: string, permissions: Permissions | boolean): void {
    const given =
      permissions === true ? everything : permissions === false ? undefined : this.#grant(permissions, 'permit got')
    const known = this.#known.get(peer)
    if (given === undefined && known !== undefined) this.#known.set(peer, { ...known, given })
    invariant(permit(links, peer, given), 'argument', () => {
      return `permit: no peer ${show(peer)} is connected. See status().peers for the names.`
    })
  }

  #admitted(
    authorize: NonNullable<StoreOptions['authorize']>,
    connection: Connection,
    hello: Hello,
  ): Promise<Admission> {
    // The closures below capture only the name, so the credentials do not stay in memory while `authorize` runs.
    const { name } = hello
    return new Promise<Admission>(resolve => resolve(authorize(connection, hello)))
      .then(answer => this.#admission(answer, name))
      .catch(error => {
        this.#parts.onError(error)
        return false
      })
  }

  #grant(permissions: unknown, from: string): Grant {
    return checkedGrant(permissions, from, this.#parts.plan, this.#parts.options.actions)
  }

  #isMember(name: string): boolean {
    return this.#peers.members().includes(name)
  }

  #admission(answer: unknown, name: string): Admission {
    if (typeof answer === 'boolean' || typeof answer === 'string') return answer
    if (isRefusal(answer)) return checkedRefusal(answer)
    const grant = this.#grant(answer, 'authorize returned')
    // Unless `authorize` checks names, one user could otherwise push another off the server.
    const present = this.#peers.names.has(name) ? this.#known.get(name)?.given?.user : undefined
    if (present !== undefined && !valuesEqual(present, grant.user)) return `another user is connected as ${name}`
    return grant.members || !this.#isMember(name)
      ? grant
      : `the name ${name} is that of a member, and needs the permission members`
  }

  /**
   * Returns true if a peer is trusted to name the authors of its changes: it has `forward`, or is a member or server
   * with full access.
   */
  #isTrusted(name: string, { given = everything, role }: KnownPeer): boolean {
    return given.forward || (given === everything && (role === 'server' || this.#isMember(name)))
  }

  /** @param allows `canApply`, if there is one. */
  #problemOf(incoming: FilteredChange, isOfRights: boolean, allows: ChangeFilter | undefined): string | undefined {
    const { options, plan } = this.#parts
    const change = incoming.of === 'strong' ? inFields(incoming, plan, this.#versions) : incoming
    const peer = this.#known.get(change.from)
    const grants = [peer?.given, ...(peer !== undefined && this.#peers.isUnmet(change.from) ? peer.before : [])]
    const may = isOfRights && change.of === 'strong' && change.data.length === 0 ? canChangeAgreed : canChange
    const isAllowed =
      options.authorize === undefined || grants.every(grant => grant !== undefined && may(grant, change))
    if (!isAllowed) return `There is no permission to change ${migrated(change, plan).data.join(', ') || 'this'}.`
    if (isOfRights) return undefined
    const isTrusted = peer !== undefined && this.#isTrusted(change.from, peer)
    const broken = this.#contentProblem(change, peer, isTrusted)
    if (broken !== undefined || allows === undefined) return broken
    const writers = [...new Set([...change.writers, change.from])]
    const reason = allows(isTrusted ? change : { ...change, writers })
    if (reason !== undefined && peer?.role === 'server') this.#reportStall(migrated(change, plan))
    return reason
  }

  /** Checks what a change stores. A check that throws rejects it. */
  #contentProblem(change: FilteredChange, peer: KnownPeer | undefined, isTrusted: boolean): string | undefined {
    const { options, plan, onError } = this.#parts
    // Other servers have applied the rules to the changes of their clients.
    const rules = isTrusted || options.authorize === undefined ? undefined : options.rules
    // The changes of a server are final, and it may have a newer validator.
    const isFiltered = options.canApply !== undefined && peer?.role !== 'server' && !this.#isMember(change.from)
    const isChecked = (label: string): boolean =>
      isFiltered || (rules !== undefined && (rules.byField?.has(label) ?? true))
    try {
      return (
        validatorProblem(change, plan, isChecked) ??
        (rules && ruleProblem(change, peer?.given?.user, rules, this.#parts))
      )
    } catch (error) {
      onError(error)
      return 'A rule has failed on the server.'
    }
  }

  /** A server never undoes its change, so syncing stalls. Without this error, it would stall silently. */
  #reportStall({ of, from, data }: IncomingChange): void {
    this.#stalled ??= new FewSet()
    if (this.#stalled.has(of) || (of !== 'eventual' && of !== 'causal')) return
    this.#stalled.add(of)
    this.#parts.onError(
      new Error(
        `Store: canApply forbids a change of ${data.join(', ') || 'nothing'} from the server ${show(from)}, so ` +
          `this store stops receiving its ${of} data. ` +
          'Return true for changes from servers, and set canApply on the server.',
      ),
    )
  }
}

function canChange({ write, strong, members }: Grant, change: FilteredChange): boolean {
  const { of, data, from, writers, value, before } = change
  // A client that has lost a permission may still remove its own weak value, such as its cursor.
  const isWithdrawn = (name: string): boolean => value[name] === undefined && before?.(name) !== undefined
  if (of === 'weak' && writers[0] === from && data.every(isWithdrawn)) return true
  if (of === 'members') return members
  // A peer without write permission cannot even add empty changes to the history.
  if (of !== 'strong' && of !== 'quorum')
    return (write === true || write.length > 0) && data.every(name => includes(write, name))
  return strong === true || (data.length > 0 && data.every(name => strong.includes(name)))
}

const canChangeAgreed = ({ strong, actions = [] }: Grant): boolean =>
  [strong, actions].some(names => names === true || names.length > 0)

/** @throws InvariantError `argument` if a read rule would protect nothing, as after its map was renamed. */
export function checkReadRules(rules: StoreOptions['rules'], plan: Plan): void {
  const stray = [...(rules?.readers?.keys() ?? [])].find(name => !fieldByLabel(plan, name))
  invariant(
    stray === undefined,
    'argument',
    () =>
      `Store: rules has a read rule for ${show(stray)}, and the schema has no such map. ` +
      'Call rulesOf with this schema.',
  )
}

/**
 * Returns the change filter of a store with this `canApply`. Only `true` allows a change; an error goes to `onError`
 * and rejects it.
 */
export function changeFilterOf(
  canApply: NonNullable<StoreOptions['canApply']>,
  onError: (error: unknown) => void,
  plan?: Plan,
): ChangeFilter {
  return change => {
    try {
      const { before: _, growth: __, stored: ___, ...shown } = plan ? migrated(change, plan) : change
      const answer: unknown = canApply(shown)
      refusePromise(answer, 'canApply returned a promise, so nothing is applied. Return true or false synchronously.')
      if (answer === true) return undefined
    } catch (error) {
      onError(error)
    }
    return 'It is forbidden by canApply.'
  }
}

/** @throws InvariantError `argument` when it has no reason, or other keys. */
export function checkedRefusal(given: Refusal): Refusal {
  const { refuse, retry = true, ...others } = given
  const isValid = typeof refuse === 'string' && refuse !== '' && typeof retry === 'boolean'
  checkPermissions(
    isValid && Object.keys(others).length === 0,
    () => `authorize returned ${show(given)}. A refusal looks like { refuse: "Signed out", retry: false }.`,
  )
  return { refuse, retry }
}

function checkPermissions(fact: boolean, problem: () => string): asserts fact {
  invariant(fact, 'argument', () => `Permissions: ${problem()}`)
}

const known = ['read', 'write', 'strong', 'actions', 'history', 'members', 'forward', 'user']
/** A user travels in the handshake, and in a header between the processes of a cluster. */
const userBytesMax = 4096

/**
 * Validates permissions, and fills in their defaults.
 *
 * @param from what gave them, for messages: `authorize returned`.
 * @param declared the actions of the store. Without them any names pass, since another process may have them.
 * @throws InvariantError `argument` for anything but permissions, names that the schema lacks, and what contradicts
 * itself.
 */
export function checkedGrant(given: unknown, from: string, plan: Plan, declared?: Actions): Grant {
  // Errors, maps and `new Boolean(false)` have no keys either, and must not let anybody in.
  checkPermissions(
    isPlainObject(given),
    () =>
      `${from} ${given instanceof Error ? `the error ${given.name}` : show(given)}. ` +
      'Return true, permissions such as { write: ["notes"] }, false, or a reason for the refusal.',
  )
  for (const key of Object.keys(given as object))
    checkPermissions(
      known.includes(key),
      () => `${from} ${show(given)}, and there is no permission ${show(key)}. The permissions are ${known.join(', ')}.`,
    )
  const local = plan.written.map(({ label }) => label)
  const agreed = plan.agreed.map(({ label }) => label)
  const { read, history, write, strong, actions, members, forward, user } = given as Permissions
  checkFields('read', read, [...local, ...agreed])
  checkFields('write', write, local)
  checkFields('strong', strong, agreed)
  checkActions(actions, declared)
  for (const [key, flag] of Object.entries({ history, members, forward }))
    checkPermissions(
      flag === undefined || typeof flag === 'boolean',
      () => `${key} must be true or false, got ${show(flag)}.`,
    )
  checkPermissions((read as unknown) !== false, () => 'read cannot be false. Return false to refuse the peer.')
  const grant = grantOf(given as Permissions, checkedUser(user))
  const stored = (labels: Grant['read']): Grant['read'] =>
    labels === true || labels.map(label => fieldByLabel(plan, label)?.name ?? label)
  return {
    ...grant,
    ...(Array.isArray(actions) && { actions: [...new Set(actions)].sort() }),
    read: stored(grant.read),
    write: stored(readable('write', grant, local)),
    strong: stored(whole(readable('strong', grant, agreed), grant.read, plan)),
  }
}

function checkedUser(user: unknown): unknown {
  if (user === undefined) return user
  const checked = named(
    () => 'Permissions: user',
    () => checkValue(user),
  )
  // The user is sent in the handshake, before the client's release is known, and earlier releases cannot decode dates.
  invariant(!holdsDate(checked), 'value', () => 'Permissions: user cannot hold a Date. Use date.toISOString().')
  checkPermissions(
    utf8Length(JSON.stringify(checked)) <= userBytesMax,
    () => `user has more than ${userBytesMax} bytes as JSON. Return only what rules need, such as an id and a role.`,
  )
  return checked
}

function checkActions(actions: unknown, declared: Actions | undefined): void {
  if (actions === undefined || typeof actions === 'boolean') return
  checkPermissions(
    Array.isArray(actions) && actions.every(name => typeof name === 'string'),
    () => `actions must be true or an array of names, got ${show(actions)}.`,
  )
  if (declared !== undefined) checkFields('actions', actions, Object.keys(declared.byName))
}

function checkFields(key: string, fields: unknown, names: readonly string[]): void {
  if (fields === undefined || typeof fields === 'boolean') return
  checkPermissions(Array.isArray(fields), () => `${key} must be true or an array of fields, got ${show(fields)}.`)
  for (const name of fields)
    checkPermissions(
      names.includes(name),
      () => `${key} cannot list ${show(name)}. It accepts ${names.join(', ') || 'no field of this schema'}.`,
    )
}

/** Limits a write permission to the readable fields. `true` means all of those. */
function readable(key: 'write' | 'strong', grant: Grant, names: readonly string[]): Grant['write'] {
  const { read, [key]: fields } = grant
  if (read === true) return fields
  if (fields === true) return names.filter(name => read.includes(name))
  for (const name of fields)
    checkPermissions(
      read.includes(name),
      () => `${key} names ${show(name)}, and read does not. Add it to read: a writable field must be readable.`,
    )
  return fields
}

/** Registers of one group are changed at once, so a permission for one must cover all that the peer can read. */
function whole(fields: Grant['strong'], read: Grant['read'], { agreed }: Plan): Grant['strong'] {
  if (fields === true) return fields
  for (const { label: name, key } of agreed.filter(each => fields.includes(each.label)))
    for (const other of agreed)
      checkPermissions(
        other.key !== key || !includes(read, other.label) || fields.includes(other.label),
        () =>
          `strong names ${show(name)} without ${show(other.label)}, and the two are in one group. ` +
          'List the whole group.',
      )
  return fields
}
