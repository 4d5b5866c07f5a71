// Suspends, throttles and wakes the tabs of a schedule, and checks what they promise each other:
//
// 1. A tab that is awake saves its changes, and shows the saved ones, whatever the other tabs do.
// 2. No spare is left once one tab has started alone.

import { pendingChanges } from 'meldkit/store'
import { contextBehind } from '../../../src/runtime/context'
import type { OpenStore } from '../../../src/store/open-store'
import type { Process } from '../../support/world/time'
import type { World } from '../../support/world/world'
import { type Cluster, userOf } from './cluster'
import { changeText, type History } from './history'
import type { SleepStep } from './sleep-schedule'

/** Covers the waits for a holder, a blocked database and the list of rooms, and the writes to a slow disk. */
const stayMs = 20_000

export class Sleep {
  /** The tabs that the user has not returned to. */
  private readonly hidden = new Set<Process>()
  /** The tabs that have received `freeze`. A browser wakes them only to show them. */
  private readonly frozen = new Set<Process>()
  /** The users whose disks have failed. Their tabs retry with a long backoff. */
  private readonly troubled = new Set<string>()

  constructor(
    private readonly world: World,
    private readonly cluster: Cluster,
    private readonly history: History,
  ) {
    world.takeTimeouts()
    for (const { disk } of cluster.devices.values()) disk.hasSpares = true
  }

  private pageOf(by: string): object | undefined {
    return this.cluster.clients.tabs.get(by)?.client ?? this.cluster.tabs.get(by)?.store
  }

  /** Returns true if a tab saves to a spare. */
  hasSpare(by: string): boolean {
    return (contextBehind(this.cluster.tabs.get(by)!.store) as OpenStore).supervisor.spares?.isInUse() === true
  }

  private disksOf(user: string) {
    const { disk } = this.cluster.devices.get(user)!
    return [disk, ...disk.spares()]
  }

  /** Returns to a tab, unless it is visible. */
  async show(by: string): Promise<void> {
    const page = this.pageOf(by)
    const process = page && this.world.processOf(page)
    if (!process || !this.hidden.delete(process)) return
    this.history.log(`  ${by} becomes visible`)
    this.frozen.delete(process)
    process.timerGridMs = 0
    this.wake(by, process)
    process.deliver(() => this.world.fire(page, 'visible'))
    await this.world.pass(1)
  }

  private wake(by: string, process: Process): void {
    for (const disk of this.disksOf(userOf(by))) if (disk.blocker === process) disk.blocker = undefined
    process.wake()
  }

  noteTrouble(): void {
    for (const { name, disk } of this.cluster.devices.values())
      if (disk.isFull || disk.evictions > 0) this.troubled.add(name)
  }

  async take(step: SleepStep): Promise<void> {
    const { world, history } = this
    if (step.do === 'stay') return this.stay(step.by)
    const by = 'by' in step ? step.by : this.cluster.devices.get(step.user)!.disk.holder?.name
    const page = by === undefined ? undefined : this.pageOf(by)
    const process = page && world.processOf(page)
    if (by === undefined || !process || this.frozen.has(process)) return
    this.hidden.add(process)
    if (step.do === 'wake') {
      if (process.isSuspended()) history.count('tab woken without an event')
      this.wake(by, process)
    } else if (step.do === 'hide') {
      history.count(`timers every ${step.ms} ms`)
      process.timerGridMs = step.ms
    } else if (!process.isSuspended()) {
      const held = this.disksOf(userOf(by)).filter(({ holder }) => holder === process)
      history.count(`${held.length > 0 ? 'holder' : 'waiting tab'} suspended ${step.how}`)
      if (step.how === 'in a write') for (const disk of held) disk.blocker = process
      if (step.how === 'with an event') {
        this.frozen.add(process)
        world.fire(page, 'freeze')
      }
      process.suspend()
      const instance = this.cluster.tabs.get(by)?.instance
      if (instance) instance.hasSlept = true
    }
  }

  private async stay(by: string): Promise<void> {
    const { world, cluster, history } = this
    const { name: user, isCut, cutAtMs, credentials } = cluster.devices.get(userOf(by))!
    const own = history.changes.filter(change => change.instance.user === user)
    const savedOffline = own.filter(({ isSaved, atMs, answers }) => isCut && isSaved && atMs > cutAtMs && !answers[0])
    await cluster.start(by)
    const { store, instance } = cluster.tabs.get(by)!
    world.fire(this.pageOf(by)!, 'visible')
    await world.pass(stayMs)
    if (this.troubled.has(user) || credentials !== user) return
    if (this.hasSpare(by)) history.count('tab with a spare')
    for (const change of own)
      if (change.instance === instance && !change.isSaved && !change.answers[0])
        history.find('stalled', `${changeText(change)} is not saved after ${stayMs} ms`)
    if (this.disksOf(user).some(({ blocker }) => blocker?.isAlive())) return
    const shown = pendingChanges(store).map(({ operation }) => operation as string)
    for (const change of savedOffline) {
      history.count(`saved change of ${change.instance.by === by ? 'this' : 'another'} tab shown offline`)
      if (!shown.includes(change.operation) && !change.answers[0] && !change.rejection)
        history.find('second tab', `${by} lacks ${changeText(change)}, which is saved`)
    }
  }

  /** Call it when each user has had a single tab for a while. */
  checkSpares(): void {
    for (const { name, disk } of this.cluster.devices.values())
      if (disk.spares().length > 0) this.history.find('leftover', `${name} still has ${disk.spares().length} spares`)
  }
}
