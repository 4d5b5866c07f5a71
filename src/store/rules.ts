/**
 * Enforces `authorize`, `rules` and `canApply`: admits peers, and filters their changes.
 */

import { hashWriter } from '../codec/hash-writer'
import { valuesEqual } from '../codec/value'
import { invariant, show } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import type { OtherVersions } from '../guarantees/strong/register/field-data'
import { type ChangeFilter, type FilteredChange, type IncomingChange, LongCheck } from '../protocol/base/change-filter'
import { pseudoFieldsFor } from '../protocol/base/pseudo-fields'
import type { ReadRule } from '../protocol/selection/rights'
import type { Indexes } from '../protocol/selection/search'
import { newSelector } from '../protocol/selection/selector'
import type { NodeState } from '../protocol/state/node-state'
import type { Access, RowAccess } from '../runtime/access/access'
import { type PrivateMap, privateMapRecord, privateMapsIn } from '../runtime/access/private-maps'
import type { Rules } from '../runtime/access/rule-check'
import type { Connection } from '../runtime/adapter'
import { FewMap, FewSet, setNewest } from '../runtime/collections'
import { gateOf, permit } from '../runtime/connections/gate'
import {
  encodeGrant,
  everything,
  type Grant,
  type Hello,
  includes,
  isRefusal,
  type Permissions,
} from '../runtime/connections/handshake'
import type { Admission, LinkedPeer } from '../runtime/connections/link-options'
import type { NodeLinks } from '../runtime/connections/links'
import { refusePromise } from '../runtime/context'
import type { StoreOptions } from '../runtime/options'
import type { Disk } from '../runtime/persistence/disk'
import { type Field, fieldByLabel, type Plan } from '../runtime/plan'
import type { Clock } from '../runtime/platform'
import type { Slices } from '../runtime/shell'
import { type Guard, hasRule, ruleProblem, validatorProblem } from './guards/content-checks'
import { checkedGrant, checkedRefusal, serversOwn } from './guards/permissions'
import { type Report, type RuleOf, type RuleSource, readRulesOf, reporterOf } from './guards/read-rules'
import { notTogether, UnavailableField } from './guards/room-value'
import { holdsWhole, indexesIn } from './guards/room-versions'
import { inFields, migrated, withValuesAsStored } from './guards/shown-change'
import { weakRulesOf } from './guards/weak-rules'
import {
  isPublished,
  logPublished,
  ruledFields,
  ruledMaps,
  type WithheldMap,
  withheldAmong,
  withheldProblem,
} from './guards/withheld-maps'
import { commitTogether } from './row-rule-shapes'

export { SlicedChecks } from './guards/sliced-checks'

export interface AccessParts {
  readonly plan: Plan
  readonly options: Pick<StoreOptions, 'authorize' | 'canApply' | 'rules' | 'actions'>
  readonly clock: Clock
  readonly onError: (error: unknown) => void
}

export interface AccessPeers {
  readonly links?: NodeLinks
  readonly members: () => readonly string[]
  readonly names: { readonly has: (peer: string) => boolean }
  /**
   * Returns true until the node has processed the newest connection to a peer. Its messages came over an earlier one
   * until then.
   */
  readonly isUnmet: (peer: string) => boolean
}

interface RunningNode {
  readonly state: NodeState
  readonly slices?: Slices
}

interface KnownPeer extends Pick<LinkedPeer, 'given' | 'role'> {
  /** Its permissions in earlier connections, whose changes may still wait. */
  readonly before: readonly (Grant | undefined)[]
}

/**
 * How many disconnected peers keep their permissions: changes that arrived before a connection closed may still wait.
 */
const goneMax = 1000
const none: readonly never[] = []

export class RuledAccess implements Access {
  readonly gate: Access['gate']
  readonly changeFilter: ChangeFilter
  privateMaps: readonly PrivateMap[] = none
  #withheld: readonly WithheldMap[] = none
  #disk: Disk | undefined
  readonly #known = new FewMap<string, KnownPeer>()
  #count = 0
  #reporter: Report | undefined
  /** Writes have rules of their own: each rule caches its last answer, and they see versions that may be rejected. */
  #writersRules: ((grant: Grant) => RuleOf) | undefined
  /** The indexes of child maps whose rows no client has asked for. */
  #ownIndexes: FewMap<Field, Indexes> | undefined
  /** The kinds of data (eventual, causal) for which a forbidden server change was already reported. */
  #stalled: FewSet<string> | undefined
  readonly #parts: AccessParts
  readonly #peers: AccessPeers
  readonly #versions: OtherVersions | undefined
  readonly #node: RunningNode | undefined

  constructor(parts: AccessParts, peers: AccessPeers, versions?: OtherVersions, node?: RunningNode) {
    this.#node = node
    this.#parts = parts
    this.#peers = peers
    this.#versions = versions
    const { authorize, canApply, rules } = parts.options
    checkReadRules(rules, parts.plan)
    const allows = canApply && changeFilterOf(canApply, parts.onError, parts.plan)
    this.gate = authorize && gateOf((connection, hello) => this.#admitted(authorize, connection, hello))
    this.changeFilter = (incoming, isOfRights = false) => this.#problemOf(incoming, isOfRights, allows)
  }

  start(disk: Disk, earlier: readonly PrivateMap[] = none): void {
    const stored = privateMapsIn(disk.found)
    this.#disk = disk
    if (stored.length > 0) this.#setPrivateMaps(stored)
    this.addPrivateMaps([...ruledMaps(this.#parts), ...earlier])
  }

  addPrivateMaps(maps: readonly PrivateMap[]): void {
    const isNew = (map: PrivateMap): boolean => !this.privateMaps.includes(map) && !isPublished(this.#parts, map)
    const added = [...new Set(maps)].filter(isNew)
    if (added.length === 0) return
    this.#setPrivateMaps(this.privateMaps.concat(added))
    for (const map of added) this.#disk?.keep(privateMapRecord(map))
    for (const link of [...(this.#peers.links?.all ?? none)].filter(({ stage }) => stage === 'open')) {
      const peer = (this.#peers.links as NodeLinks).peerOf(link.name)
      if (this.#holdsAllRows(peer)) this.#sendPrivateMaps(peer)
      else link.close('permissions have changed')
    }
  }

  follow(peer: LinkedPeer, isNew: boolean): void {
    const { name, given, received, role } = peer
    const peers = this.#peers
    const known = this.#known
    const last = known.get(name)
    const before = last !== undefined && peers.isUnmet(name) ? last.before : none
    setNewest(known, name, { given, role, before: isNew && last !== undefined ? [...before, last.given] : before })
    const link = peers.links?.to(name)
    if (link?.given && link.given !== everything && serversOwn.has(link.connection)) serversOwn.add(link.given)
    this.#announceRules(name)
    if (this.#holdsAllRows(peer)) {
      if (isNew || given !== last?.given) this.#sendPrivateMaps(peer)
      this.addPrivateMaps(received?.privateMaps ?? none)
    } else this.#forgetPublished()
    if (++this.#count % goneMax > 0) return
    // Only disconnected peers are evicted, so a flood of new names cannot displace a connected one.
    for (const gone of [...known.keys()].filter(name => !peers.names.has(name)).slice(0, -goneMax)) known.delete(gone)
  }

  grantOf(peer: string): Grant | undefined {
    return this.#known.get(peer)?.given
  }

  rowsOf(peer: LinkedPeer): RowAccess | undefined {
    const { plan } = this.#parts
    if (this.#holdsAllRows(peer)) return undefined
    const { user, read } = peer.given ?? everything
    const ruled = ruledFields(this.#parts).filter(
      ({ name, datum }) => includes(read, name) && datum.guarantee !== 'weak',
    )
    const withheld = this.#withheld.filter(({ name, of }) => includes(read, name) && of !== 'weak')
    const weakRules = this.privateMaps.length > 0 ? weakRulesOf(this.#ruleSource(), user) : undefined
    if (ruled.length + withheld.length === 0) return weakRules && { rules: { weakRules }, hidden: none }
    const ruleOf = readRulesOf(this.#ruleSource(), peer.given ?? everything)
    const readers = new Map<string, ReadRule>(ruled.map(field => [field.name, ruleOf(field)]))
    const hash = hashWriter(0)
    hash.value(user ?? null)
    const local = withheld.flatMap(({ of, name }) =>
      of === 'strong' || of === 'weak' ? [] : { of, name, datum: { guarantee: of } },
    )
    for (const { name } of local) readers.set(name, { field: name, read: () => false })
    const pseudoFields = pseudoFieldsFor([...readers.keys()], [...plan.local, ...local], hash.hash())
    return {
      rules: { readers, weakRules },
      hidden: pseudoFields.concat(withheld.flatMap(({ of, name }) => (of === 'strong' ? name : []))),
    }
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

  /** Servers hold all rows, and apply the read rules to their own clients. */
  #holdsAllRows({ name, given = everything, role }: Pick<LinkedPeer, 'name' | 'given' | 'role'>): boolean {
    return given.forward || role === 'server' || (given.members && this.#isMember(name))
  }

  #setPrivateMaps(maps: readonly PrivateMap[]): void {
    this.privateMaps = maps
    this.#withheld = withheldAmong(this.#parts, maps)
    this.#writersRules = undefined
  }

  get #report(): Report {
    this.#reporter ??= reporterOf(this.#parts.onError)
    return this.#reporter
  }

  #ruleSource(): RuleSource {
    const { plan, options } = this.#parts
    const readers = options.authorize && options.rules?.readers
    return { plan, readers, withheld: this.#withheld, report: this.#report }
  }

  #guardFor(rules: Rules, grant: Grant): Guard {
    const { plan, clock } = this.#parts
    return {
      plan,
      clock,
      rules,
      user: grant.user,
      ruleOf: map => {
        this.#writersRules ??= memoByIdentity((each: Grant) => readRulesOf(this.#ruleSource(), each))
        return this.#writersRules(grant)(map)
      },
      isWhole: field => this.#node !== undefined && holdsWhole(this.#node.state, plan, field),
      indexesOf: map => this.#indexesOf(map),
      rowChecker: this.#node?.slices?.rowChecker(),
    }
  }

  #indexesOf(map: Field): Indexes {
    this.#ownIndexes ??= new FewMap()
    const shared = this.#node && indexesIn(this.#node.state, map)
    const indexes = shared ?? this.#ownIndexes.get(map) ?? newSelector()
    if (shared) this.#ownIndexes.delete(map)
    else this.#ownIndexes.set(map, indexes)
    return indexes
  }

  /** The peer then sends each strong or quorum change by itself, so that the rules decide about each call. */
  #announceRules(peer: string): void {
    const { options, plan } = this.#parts
    const link = this.#peers.links?.to(peer)
    if ((options.rules || options.canApply) && plan.agreed.length > 0 && link && link.level >= 5) link.write('rules')
  }

  /** The list precedes all rows on the connection, so the other server can withhold them in time. */
  #sendPrivateMaps({ name, given, hasOutbox }: LinkedPeer): void {
    const { privateMaps } = this
    if (privateMaps.length > 0 && given !== undefined && hasOutbox)
      this.#peers.links?.to(name)?.write('permissions', encodeGrant({ ...given, privateMaps }))
  }

  /** Runs when a client connects. A script that only opens the storage, without rules, publishes nothing. */
  #forgetPublished(): void {
    for (const map of this.privateMaps.filter(each => isPublished(this.#parts, each))) {
      this.#setPrivateMaps(this.privateMaps.filter(each => each !== map))
      this.#disk?.keep({ ...privateMapRecord(map), value: undefined })
      logPublished(this.#parts, map)
    }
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
    if (isOfRights || grants.every(grant => grant !== undefined && serversOwn.has(grant))) return undefined
    const isTrusted = peer !== undefined && this.#isTrusted(change.from, peer)
    const broken = this.#contentProblem(change, peer, isTrusted)
    if (broken !== undefined || allows === undefined) return broken
    const writers = [...new Set([...change.writers, change.from])]
    const named = isTrusted ? change : { ...change, writers }
    const reason = allows(named)
    if (reason !== undefined && peer?.role === 'server') this.#reportStall(migrated(change, plan))
    const stored = reason === undefined && !this.#isFinal(change, peer) && withValuesAsStored(named, plan)
    return stored ? allows(stored) : reason
  }

  /** The changes of a server are final, and it may have a newer validator. */
  #isFinal({ from }: FilteredChange, peer: KnownPeer | undefined): boolean {
    return peer?.role === 'server' || this.#isMember(from)
  }

  /** Checks what a change stores. A check that throws rejects it. */
  #contentProblem(change: FilteredChange, peer: KnownPeer | undefined, isTrusted: boolean): string | undefined {
    const { options, plan, onError } = this.#parts
    // Other servers have applied the rules to the changes of their clients.
    const rules = isTrusted || options.authorize === undefined ? undefined : options.rules
    const isFiltered = options.canApply !== undefined && !this.#isFinal(change, peer)
    const isWithholding = this.#withheld.length > 0 && !(peer && this.#holdsAllRows({ ...peer, name: change.from }))
    const isChecked = (label: string): boolean => isFiltered || (rules !== undefined && hasRule(rules, label))
    try {
      return (
        (isWithholding ? withheldProblem(change, this.#withheld) : undefined) ??
        validatorProblem(change, plan, isChecked) ??
        (rules && ruleProblem(change, this.#guardFor(rules, peer?.given ?? everything)))
      )
    } catch (error) {
      if (error instanceof LongCheck) throw error
      if (error instanceof UnavailableField) this.#report(error)
      else onError(error)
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
  const families = Array.from(rules?.readers ?? [], ([label, { parent }]) => (parent ? [label, parent.map] : [label]))
  const stray = families.flat().find(name => !fieldByLabel(plan, name))
  invariant(
    stray === undefined,
    'argument',
    () =>
      `Store: rules has a read rule for ${show(stray)}, and the schema has no such map. ` +
      'Call rulesOf with this schema.',
  )
  for (const [child, parent] of families.map(labels => labels.map(label => fieldByLabel(plan, label))))
    if (child && parent && !commitTogether(child.datum, parent.datum)) throw notTogether(child, parent)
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
      const { before: _, growth: __, stored: ___, checking: ____, ...shown } = plan ? migrated(change, plan) : change
      const answer: unknown = canApply(shown)
      refusePromise(answer, 'canApply returned a promise, so nothing is applied. Return true or false synchronously.')
      if (answer === true) return undefined
    } catch (error) {
      onError(error)
    }
    return 'It is forbidden by canApply.'
  }
}
