// Runs a schedule with real stores, ends all faults, and checks that the stores recover. Then the oracle checks the
// history.

import type { OperationId } from 'meldkit'
import { pendingChanges } from 'meldkit/store'
import { withThresholds } from '../../support/thresholds'
import type { Disk } from '../../support/world/disk'
import type { Load } from '../../support/world/network'
import { inWorld, type World } from '../../support/world/world'
import { checkingStores } from '../invariants/checker'
import { App } from './app'
import { Cluster, disputed, errorText, handleOf, hasServerConnection, type Running, userOf } from './cluster'
import { countsIn, Editor } from './edits'
import { FrameText, textIn } from './frame-text'
import {
  changeText,
  type Finding,
  type History,
  keyOf,
  mayRead,
  mayWrite,
  newHistory,
  otherVerdicts,
  rolesOf,
} from './history'
import { kinds } from './kinds'
import { transferMs } from './lines'
import { NodeProbe, recordingVoids } from './node-probe'
import { checkHistory } from './oracle'
import { RowChecks } from './row-checks'
import type { Field, Schedule, Step } from './schedule'
import { hasEdge, serversOf } from './schedule'
import { checkUser } from './switches'
import { type Counts, initialToken, isBad, tokenPattern, valueText } from './tokens'

/** The time that stores get to recover. It covers the 30 s that a failed repair may wait. */
const patienceMs = 45_000
/** The time that a relay server waits for a hold. */
const holdMs = 2000
/** Several times what a schedule needs per server. */
const eventsMax = 7000
/** A frame that was sent under an earlier role arrives within this time. */
const inFlightMs = 1000

class Run {
  private readonly cluster: Cluster
  private readonly editor: Editor
  private readonly app: App | undefined
  private readonly rows: RowChecks | undefined
  /** The rows that a user's only tab showed when it closed offline. */
  private readonly offlineRows = new Map<string, string>()
  private backup: { readonly disk: Disk; readonly atMs: number } | undefined
  /** The value of each field when its tokens were last recorded. */
  private readonly observed = new WeakMap<object, unknown>()
  /** The number of holds that the pending changes of each user need. */
  private readonly holds = new Map<string, number>()
  private readonly texts = new WeakMap<Load, FrameText>()

  constructor(
    private readonly world: World,
    private readonly schedule: Schedule,
    private readonly history: History,
    probe: NodeProbe | undefined,
  ) {
    this.cluster = new Cluster(world, schedule, history)
    this.cluster.onServe = probe?.watch.bind(probe)
    this.editor = new Editor(this.cluster, history, world.now)
    this.app = schedule.isApp && new App(world, schedule, this.cluster, history)
    for (const { name, lines } of this.cluster.devices.values())
      for (const line of lines.flat()) {
        line.onFrame = (frame, load) => this.checkFrame(name, frame, load)
        line.onBreak = ({ busyUntilMs }) => history.count(busyUntilMs > world.now() ? 'break in a transfer' : 'break')
      }
    if (!schedule.hasRows) return
    const rows = new RowChecks(schedule, this.cluster, history, world.now)
    this.rows = this.cluster.witness = rows
    for (const { name, disk } of this.cluster.devices.values())
      disk.onWrite = bytes => rows.scan(name, 'a record', textIn(bytes))
  }

  /** @param until ends the run at the first finding of this kind. */
  async run(until: Finding['kind'] | undefined): Promise<void> {
    const { cluster, history, schedule } = this
    history.count(schedule.topology)
    history.count(schedule.hasRoles ? 'transports with roles' : 'transports without roles')
    if (schedule.hasRows) history.count('row rules')
    if (schedule.sizes?.messageBytes) history.count('small parts')
    if (schedule.sizes?.frameBytesMax) history.count('small pieces')
    const isOver = (): boolean => history.findings.some(({ kind }) => kind === until)
    await this.startServers()
    // If its transport declares no role, a new edge acts as the only server until it has met its own.
    if (hasEdge(schedule) && !schedule.hasRoles) await this.world.pass(100)
    // A store learns its user only from a server. Until then it trusts its peers.
    for (const { name, isOnHub } of schedule.users) {
      if (!isOnHub) continue
      cluster.hub.cut(`${name} 1`)
      await cluster.start(`${name} 1`)
      await this.world.pass(500)
      cluster.hub.heal(`${name} 1`)
      history.count('users on one hub')
    }
    for (const step of schedule.steps) {
      if (isOver()) return
      await this.take(step)
      cluster.sleep?.noteTrouble()
      cluster.clients.checkStatus()
      for (const running of cluster.tabs.values()) this.observe(running)
    }
    history.log('all faults end')
    await this.heal()
    await this.checkRecovery()
    await this.app?.freeDisks()
    if (isOver()) return
    history.log('all stores upgrade and reload')
    await this.reloadAll()
    await this.checkRecovery(true)
    cluster.sleep?.checkSpares()
    const end = await cluster.with('server', server => {
      this.observe(server)
      for (const { name } of server.fields) history.log(`${name} = ${valueText(handleOf(server.store, name).value)}`)
      return new Map<string, Counts>(server.fields.map(field => [field.name, countsIn(server, field)]))
    })
    if (history.statistics.has(disputed)) return
    checkHistory(schedule, history, end)
    this.rows?.checkSplits(end)
    if (cluster.servers.size === 1) this.rows?.checkLostRows(end)
    if (cluster.servers.size === 1) this.rows?.checkWrites()
    await this.app?.check(end)
  }

  private async startServers(): Promise<void> {
    const { cluster } = this
    for (const [name, { running }] of cluster.servers) {
      if (running && running.version < cluster.serverVersion) await cluster.end(name, 'close')
      await cluster.start(name)
    }
  }

  private async take(step: Step): Promise<void> {
    const { world, cluster, history, editor } = this
    const device = cluster.devices.get('user' in step ? step.user : 'by' in step ? userOf(step.by) : '')
    if (step.do !== 'start' && step.do !== 'wait') this.offlineRows.clear()
    if (step.do === 'sign out' || step.do === 'leave room' || step.do === 'unsubscribe')
      if (cluster.sleep) await cluster.sleep.show(step.by)
    switch (step.do) {
      case 'change':
        // An edit does not end an outage.
        if (step.by === 'server' && (!cluster.isRunning('server') || cluster.servers.get('server')!.disk.isFull)) return
        return cluster.with(step.by, running => void editor.change(running, step.edits, step.pick))
      case 'undo':
      case 'redo':
        return cluster.with(step.by, running => editor.cross(running, step.do, step.of, step.editor))
      case 'start':
        await cluster.start(step.by)
        return this.checkOfflineRows(step.by)
      case 'close':
      case 'leave':
      case 'crash':
        if (step.do !== 'crash' && device?.isCut && device.tabs === 1 && !device.isOnHub && this.hasDisk(step.by))
          this.offlineRows.set(step.by, this.rowsText(step.by))
        return cluster.end(step.by, step.do)
      case 'call':
        return this.app?.take(step)
      case 'wait':
        return world.pass(step.ms)
    }
    history.log(
      Object.values(step)
        .map(part => (typeof part === 'string' ? part : JSON.stringify(part)))
        .join(' '),
    )
    history.count(step.do)
    switch (step.do) {
      case 'cut':
      case 'heal':
        if (step.do === 'cut' && !device) history.count('server cut off')
        return cluster.setCut(step.user, step.do === 'cut')
      case 'move':
        device!.homes[Number(step.by.at(-1)) - 1] = step.to
        return cluster.setCut(device!.name)
      case 'separate':
      case 'rejoin':
        return device!.channel[step.do === 'separate' ? 'cut' : 'heal'](step.by)
      case 'latency':
        for (const line of device!.lines.flat()) line.latencyMs = step.ms
        return
      case 'throttle':
        for (const line of cluster.linesOf(step.user)) line.capacity = step.capacity
        return
      case 'disk delay':
        ;(device ?? cluster.servers.get(step.user))!.disk.delayMs = step.ms
        return
      case 'permit':
        if (String(step.role.teams) !== String(cluster.roleOf(step.user).teams)) history.count('new teams')
        if (step.role.read) history.count('read list')
        return cluster.permit(step.user, step.role)
      case 'sign in':
        return cluster.signIn(step.user, step.as, step.how)
      case 'visit':
        return cluster.visit(step.user)
      case 'upgrade':
        await cluster.end(step.by, 'close')
        if (device) device.version = 2
        else cluster.serverVersion = 2
        return cluster.start(step.by)
      case 'subscribe':
        if (device!.onDemand?.[device!.version - 1]?.includes(step.field)) history.count('rows on demand')
        return cluster.with(step.by, running => cluster.subscribe(running, step.field, step.filter, step.children))
      case 'resize':
        return cluster.with(step.by, running => cluster.resize(running, step.rows))
      case 'unsubscribe':
        return cluster.unsubscribe(step.by, step.field)
      case 'back up':
        this.backup = { disk: cluster.servers.get('server')!.disk.copy(), atMs: world.now() }
        return
      case 'restore':
        return this.backup && this.replaceDisk(this.backup.disk.copy(), this.backup.atMs, 'restored backup')
      case 'lose disk':
        return this.replaceDisk(world.disk(), -1, 'lost disk')
      case 'suspend':
      case 'suspend holder':
      case 'wake':
      case 'hide':
      case 'stay':
        return cluster.sleep?.take(step)
      default:
        return this.app?.take(step)
    }
  }

  private hasDisk(by: string): boolean {
    const tab = this.cluster.tabs.get(by)
    if (tab === undefined || tab.instance.isEvicted) return false
    return tab.store.status().storage.kind !== 'failing' && !this.cluster.devices.get(userOf(by))!.disk.isFull
  }

  private rowsText(by: string): string {
    const { store, fields, subscriptions } = this.cluster.tabs.get(by)!
    const maps = fields.filter(({ kind }) => kinds[kind]!.hasRows).map(({ name }) => handleOf(store, name).value)
    const windows = subscriptions.flatMap(({ handle: { value } }) =>
      value.keys ? `${value.keys} of ${value.total}` : [],
    )
    if (windows.length > 0) this.history.count('window in an offline reload')
    return valueText([...maps, ...windows])
  }

  private checkOfflineRows(by: string): void {
    const before = this.rows && this.offlineRows.get(by)
    if (before === undefined) return
    this.history.count('rows after an offline reload')
    if (before !== this.rowsText(by))
      this.history.find('lost', `${by} had ${before}, and has ${this.rowsText(by)} after an offline reload`)
  }

  private async replaceDisk(disk: Disk, keptMs: number, what: string): Promise<void> {
    await this.cluster.end('server', 'crash')
    this.cluster.servers.get('server')!.disk = disk
    this.history.losses.push({ atMs: this.world.now(), keptMs, isCrash: false, pending: this.cluster.unsent() })
    this.history.count(what)
  }

  /** Records which changes a store shows. */
  private observe(running: Running): void {
    const { history } = this
    if (running.instance.user !== 'server') this.rows?.observeWindows(running)
    if (this.schedule.hasSwitches && running.instance.user !== 'server') {
      const { user, userMismatch } = running.store.status()
      checkUser(history, running.instance, user)
      if (userMismatch) history.count(userMismatch.signedIn ? 'other user refused' : 'expired session refused')
    }
    for (const field of running.fields) {
      const handle = handleOf(running.store, field.name)
      if (this.observed.get(handle) === handle.value) continue
      this.observed.set(handle, handle.value)
      for (const [token, count] of countsIn(running, field)) {
        const creator = history.creators.get(keyOf(field.name, token))
        const isAdder = (change: typeof creator) =>
          change!.effects.some(effect => effect.field === field.name && effect.adds.includes(token))
        if (
          count > 0 &&
          creator &&
          !creator.shownBy.has(running.instance) &&
          history.changes.filter(isAdder).length === 1
        )
          creator.shownBy.set(running.instance, this.world.now())
        if (isBad(token) && creator?.instance.user !== running.instance.user && this.schedule.topology !== 'lax edge')
          history.find('forbidden', `${running.instance.by} shows ${token} in ${field.name}`)
      }
    }
  }

  private checkFrame(user: string, frame: Uint8Array, load: Load): void {
    const { history, schedule, world } = this
    // On a finite line, a message may have waited in a queue.
    const queuedMs = schedule.sizes ? load.busySinceMs : world.now()
    if (!this.texts.has(load)) {
      this.texts.set(load, new FrameText())
      this.cluster.devices.get(user)!.connections++
    }
    const text = this.texts.get(load)!.read(frame)
    this.rows?.scan(user, 'a frame', text)
    if (text.includes('has since decided differently')) history.count(otherVerdicts)
    if (text.includes('only once it reaches the other servers')) history.count('repair kept by a cut-off server')
    for (const [token] of text.matchAll(tokenPattern)) {
      const field = schedule.fields.find(({ name }) => history.creators.has(keyOf(name, token)))?.name
      if (token === initialToken || field === undefined) continue
      const { instance, atMs } = history.creators.get(keyOf(field, token))!
      if (instance.user === user) continue
      const roles = rolesOf(history, user, Math.max(queuedMs, atMs) - inFlightMs)
      if (roles.every(({ read }) => read)) history.count('token in a frame under a read list')
      if (!roles.some(role => mayRead(role, field))) history.find('leak', `${user} received ${token} of ${field}`)
    }
  }

  private async heal(): Promise<void> {
    const { cluster } = this
    if (cluster.sleep)
      for (const by of [...cluster.tabs.keys(), ...cluster.clients.tabs.keys()]) await cluster.sleep.show(by)
    for (const [name, { disk }] of cluster.servers) {
      disk.delayMs = 2
      disk.isFull = false
      cluster.setCut(name, false)
    }
    await this.startServers()
    for (const { name, lines, channel, disk, tabs, homes } of cluster.devices.values()) {
      if (this.app) homes.fill(['server'])
      cluster.signIn(name, name, 'reconnect')
      cluster.setCut(name, false)
      for (const line of lines.flat()) line.latencyMs = 5
      disk.delayMs = 2
      for (let tab = 1; tab <= tabs; tab++) channel.heal(`${name} ${tab}`)
      if (!this.app) await cluster.start(`${name} 1`)
    }
    if (!this.app) return
    await this.app.sendInBackground()
    for (const name of cluster.devices.keys()) await cluster.start(`${name} 1`)
  }

  /** Leaves one tab per user, and requests the receipts of all that user's changes there. */
  private async reloadAll(): Promise<void> {
    const { cluster, history } = this
    for (const by of [...cluster.tabs.keys(), ...cluster.clients.tabs.keys(), ...[...cluster.servers.keys()].reverse()])
      await cluster.end(by, 'close')
    cluster.serverVersion = 2
    cluster.isEnding = true
    await this.startServers()
    for (const device of cluster.devices.values()) {
      device.version = 2
      await cluster.with(`${device.name} 1`, ({ store, instance }) => {
        for (const change of history.changes)
          if (change.instance.user === instance.user && change.instance.by !== instance.by)
            cluster.watch(change, store.receipt(change.operation as OperationId), instance)
      })
    }
  }

  /** Returns the time that stores get to recover over the lines of these users, and those between the servers. */
  private boundMs(users: readonly string[]): number {
    const { cluster, schedule } = this
    const over = (names: readonly string[]) =>
      transferMs(
        schedule,
        names.flatMap(name => cluster.linesOf(name)),
      )
    const holdsMs = users.reduce((sum, user) => sum + holdMs * (this.holds.get(user) ?? 0), 0)
    return patienceMs + over(users) + over([...cluster.servers.keys()]) + holdsMs
  }

  /** A relay server needs a hold for each portion whose stamps it lowers, and a short portion has only one change. */
  private countHolds(): void {
    const { topology, sizes, users } = this.schedule
    if (topology !== 'relay' || !sizes?.messageBytes) return
    for (const { name } of users.filter(({ aheadMs }) => aheadMs > 0)) {
      const tabs = [...this.cluster.tabs.values()].filter(({ instance }) => instance.user === name)
      this.holds.set(name, Math.max(0, ...tabs.map(({ store }) => pendingChanges(store).length)))
    }
  }

  /** Each store makes one more change of each class. All must arrive, and all stores must agree. */
  private async checkRecovery(isLast = false): Promise<void> {
    const { world, cluster, history, editor } = this
    await world.pass(3000)
    this.countHolds()
    await cluster.with('server', async server => {
      const tabs = [...cluster.tabs.values()]
      const probes = [server, ...tabs].flatMap(running =>
        (['eventual', 'causal'] as const).flatMap(of => {
          const role = cluster.roleOf(running.instance.user)
          const isFit = (field: Field) => field.of === of && field.since === 1 && mayWrite(role, field.name)
          // The last field is a set, where a probe overwrites nothing.
          const field = running.fields.findLast(field => isFit(field) && !/egister|custom|lww/.test(field.kind))
          return (field && editor.change(running, [{ field: field.name, edit: 'add' }], 0)) ?? []
        }),
      )
      const unanswered = () =>
        probes.filter(
          ({ instance, answers }) => instance !== server.instance && !answers.some(({ level }) => level === 'accepted'),
        )
      const others: Running[] = []
      for (const name of [...cluster.servers.keys()].slice(1)) await cluster.with(name, other => others.push(other))
      const differences = () => [
        ...[...tabs, ...others].flatMap(tab => this.differences(server, tab)),
        ...this.staleRows(server),
      ]
      // A client's own change needs only its own line. To agree, it also needs the uploads of all clients.
      const allMs = this.boundMs([...cluster.devices.keys()])
      for (let ms = 3000; ms < allMs + 3000; ms += 3000) {
        await world.pass(3000)
        for (const { instance } of this.schedule.sizes ? unanswered() : []) {
          const ownMs = this.boundMs([instance.user])
          if (ms >= ownMs) history.find('unfinished', `${instance.by} has not synced in the ${ownMs} ms for its line`)
        }
        // After the last reload, the oracle also needs the final answers that an edge has not passed on yet.
        const awaitsVerdict = isLast && probes.some(({ answers }) => answers.every(each => each.isProvisional))
        if (unanswered().length === 0 && differences().length === 0 && !awaitsVerdict) break
      }
      for (const probe of unanswered()) history.find('stalled', `${changeText(probe)} gets no answer`)
      for (const text of differences()) history.find('diverged', text)
      for (const tab of tabs) {
        this.observe(tab)
        this.rows?.scan(tab.instance.user, 'an export', textIn(tab.store.export()))
        if (!hasServerConnection(tab.instance.by)) continue
        const outcome = await world.wait(tab.store.synced({ deadline: 10_000 }))
        if (outcome.kind !== 'ok')
          history.find('stalled', `synced() of ${tab.instance.by} is ${JSON.stringify(outcome)}`)
      }
    })
  }

  /** Returns how the table of the feed differs from the room. */
  private staleRows({ store, fields }: Running): string[] {
    if (!this.schedule.hasFeed) return []
    const rowsOf = ({ name }: Field): (readonly [string, unknown])[] => {
      const value = handleOf(store, name).value as Partial<ReadonlyMap<string, unknown>> | null
      const rows = value?.has && value.entries ? [...value.entries()] : [['', value]]
      return rows.map(([key, row]) => [`${name}/${key}`, row])
    }
    const [wanted, found] = [Object.fromEntries(fields.flatMap(rowsOf)), this.cluster.table.rowsOf('doc')]
    return Object.keys({ ...wanted, ...found })
      .filter(key => valueText(wanted[key]) !== valueText(found[key]))
      .map(key => `${key} is ${valueText(found[key])} in the feed, and ${valueText(wanted[key])} on the server`)
  }

  private differences(server: Running, tab: Running): string[] {
    const role = this.cluster.roleOf(tab.instance.user)
    const isSameVersion = tab.fields.length === server.fields.length
    const textOf = (value: unknown): string => {
      const text = valueText(value) ?? 'absent'
      return isSameVersion ? text : text.replace(/"labels":\[[^\]]*\],?/g, '').replaceAll(',}', '}')
    }
    const shown = ({ store }: Running, field: string): string => textOf(handleOf(store, field).value)
    const rows = tab.instance.user === 'server' ? undefined : this.rows
    return tab.fields
      .filter(({ kind }) => !(rows && kinds[kind]!.hasRows))
      .filter(({ name }) => mayRead(role, name) && server.fields.some(field => field.name === name))
      .filter(({ name }) => shown(tab, name) !== shown(server, name))
      .map(
        ({ name }) => `${name} is ${shown(tab, name)} in ${tab.instance.by}, and ${shown(server, name)} on the server`,
      )
      .concat(rows?.differences(server, tab, textOf) ?? [])
  }
}

export function runSchedule(schedule: Schedule, until?: Finding['kind']): Promise<History> {
  const scale =
    serversOf(schedule.topology).length *
    (schedule.hasWindows ? 4 : schedule.hasRows ? 2 : 1) *
    (schedule.sizes ? 30 : schedule.isApp ? 4 : 1) *
    (schedule.hasSleep ? 4 : 1) *
    (schedule.thresholds ? 3 : 1)
  return inWorld({ ...schedule, eventsMax: eventsMax * scale }, async world => {
    const history = newHistory(world.now, world.warnings)
    const probe = schedule.hasWindows && new NodeProbe(schedule, history, world.now)
    const { thresholds } = schedule
    const plain = () => recordingVoids(history, world.now, () => new Run(world, schedule, history, probe).run(until))
    function onTidied(note: string, by: string): void {
      history.log(`  ${by}: ${note}`)
      history.count(note)
    }
    const run = thresholds ? () => withThresholds(thresholds, plain, onTidied) : plain
    await checkingStores(finding => history.find('invariant', finding), probe ? () => probe.during(run) : run).catch(
      error => history.find('error', errorText(error)),
    )
    history.log(`${world.events()} events`)
    return history
  })
}
