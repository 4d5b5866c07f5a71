// Takes the steps that only the schedule of a whole application has, and checks its invariants:
//
// 1. A client keeps a change until the server has saved it. So no crash, closed room or sign-out loses one.
// 2. Every tab has the guarantees of the first.
// 3. A user's changes and calls have one order, and each result reaches the user (`call-checks.ts`).

import type { OperatedRoomServer } from 'meldkit/rooms'
import { callsOf } from 'meldkit/store'
import { type Disk, noSpace } from '../../support/world/disk'
import type { World } from '../../support/world/world'
import { otherRoom, withActionFields } from './actions'
import type { AppStep } from './app-schedule'
import { checkCalls } from './call-checks'
import { Caller } from './calls'
import { type Cluster, type Running, userOf } from './cluster'
import { countsIn } from './edits'
import { Facts } from './facts'
import { changeText, type History, type Instance } from './history'
import type { Schedule } from './schedule'
import { type Counts, valueText } from './tokens'

/** Covers the 30 s after which a client finds the rooms of a crashed tab, a retry of a disk, and a repair. */
const patienceMs = 100_000
/** On a full disk and a sound network, a tab may connect once per second. */
const restMs = 5000

export class App {
  private readonly caller: Caller
  private readonly facts: Facts
  private backup: { readonly bytes: Uint8Array; readonly atMs: number; readonly disk: Disk } | undefined
  private readonly instances = new Set<Instance>()
  private copies = 0
  /** The server's tokens once these users' clients had nothing left to send. */
  private sent: { users: readonly string[]; changes: number; counts: ReadonlyMap<string, Counts> } | undefined

  constructor(
    private readonly world: World,
    schedule: Schedule,
    private readonly cluster: Cluster,
    private readonly history: History,
  ) {
    this.caller = new Caller(history, world.now)
    this.facts = new Facts(schedule, history)
    cluster.onOpen = running => {
      this.instances.add(running.instance)
      withActionFields(running.store).ledger.subscribe(() => {})
      this.caller.listen(running)
    }
  }

  async take(step: AppStep): Promise<void> {
    const { cluster } = this
    switch (step.do) {
      case 'call':
        return cluster.with(step.by, running => this.caller.call(running, step))
      case 'start client':
        return cluster.clients.start(step.by)
      case 'leave room':
        return cluster.clients.leaveRoom(step.by)
      case 'sign out':
        return cluster.clients.signOut(step.by)
      case 'tab latency':
        cluster.devices.get(userOf(step.by))!.lines[Number(step.by.at(-1)) - 1]![0]!.latencyMs = step.ms
        return
      case 'fill disk':
      case 'free disk':
        ;(cluster.devices.get(step.user) ?? cluster.servers.get(step.user))!.disk.isFull = step.do === 'fill disk'
        if (step.do === 'fill disk')
          this.history.count(`full disk of a ${step.user === 'server' ? 'server' : 'client'}`)
        return
      case 'evict':
        return this.evict(step.user)
      case 'purge room':
        return this.purge()
      default:
        if (this.rooms() && !cluster.servers.get('server')!.disk.isFull) await this.operate(step.do)
    }
  }

  /** Only the open stores of the user still have its earlier work. */
  private async evict(user: string): Promise<void> {
    const { cluster } = this
    cluster.devices.get(user)!.disk.evict()
    // A tab learns of the last write a moment later.
    await this.world.pass(5)
    for (const change of this.history.changes) if (change.instance.user === user) change.isSaved = false
    for (const instance of this.instances) {
      if (instance.user !== user) continue
      instance.isEvicted = true
      instance.survives &&= cluster.tabs.get(instance.by)?.instance === instance
    }
  }

  private rooms(): OperatedRoomServer<unknown> {
    return this.cluster.servers.get('server')!.running?.rooms as OperatedRoomServer<unknown>
  }

  private async operate(verb: 'back up room' | 'restore room' | 'copy backup' | 'accept loss'): Promise<void> {
    const { world, history } = this
    const { disk } = this.cluster.servers.get('server')!
    // A backup from a replaced disk can be ahead of the other room, which has then lost its part for good.
    const backup = this.backup?.disk === disk ? this.backup : undefined
    if (verb === 'accept loss') return this.acceptLoss()
    if (verb === 'back up room') {
      const atMs = world.now()
      try {
        const bytes = await this.cluster.with('server', () => world.wait(this.rooms().backup('doc')))
        this.backup = { bytes, atMs, disk }
      } catch (error) {
        // A room learns only at its next attempt that its disk has space again.
        if (!String(error).includes(noSpace)) throw error
        history.count('full disk reported')
      }
    } else if (backup && verb === 'copy backup') {
      await world.wait(this.rooms().restore(`copy${++this.copies}`, backup.bytes))
      history.count('copied room')
    } else if (backup) {
      await world.wait(this.rooms().restore('doc', backup.bytes))
      history.losses.push({ atMs: world.now(), keptMs: backup.atMs, isCrash: false, pending: this.cluster.unsent() })
      history.count('restored room')
    }
  }

  /** It rejects if the disk is full, the server closes, or the room has no data yet. */
  private purge(): void {
    this.rooms()
      ?.purge('doc')
      .then(
        () => this.history.count('purged room'),
        () => this.history.count('failed purge'),
      )
  }

  private async acceptLoss(): Promise<void> {
    const { world, history } = this
    if (history.losses.every(({ isCrash }) => isCrash)) return
    await this.cluster.with('server', ({ store }) => world.wait(withActionFields(store).members.acceptLoss()))
    history.acceptedLosses.push(world.now())
  }

  /** Runs when the server and the network are sound again. Room clients must send without a tab that opens the room. */
  async sendInBackground(): Promise<void> {
    const { world, cluster, history } = this
    // A storage that is still failing would not keep the decision.
    await cluster.with('server', ({ store }) => world.until(() => store.status().storage.kind === 'open', patienceMs))
    await this.acceptLoss()
    for (const { name, hasRoomClient } of cluster.devices.values())
      await (hasRoomClient ? cluster.clients.start(`${name} 1`) : cluster.start(`${name} 1`))
    const users = [...cluster.devices.values()].flatMap(each =>
      each.hasRoomClient && !each.disk.isFull ? each.name : [],
    )
    const busy = () => users.flatMap(user => cluster.clients.busyTabsOf(user))
    await world.pass(3000)
    await world.until(() => busy().length === 0, patienceMs)
    for (const by of busy()) history.find('stalled', `the room client of ${by} still has unsent changes`)
    const counts = await cluster.with(
      'server',
      server => new Map(server.fields.map(each => [each.name, countsIn(server, each)])),
    )
    this.sent = { users, counts, changes: history.changes.length }
  }

  /** The disks of clients stay full until here, because stores must sync from memory. */
  async freeDisks(): Promise<void> {
    const { world, cluster, history } = this
    const full = [...cluster.devices.values()].filter(({ disk }) => disk.isFull)
    const before = full.map(({ connections }) => connections)
    if (full.length > 0) await world.pass(restMs)
    for (const [at, { name, disk, connections, tabs }] of full.entries()) {
      const count = connections - before[at]!
      history.count('recovery on a full disk')
      if (count > (tabs * restMs) / 1000) history.find('storm', `${name} connects ${count} times in ${restMs} ms`)
      disk.isFull = false
    }
    const isBusy = ({ store }: Running) =>
      store.status().storage.kind === 'failing' || callsOf(store).pending.length > 0
    const busy = () => [...cluster.tabs.values()].filter(isBusy)
    for (let ms = 0; ms < patienceMs && busy().length > 0; ms += 1000) await world.pass(1000)
    for (const { instance } of cluster.tabs.values()) instance.isEvicted = false
    for (const { instance, store } of busy()) {
      const left = `${callsOf(store).pending.length} calls, and its storage is ${store.status().storage.kind}`
      history.find('stalled', `${instance.by} still has ${left}`)
    }
  }

  async check(end: ReadonlyMap<string, Counts>): Promise<void> {
    const { history, facts, cluster } = this
    const runs = await cluster.with('server', ({ store }) => new Set(withActionFields(store).runs.value))
    checkCalls(history, facts, end, { here: await this.ledgerOf('doc'), there: await this.ledgerOf(otherRoom), runs })
    this.checkSent(end)
    await this.checkOfflineTab()
  }

  private async ledgerOf(name: string): Promise<Counts> {
    const room = await this.world.wait(this.rooms().open(name))
    const outcome = await this.world.wait(withActionFields(room).ledger.read())
    if (outcome.kind !== 'ok') throw new Error(`The ledger of ${name} cannot be read: ${outcome.reason}`)
    return new Map(outcome.value)
  }

  private checkSent(end: ReadonlyMap<string, Counts>): void {
    const { users, changes, counts } = this.sent!
    for (const change of this.history.changes.slice(0, changes)) {
      if (!users.includes(change.instance.user) || !change.isSaved) continue
      if (this.facts.lastingTokensOf(change, end).some(({ field, token }) => !counts.get(field)?.get(token)))
        this.history.find('unsent', `the server lacked ${changeText(change)} when its client listed nothing as unsent`)
    }
  }

  /** A second tab that opens offline shows the strong value that the first has saved. */
  private async checkOfflineTab(): Promise<void> {
    const { world, cluster, history } = this
    const shown = (by: string) =>
      valueText([...(withActionFields(cluster.tabs.get(by)!.store).ledger.value.value ?? [])].sort())
    cluster.setCut('ann', true)
    await world.pass(1500)
    await cluster.start('ann 2')
    await world.pass(1500)
    if (shown('ann 1') !== shown('ann 2'))
      history.find('second tab', `offline, ann 2 has the ledger ${shown('ann 2')}, and ann 1 has ${shown('ann 1')}`)
  }
}
