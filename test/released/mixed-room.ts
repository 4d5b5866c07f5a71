// A seeded history of a room whose stores run this release or 0.3. Those of this release tidy their data all the time.

import { isDeepStrictEqual } from 'node:util'
import { current, type Release } from '../support/last-release'
import { withThresholds } from '../support/thresholds'
import type { Disk } from '../support/world/disk'
import type { Channel, Line, Peer } from '../support/world/network'
import { inWorld, type World } from '../support/world/world'
import { type Board, boardOf, Edits, firstColumn, valuesOf } from './mixed-board'

interface Mix {
  /** Returns true if a store runs 0.3 at a start. The first start has the number 0. */
  readonly isOld: (name: string, start: number) => boolean
  readonly hasTwoServers?: true
}

/** Ann has two tabs on one storage. Only Eve always loads all rows. */
const clients = ['ann 1', 'ann 2', 'bob', 'eve']

export const mixes = {
  'clients of 0.3 with a new server': { isOld: name => /ann|eve/.test(name) },
  'new clients with a server of 0.3': { isOld: name => name === 'server' },
  'a tab of 0.3 beside a new tab': { isOld: name => name === 'ann 1' },
  'storages that alternate between the releases': { isOld: (name, start) => (name.length + start) % 2 === 1 },
  'equal servers of both releases': { isOld: name => /server 2|eve/.test(name), hasTwoServers: true },
} as const satisfies Record<string, Mix>

export interface Outcome {
  /** Errors, rejections and wrong values. */
  readonly problems: string[]
  readonly trace: string[]
  /** The notes of stores that have tidied their data. */
  readonly occurred: Set<string>
}

interface Place {
  disk: Disk
  readonly peers: readonly Peer[]
  /** Its line to a server. */
  readonly line: Line | undefined
  starts: number
  store?: Board | undefined
}

class MixedRoom {
  private readonly places = new Map<string, Place>()
  private readonly servers: readonly string[]
  private readonly edits: Edits
  private readonly below: (count: number) => number
  private readonly isApart: boolean
  private readonly channel: Channel
  private backup: Disk | undefined

  constructor(
    private readonly world: World,
    private readonly released: Release,
    private readonly mix: Mix,
    private readonly hasDemand: boolean,
    private readonly outcome: Outcome,
  ) {
    const random = world.randomFor('history')
    this.below = count => random() % count
    this.edits = new Edits(this.below)
    this.isApart = this.below(2) === 0
    this.servers = mix.hasTwoServers ? ['server', 'server 2'] : ['server']
    const addresses = this.servers.map(() => world.address())
    for (const [at, name] of this.servers.entries()) {
      const line = at === 0 ? undefined : addresses[0]!.line()
      this.places.set(name, { disk: world.disk(), peers: [addresses[at]!, ...(line ? [line] : [])], line, starts: 0 })
    }
    this.channel = world.channel()
    const shared = world.disk()
    for (const name of clients) {
      const [isTab, line] = [name.startsWith('ann'), this.pick(addresses).line()]
      const peers = isTab ? [this.channel, line] : [line]
      this.places.set(name, { disk: isTab ? shared : world.disk(), peers, line, starts: 0 })
    }
  }

  async run(): Promise<void> {
    const { world } = this
    for (const name of this.servers) await this.start(name)
    // Early visitors write each field, and empty it again.
    for (const kinds of [
      [0, 2, 4, 6, 11],
      [1, 3, 5, 7, 10],
    ]) {
      await this.start('eve')
      await world.pass(300)
      for (const kind of kinds) await this.edit('eve', kind)
      await world.pass(1000)
      await this.end('eve')
    }
    for (let step = 0; step < 60; step++) {
      await this.step(step)
      await world.pass(this.pick([1, 1, 20, 300, 1200]))
    }
    await this.check()
    for (const name of [...this.places.keys()].reverse()) await this.end(name)
    await this.check()
  }

  private pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!
  }

  private log(text: string): void {
    this.outcome.trace.push(`${this.world.now()} ms: ${text}`)
  }

  private isOnDemand(name: string): boolean {
    return this.hasDemand && /ann|bob/.test(name)
  }

  private async step(step: number): Promise<void> {
    const [choice, name] = [this.below(22), this.pick(clients)]
    if (step === 15) this.backup = this.places.get('server')!.disk.copy()
    else if (step === 40) await this.restore()
    else if (choice < 10) await this.edit(name)
    else if (choice < 11) await this.edit(this.pick(this.servers))
    else if (choice < 13) this.connect(this.pick([...clients, ...this.servers.slice(1)]), false)
    else if (choice < 16) for (const each of this.places.keys()) this.connect(each, true)
    else if (choice < 19) await this.end(name)
    else if (choice < 21) await this.meetLate()
    else {
      const server = this.pick(this.servers)
      await this.end(server)
      await this.start(server)
    }
  }

  /** One of Ann's tabs misses a removal. The other starts after it, and they meet without a server. */
  private async meetLate(): Promise<void> {
    const { world, channel } = this
    const [old, young] = this.below(2) === 0 ? ['ann 1', 'ann 2'] : ['ann 2', 'ann 1']
    await this.end(young)
    for (const name of [old, 'eve', 'bob']) this.connect(name, true)
    await this.start(old)
    await this.edit('eve', 0)
    await this.end('eve')
    await this.start('bob')
    await world.pass(1000)
    this.connect(old, false)
    this.log(`${old} leaves the channel`)
    channel.cut(old)
    for (const kind of [1, 1, 10]) await this.edit('bob', kind)
    await this.end('bob')
    this.connect(young, true)
    await this.start(young)
    await world.pass(1000)
    this.connect(young, false)
    this.log(`${old} returns to the channel`)
    channel.heal(old)
    await world.pass(1000)
  }

  private connect(name: string, isOn: boolean): void {
    const { line } = this.places.get(name)!
    if (!isOn) this.log(`${name} is cut off`)
    else if (name === 'server') this.log('all lines work')
    line?.[isOn ? 'heal' : 'cut']()
  }

  private async edit(name: string, kind?: number): Promise<void> {
    const store = await this.start(name)
    this.log(`${name} ${this.edits.edit(store, kind)}`)
    await this.world.pass(1)
  }

  /** Eve has all that the server loses. She returns first or last. */
  private async restore(): Promise<void> {
    await this.connectAll()
    await this.end('server')
    this.log('the backup is restored')
    this.places.get('server')!.disk = this.backup!
    const isLast = this.below(2) === 0
    for (const name of clients) if ((name === 'eve') === isLast) this.connect(name, false)
    await this.start('server')
    await this.world.pass(3000)
    await this.connectAll()
  }

  private async start(name: string): Promise<Board> {
    const { world, servers, outcome } = this
    const place = this.places.get(name)!
    if (place.store) return place.store
    const release = this.mix.isOld(name, place.starts++) ? this.released : current
    this.log(`${name} starts with ${release === current ? 'this release' : '0.3'}`)
    const report = (problem: unknown) => void outcome.problems.push(`${name} at ${world.now()} ms: ${problem}`)
    place.store = await world.open(boardOf(release, this.isApart), {
      ...{ name, release, disk: place.disk, peers: place.peers, onError: report },
      onRejected: ({ reason }) => report(reason),
      ...(servers.includes(name) && { replica: name.replace(' ', ''), members: servers.map(s => s.replace(' ', '')) }),
      ...(this.isOnDemand(name) && { onDemand: ['tasks'] }),
    })
    if (this.isOnDemand(name)) place.store.tasks.rows(firstColumn).subscribe(() => {})
    return place.store
  }

  private async end(name: string): Promise<void> {
    const place = this.places.get(name)!
    if (place.store === undefined) return
    this.log(`${name} closes`)
    await this.world.close(place.store)
    place.store = undefined
    // The next tab takes over the storage.
    await this.world.pass(100)
  }

  private async connectAll(): Promise<void> {
    for (const name of this.places.keys()) {
      this.connect(name, true)
      await this.start(name)
    }
    await this.world.pass(5000)
  }

  private async check(): Promise<void> {
    const { world, edits, outcome } = this
    await this.connectAll()
    const wrong = (): string[] =>
      [...this.places].flatMap(([name, { store }]) => {
        const isOnDemand = this.isOnDemand(name)
        const found = { ...valuesOf(store!, isOnDemand), notes: store!.notes.value }
        const right = { ...edits.expected(isOnDemand), notes: this.places.get('server')!.store!.notes.value }
        return (Object.keys(right) as (keyof typeof right)[])
          .filter(key => !isDeepStrictEqual(found[key], right[key]))
          .map(key => `${name} has the ${key} ${found[key]} instead of ${right[key]}`)
      })
    for (let ms = 0; ms < 45_000 && wrong().length > 0; ms += 5000) await world.pass(5000)
    outcome.problems.push(...wrong())
    for (const name of clients) {
      const { kind } = await world.wait(this.places.get(name)!.store!.synced({ deadline: 10_000 }))
      if (kind !== 'ok') outcome.problems.push(`synced() of ${name} is ${kind}`)
    }
  }
}

const thresholds = {
  ...{ snapshotBytes: 1, compactMs: 200, compactDots: 1, compactAgainMs: 2000 },
  ...{ pastWritersMin: 1, pastAfterMs: 300 },
}

/** @param hasDemand makes Ann and Bob load their rows on demand. */
export async function runMixedRoom(released: Release, mix: Mix, hasDemand: boolean, seed: number): Promise<Outcome> {
  const outcome: Outcome = { problems: [], trace: [], occurred: new Set() }
  await inWorld({ seed, eventsMax: 50_000 }, world =>
    withThresholds(
      thresholds,
      () => new MixedRoom(world, released, mix, hasDemand, outcome).run(),
      (note, by) => {
        outcome.trace.push(`${world.now()} ms:   ${by}: ${note}`)
        outcome.occurred.add(note)
      },
    ),
  )
  return outcome
}
