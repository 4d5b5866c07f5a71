// Checks which rows the stores of a schedule receive, keep and show.

import { type Cluster, handleOf, type Running } from './cluster'
import { countsIn } from './edits'
import { Facts } from './facts'
import { type Change, changeText, createdKeys, type History, type Instance, keyOf, mayRead, rolesOf } from './history'
import { kinds } from './kinds'
import { isWindow, listOf, type Query, type Rows, selects } from './queries'
import { canRead, checkJudgments, readableRows, roleFor, viewpointsOf } from './room-rules'
import { mayReadOwner } from './row-rules'
import type { Field, Role, Schedule } from './schedule'
import { type Counts, contentPattern, titleOf, valueText } from './tokens'
import { WindowChecks } from './window-checks'

/** A snapshot of a tab's values. */
interface Sighting {
  readonly instance: Instance
  readonly atMs: number
  readonly counts: ReadonlyMap<string, Counts>
  /** The filters that were complete, by field. */
  readonly complete: readonly (readonly [field: string, filter: Query])[]
}

const rowsIn = ({ store }: Running, field: string): Rows => handleOf(store, field).value

export class RowChecks {
  private readonly fields: readonly Field[]
  private readonly facts: Facts
  private readonly sightings: Sighting[] = []
  private readonly windows: WindowChecks | undefined
  /** The tokens and keys that a user may have, by `keyOf`. */
  private readonly allowed = new Set<string>()

  constructor(
    schedule: Schedule,
    private readonly cluster: Cluster,
    private readonly history: History,
    private readonly now: () => number,
  ) {
    this.fields = schedule.fields.filter(({ kind }) => kinds[kind]!.hasRows)
    this.facts = new Facts(schedule, history)
    this.windows = schedule.hasWindows && new WindowChecks(cluster, history, this.facts)
  }

  /** Finds the tokens and keys in a text that a user could never read. */
  scan(user: string, where: string, text: string): void {
    const { history } = this
    for (const [found] of text.matchAll(contentPattern)) {
      const token = titleOf(found)
      const map = this.fields.find(({ name }) => history.creators.has(keyOf(name, token)))
      if (map === undefined) continue
      const field = map.name
      const { instance, atMs, effects } = history.creators.get(keyOf(field, token))!
      if (instance.user === user || history.knownKeys.has(keyOf(user, found))) continue
      history.count(`row in ${where}`)
      if (this.allowed.has(keyOf(user, found))) continue
      const names = instance.version > 1 ? [token, effects.find(each => each.field === field)?.slot ?? ''] : [token]
      const owners = names.flatMap(name => [...(history.owners.get(keyOf(field, name)) ?? [])])
      const isAllowed = map.parent
        ? this.couldReadChild(user, map, token, atMs)
        : this.rolesFor(user, map, atMs - 1000).some(
            role => mayRead(role, field) && ['', ...owners].some(owner => mayReadOwner(role, map, owner)),
          )
      if (isAllowed) this.allowed.add(keyOf(user, found))
      else history.find('leak', `${user} has ${found} of ${field} in ${where}`)
    }
  }

  /** Returns the roles of a user between two times, each with the teams that counted for a map. */
  private rolesFor(user: string, map: Field, fromMs: number, toMs?: number): Role[] {
    if (!map.followsMembers) return rolesOf(this.history, user, fromMs, toMs)
    return Array.from(viewpointsOf(this.history, this.fields, user, fromMs, toMs), from => roleFor(from, map))
  }

  private couldReadChild(user: string, map: Field, token: string, fromMs: number): boolean {
    return [...viewpointsOf(this.history, this.fields, user, fromMs)].some(
      from =>
        mayRead(from.role, map.name) &&
        [...from.maps[map.name]!].some(([key, row]) => Object(row).token === token && canRead(from, map, key)),
    )
  }

  observeWindows(running: Running): void {
    this.windows?.observe(running)
  }

  checkWrites(): void {
    checkJudgments(this.history, change => this.facts.lossesOf(change).length === 0)
  }

  /** Records what a tab shows now. */
  observe(running: Running): void {
    const { instance, fields, subscriptions } = running
    for (const { name } of this.fields) this.scan(instance.user, 'a value', valueText(rowsIn(running, name)))
    this.observeWindows(running)
    const complete = subscriptions.filter(({ filter, handle }) => handle.value.isComplete && filter.limit === undefined)
    this.sightings.push({
      ...{ instance, atMs: this.now(), complete: complete.map(({ field, filter }) => [field, filter]) },
      counts: new Map(fields.map(field => [field.name, countsIn(running, field)])),
    })
  }

  /** Returns how the rows of a tab differ from those that it must have at rest. */
  differences(server: Running, tab: Running, textOf: (value: unknown) => string): string[] {
    const { by, user, isLast, onDemand } = tab.instance
    const role = this.cluster.roleOf(user)
    const { lacksUndo } = this.cluster.devices.get(user)!
    const maps = Object.fromEntries(server.fields.map(({ name }) => [name, rowsIn(server, name)]))
    return this.fields.flatMap(map => {
      const { name } = map
      if (!mayRead(role, name)) return rowsIn(tab, name).size > 0 ? [`${by} has rows of the hidden ${name}`] : []
      const readable = readableRows({ fields: this.fields, maps, user, role }, map)
      const keysOf = (filter: Query) => listOf(filter, readable).slice(0, filter.limit)
      const own = tab.subscriptions.filter(({ field }) => field === name)
      const filters = onDemand?.includes(name) ? own.map(({ filter }) => filter) : [{}]
      const held = rowsIn(tab, name)
      const isWanted = (key: string) => filters.some(filter => keysOf(filter).includes(key))
      const mayStay = (key: string) => !isLast || (!lacksUndo && this.facts.hasWrittenRow(user, name, key))
      const ofRows = [...new Set([...held.keys(), ...readable.keys()])].flatMap(key => {
        const [mine, theirs] = [textOf(held.get(key)), textOf(readable.get(key))]
        if (mine === theirs) return isWanted(key) || mayStay(key) ? [] : `${by} keeps ${key} of ${name} for nobody`
        if (!held.has(key) && !isWanted(key)) return []
        return `${key} of ${name} is ${mine} in ${by}, and ${theirs} for it on the server`
      })
      const ofFilters = own.flatMap(({ filter, handle, notified }) => {
        const wanted = textOf(new Map(keysOf(filter).map(key => [key, readable.get(key)])))
        const what = `${JSON.stringify(filter)} of ${name} in ${by}`
        if (!handle.value.isComplete) return `${what} is incomplete`
        if (notified.value !== handle.value) return `the listener of ${what} has an old value`
        const window = `[${handle.value.keys}] of ${handle.value.total}`
        const exact = `[${keysOf(filter)}] of ${listOf(filter, readable).length}`
        if (isWindow(filter) && window !== exact) return `${what} shows ${window}, not ${exact}`
        const found = textOf(new Map(handle.value.value))
        return found === wanted ? [] : `${what} is ${found}, not ${wanted}`
      })
      return [...ofRows, ...ofFilters]
    })
  }

  /** A row that the server has lost returns from the device of its author, or that application receives it. */
  checkLostRows(end: ReadonlyMap<string, Counts>): void {
    const { facts, history } = this
    const { name: field } = this.fields[0]!
    for (const key of createdKeys(history, field)) {
      const title = titleOf(key)
      const change = history.creators.get(keyOf(field, title))!
      const { user } = change.instance
      if (facts.lossesOf(change).length === 0 || !facts.holdersOf(change).includes(user)) continue
      const mayBeUnloaded =
        this.cluster.devices.get(user)!.onDemand?.flat().includes(field) ||
        facts.meetsHiddenRow(change, user) ||
        !rolesOf(history, user, change.atMs).every(role => mayRead(role, field))
      const isRejected = change.isReportedDropped || change.answers.some(({ kind }) => kind === 'failed')
      if (mayBeUnloaded || isRejected || facts.changesThat('removes', field, title).length > 0) continue
      if (end.get(field)?.get(title)) history.count('lost row returned')
      else if (history.reports.some(each => each.user === user && each.text.includes(title)))
        history.count('lost row reported')
      else history.find('lost', `the row of ${changeText(change)} has vanished without a report`)
    }
  }

  /** A tab that shows a change must show all of it, and its causes, as far as it has their rows. */
  checkSplits(end: ReadonlyMap<string, Counts>): void {
    const { facts, history } = this
    const lasting = history.changes.flatMap(change =>
      change.effects.flatMap(({ field, adds, slot }) =>
        adds.filter(token => this.lasts(change, field, token, end)).map(token => ({ change, field, token, slot })),
      ),
    )
    for (const sighting of this.sightings) {
      const isShown = ({ field, token }: (typeof lasting)[number]) => !!sighting.counts.get(field)?.get(token)
      const shown = lasting.filter(isShown)
      for (const cause of lasting) {
        const { change, field, token, slot } = cause
        const effect = shown.find(
          other =>
            (facts.traitsOf(field).hasRows || facts.traitsOf(other.field).hasRows) &&
            (other.change === change ? other.field !== field : follows(other.change, change)),
        )
        if (effect === undefined || !this.mustHold(sighting, change, field, token, slot)) continue
        history.count(effect.change === change ? 'transaction with a row seen whole' : 'cause with a row seen in order')
        if (isShown(cause)) continue
        const { instance, atMs } = sighting
        history.find(
          'torn',
          `${instance.by} showed ${effect.token} at ${atMs} ms without ${token} of ${changeText(change)}`,
        )
        return
      }
    }
  }

  /** Returns true if nothing has ever hidden a token. */
  private lasts(change: Change, field: string, token: string, end: ReadonlyMap<string, Counts>): boolean {
    return this.facts.lossesOf(change).length === 0 && this.facts.isNeverHidden(change, field, token, end)
  }

  /** Returns true if a tab was sure to receive a token with its change. */
  private mustHold(sighting: Sighting, change: Change, field: string, token: string, key: string): boolean {
    const { facts, history } = this
    const { instance, atMs, counts, complete } = sighting
    const roles = rolesOf(history, instance.user, 0, atMs)
    if (!roles.every(role => mayRead(role, field)) || instance.version < change.instance.version) return false
    const map = this.fields.find(({ name }) => name === field)
    if (map === undefined) return field !== 'later'
    const [title = token] = facts.ancestorsOf(field, token)
    const owners = [title, token].flatMap(each => [...(history.owners.get(keyOf(field, each)) ?? [])])
    const teams = this.rolesFor(instance.user, map, 0, atMs)
    if (!teams.every(role => owners.every(owner => mayReadOwner(role, map, owner)))) return false
    const creator = history.creators.get(keyOf(field, title))!
    // A blind write can arrive before its row, and a lost row can return later.
    const isHeld = !!counts.get(field)?.get(title)
    if (title !== token && (!isHeld || facts.lossesOf(creator).length > 0)) return false
    // A row that its user has written may be there only for a pending change.
    if (isHeld && title !== token && !facts.hasWrittenRow(instance.user, field, key)) return true
    // A tab may get its rows from one that loads them on demand.
    return (
      !this.cluster.devices.get(instance.user)!.onDemand?.flat().includes(field) ||
      complete.some(([name, filter]) => name === field && !filter.where && selects(filter, key, {}))
    )
  }
}

const follows = (later: Change, earlier: Change): boolean =>
  later.of === 'causal' &&
  earlier.of === 'causal' &&
  later.instance === earlier.instance &&
  later.number > earlier.number
