// The coordinator: sends batches to the replicas, tracks which are acknowledged or in doubt after a crash, and informs
// the oracle. It inspects replicas only through requests.

import { type Account, openAccount } from './account'
import { batchesOf, type Round } from './batches'
import { type FiguresRun, figuresOf } from './figures'
import type { Flight } from './flight'
import { type GatesRun, gateNames, gatesOf } from './gates'
import type { Batch, BatchStart, Known, MakeWorld, Safety, Snapshot, World } from './messages'
import { logLine } from './operations'
import { type Expected, oracleOf, type Values, type Written } from './oracle'
import { noReads, type ReadsRun, withRead } from './reads'
import { type Region, type RegionOf, regions } from './regions'
import { figuresMs } from './schema'
import { type StaffRun, staffOf } from './staff'

/** A snapshot of the replicas' values, with those that the oracle expects. */
export interface Moment {
  readonly looks: Readonly<Record<Region, Snapshot>>
  readonly shown: Expected
  readonly expected: Expected
  /** The lines that have been written into the log, in time order. */
  readonly written: readonly string[]
  /** Batches that were acknowledged, and are not shown by a replica that must show them. */
  readonly missing: readonly string[]
  /** Log entries that are visible without their causal dependencies. */
  readonly causeless: readonly string[]
}

/** A crash, and the data that survived it. */
export interface Crash {
  readonly region: Region
  readonly isCutOff: boolean
  /** Batches that the replica had acknowledged, and how many of them its disk held when it started again. */
  readonly acknowledged: number
  readonly found: number
}

/** A planned crash: the replica, the round, the delay after its first batch begins, and the round of its restart. */
export interface Plan {
  readonly region: Region
  readonly round: number
  readonly afterMs: number
  readonly backRound: number
}

/** A run in progress. */
export interface Coordinator {
  readonly round: (number: number, plans: readonly Plan[]) => Promise<void>
  readonly cut: () => Promise<void>
  readonly heal: () => Promise<void>
  /** Takes a snapshot once the connected replicas have converged. */
  readonly look: () => Promise<Moment>
  /** Returns the durability of all changes, or of those since the partition began. */
  readonly safety: (of: 'since cut' | 'all') => Promise<Readonly<Record<Region, Safety>>>
  readonly closeGates: () => Promise<GatesRun>
  readonly closeStaff: () => Promise<StaffRun>
  readonly figures: () => FiguresRun
  readonly reads: () => ReadsRun
  readonly deaths: readonly Crash[]
  readonly close: () => Promise<void>
}

/** Starts three replicas and a coordinator. `flights` are those that book gates. */
export async function startCoordinator(
  makeWorld: MakeWorld,
  rounds: readonly Round[],
  flights: readonly Flight[],
  regionOf: RegionOf,
): Promise<Coordinator> {
  const batches = batchesOf(rounds)
  const oracle = oracleOf(batches, regionOf)
  const numbers = new Map(flights.map((flight, i) => [flight, i + 1]))
  const figures = figuresOf(figuresMs)
  let reads = noReads()
  const deaths: Crash[] = []
  const handed = new Set<number>()
  let now = batches[0]?.at ?? 0
  let cut: Region | undefined
  let onBegin: (region: Region) => void = () => undefined
  /** Batches that were acknowledged when the cut began. */
  let beforeCut: readonly Batch[] = []
  const desks: Record<Region, Account> = { west: openAccount(), central: openAccount(), east: openAccount() }

  function begins(region: Region, { batch, news, reading, followed }: BatchStart): void {
    const desk = desks[region]
    figures.read(region, desk.instanceId, news.board, reading)
    reads = withRead(reads, cut === undefined ? 'connected' : 'offline', followed, reading.kind === 'fresh')
    const last = desk.begun.get(batch)
    const written: Written = {
      batch,
      atMs: reading.atMs,
      instanceId: desk.instanceId,
      news,
      board: last?.board !== true,
      log: last?.log !== true && hasLines(batches[batch] as Batch),
      isSaved: false,
    }
    // A batch that survived the crash is not written again.
    desk.begun.set(batch, written)
    oracle.note(region, written)
    onBegin(region)
  }
  const world: World = await makeWorld({ gates: gateNames(flights), begins })
  const gates = gatesOf(flights, world)
  const staff = staffOf(world)

  async function asked<Kind extends 'known' | 'look' | 'settle' | 'safety'>(
    region: Region,
    kind: Kind,
    what: Parameters<typeof world.ask<Kind>>[2],
  ) {
    const answer = await world.ask(region, kind, what)
    if (answer === undefined) throw new Error(`The replica ${region} died.`)
    return answer
  }
  const each = async <Result>(of: (region: Region) => Promise<Result>): Promise<Record<Region, Result>> => {
    const [west, central, east] = await Promise.all([of('west'), of('central'), of('east')])
    return { west, central, east }
  }
  const isReached = (a: Region, b: Region): boolean => a === b || (cut !== a && cut !== b)
  async function settle(region: Region): Promise<void> {
    const others = regions.filter(other => other !== region && desks[other].isUp && isReached(region, other))
    if (!(await asked(region, 'settle', others)))
      throw new Error(`The replica ${region} did not catch up with ${others}.`)
  }

  /** Sends the queued batches. Resolves when each is acknowledged or in doubt. */
  async function feed(region: Region): Promise<void> {
    const desk = desks[region]
    const hand = async (batch: Batch): Promise<void> => {
      if (!handed.has(batch.number)) book(batch)
      const operations = await world.ask(region, 'batch', batch)
      if (operations === undefined) {
        desk.inDoubt.push(batch)
        return
      }
      desk.acknowledged.push(batch)
      figures.saved(batch.number, Date.now())
      desk.operations.push(...operations)
      const written = desk.begun.get(batch.number)
      if (written !== undefined) written.isSaved = true
    }
    await Promise.all(desk.queue.splice(0).map(hand))
  }
  function book({ number, region, tasks }: Batch): void {
    handed.add(number)
    for (const task of tasks) {
      const flight = task.kind === 'departure' ? numbers.get(task.flight) : undefined
      if (task.kind === 'departure' && flight !== undefined) gates.book(region, task.flight, flight)
    }
  }

  async function kill(region: Region): Promise<void> {
    if (!desks[region].isUp) return
    desks[region].isUp = false
    gates.setUp(region, false)
    await world.kill(region)
  }
  /** Restarts a killed replica, and finds out which of the batches in doubt have survived. */
  async function restart(region: Region): Promise<void> {
    const desk = desks[region]
    desk.instanceId++
    await world.start(region)
    desk.isUp = true
    const onDisk = await asked(region, 'known', null)
    // Peers may have received changes that never reached the disk, and send them back.
    await settle(region)
    const known = await asked(region, 'known', null)
    const doubted = desk.inDoubt.splice(0).sort((a, b) => a.number - b.number)
    for (const batch of doubted) {
      const written = desk.begun.get(batch.number)
      if (written === undefined) continue
      written.board &&= known.board.includes(batch.number)
      written.log &&= known.log.includes(batch.number)
      // The writer may have seen earlier batches that were then lost. Those count for no replica.
      const isThere = (part: keyof Known) => (number: number) =>
        known[part].includes(number) || !doubted.some(lost => lost.number === number)
      written.news = {
        board: written.news.board.filter(isThere('board')),
        log: written.news.log.filter(isThere('log')),
      }
    }
    deaths.push({
      region,
      isCutOff: cut === region,
      acknowledged: desk.acknowledged.length,
      found: desk.acknowledged.filter(batch => isIn(batch, onDisk)).length,
    })
    desk.queue = [...doubted, ...desk.queue]
    gates.setUp(region, true)
  }

  /** A replica must show the batches that reachable replicas acknowledged, and all from before the partition. */
  function missingIn(region: Region, known: Known): readonly string[] {
    const must = regions.flatMap(writer => (isReached(region, writer) ? desks[writer].acknowledged : []))
    const board = new Set(known.board)
    const log = new Set(known.log)
    return [...new Set([...beforeCut, ...must])]
      .filter(batch => !board.has(batch.number) || (hasLines(batch) && !log.has(batch.number)))
      .map(batch => `${region} is missing batch ${batch.number} of ${batch.region}`)
  }

  return {
    deaths,
    async round(number, plans) {
      const round = rounds[number] as Round
      for (const { region, backRound } of plans) if (backRound === number && !desks[region].isUp) await restart(region)
      for (const region of regions) desks[region].queue.push(...round[region])
      now = Math.max(now, ...regions.flatMap(region => round[region].map(({ at }) => at)))
      const victim = plans.find(plan => plan.round === number)
      let killing: Promise<void> | undefined
      onBegin = region => {
        if (region !== victim?.region) return
        killing ??= new Promise(resolve => setTimeout(resolve, victim.afterMs)).then(() => kill(region))
      }
      await Promise.all(regions.map(region => (desks[region].isUp ? feed(region) : undefined)))
      // The victim is killed even if it had no work in this round.
      if (victim !== undefined) await (killing ?? kill(victim.region))
      onBegin = () => undefined
      await gates.tick(now)
      staff.round(number, region => desks[region].isUp)
    },
    async cut() {
      await Promise.all(regions.map(settle))
      beforeCut = regions.flatMap(region => desks[region].acknowledged)
      for (const region of regions) desks[region].operationsAtCut = desks[region].operations.length
      cut = 'east'
      gates.cutOff(cut)
      world.cut()
    },
    async heal() {
      cut = undefined
      gates.cutOff(cut)
      world.heal()
    },
    async look() {
      await Promise.all(regions.map(settle))
      const looks = await each(region => asked(region, 'look', null))
      const valuesIn = (region: Region): Values => new Map(looks[region].values)
      const known = { west: looks.west.known, central: looks.central.known, east: looks.east.known }
      return {
        looks,
        shown: { west: valuesIn('west'), central: valuesIn('central'), east: valuesIn('east') },
        expected: oracle.expected(known),
        written: batches
          .filter(({ number }) => handed.has(number))
          .flatMap(({ tasks }) => tasks)
          .sort((a, b) => a.at - b.at)
          .flatMap(task => logLine(task) ?? []),
        missing: regions.flatMap(region => missingIn(region, known[region])),
        causeless: regions.flatMap(region => oracle.causeless(known[region]).map(fault => `${region}: ${fault}`)),
      }
    },
    safety: of =>
      each(async region => {
        const { operations, operationsAtCut } = desks[region]
        const these = of === 'all' ? operations : operations.slice(operationsAtCut)
        let safety = await asked(region, 'safety', these)
        // Peers report their saved version only periodically.
        for (let tries = 0; of === 'all' && safety.all < safety.changes && tries < 50; tries++) {
          await new Promise(resolve => setTimeout(resolve, 100))
          safety = await asked(region, 'safety', these)
        }
        return safety
      }),
    closeGates: () => gates.close(now),
    closeStaff: staff.close,
    figures: figures.result,
    reads: () => reads,
    close: world.close,
  }
}

function hasLines({ tasks }: Batch): boolean {
  return tasks.some(task => logLine(task) !== undefined)
}

function isIn(batch: Batch, { board, log }: Known): boolean {
  return board.includes(batch.number) && (!hasLines(batch) || log.includes(batch.number))
}
