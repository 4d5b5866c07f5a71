// The tabs that get their store from a room client. Such a client also runs while its tab does not use the room.

import type { DocClient, World } from '../../support/world/world'
import { type AnyStore, type Cluster, type Running, userOf } from './cluster'
import { changeText, type History, type Instance } from './history'

interface Tab {
  readonly client: DocClient
  /** Stands for all stores of the client, which share their callbacks. */
  readonly instance: Instance
  /** The store that the tab has stopped using. The client may still keep it open. */
  left?: Running
}

export class RoomClients {
  readonly tabs = new Map<string, Tab>()

  constructor(
    private readonly world: World,
    private readonly cluster: Cluster,
    private readonly history: History,
  ) {}

  start(by: string): void {
    const { world, cluster } = this
    const { name: user, hasRoomClient, browser, disk, lines, version } = cluster.devices.get(userOf(by))!
    if (!hasRoomClient || this.tabs.has(by)) return
    const instance = cluster.newInstance(by)
    const line = lines[by.endsWith(' 1') ? 0 : 1]![0]!
    const options = { ...cluster.tabOptions(instance), user, browser, disk, line }
    this.tabs.set(by, { instance, client: world.roomClient(cluster.schemaOf(version), options) })
    this.history.count('room client')
  }

  /** Resolves to the store of the room, and to its earlier record if the client has kept it open. */
  async enterRoom(by: string): Promise<Pick<Running, 'store' | 'instance'> & Partial<Running>> {
    this.start(by)
    const { client, instance, left } = this.tabs.get(by)!
    const store = (await this.world.wait(client.docs.open('doc'))) as unknown as AnyStore
    if (left?.store.status !== store.status) {
      if (left) this.history.count('room closed by its client')
      return { store, instance: { ...instance } }
    }
    left.instance.survives = true
    return { ...left, store }
  }

  async leaveRoom(by: string): Promise<void> {
    const tab = this.tabs.get(by)
    const running = this.cluster.tabs.get(by)
    if (!tab || !running) return
    // The model does not see how this store ends. So from here on, only receipts prove what its disk holds.
    running.instance.survives = false
    for (const { end } of running.subscriptions) end()
    this.cluster.tabs.delete(by)
    tab.left = running
    await running.store.close()
  }

  async end(by: string, how: 'close' | 'leave' | 'crash'): Promise<void> {
    const { client, instance } = this.tabs.get(by)!
    instance.survives = this.cluster.tabs.get(by)?.instance.survives ?? false
    this.tabs.delete(by)
    await this.world[how](client)
  }

  async signOut(by: string): Promise<void> {
    const { world, cluster, history } = this
    const client = this.tabs.get(by)?.client
    if (client === undefined) return
    const user = userOf(by)
    const outcome = await world.wait(client.signOut())
    history.log(`  sign-out ${outcome.kind === 'ok' ? 'ok' : `${outcome.kind}, ${outcome.reason}`}`)
    history.count(`sign-out ${outcome.kind}`)
    if (!client.status().isSignedOut) return
    this.checkSaved(user, 'has signed out')
    history.signOuts.push({ user, atMs: world.now() })
    // Each open store counts as surviving, because the sign-out has promised that the server has all its changes.
    for (const other of [...this.tabs.keys()].filter(other => userOf(other) === user)) {
      if (cluster.sleep) await cluster.sleep.show(other)
      await this.end(other, 'close')
      cluster.tabs.delete(other)
    }
  }

  /** A client that lists nothing as unsent claims that the server has saved its changes. */
  checkStatus(): void {
    for (const [by, { client, instance }] of this.tabs) {
      const { isReady, unsent } = client.status()
      const isAlone = this.cluster.devices.get(instance.user)!.tabs === 1
      // The count of another tab arrives later.
      if (isAlone && isReady && unsent.length === 0) this.checkSaved(instance.user, `lists nothing as unsent in ${by}`)
    }
  }

  /** Other users may restore what a client has dropped too early, so the final values need not show that mistake. */
  private checkSaved(user: string, claim: string): void {
    const { writtenAtMs } = this.cluster.servers.get('server')!.disk
    for (const change of this.history.changes) {
      const { instance, isSaved, atMs, answers } = change
      if (instance.user === user && isSaved && writtenAtMs < atMs && answers.at(-1)?.kind === 'ok')
        this.history.find('unsent', `${user} ${claim}, but the server has not saved ${changeText(change)}`)
    }
  }

  /** Returns the tabs of a user whose client has not sent everything yet. */
  busyTabsOf(user: string): string[] {
    return [...this.tabs].flatMap(([by, { client }]) => {
      const { isReady, unsent } = client.status()
      return userOf(by) === user && (!isReady || unsent.length > 0) ? by : []
    })
  }
}
