// One replica: a store that serves the coordinator's requests. It runs in `replica-process.ts`, or inside a test.

import { createHash } from 'node:crypto'
import { isReached } from 'meldkit'
import { open, type StoreOptions } from 'meldkit/store'
import { doneOf, followedMax, nameOf } from './aircraft'
import { valuesOf } from './compare'
import type { Flight } from './flight'
import type { Batch, Known, ReplicaMessage, ReplicaRequest, Requests, Safety, ShiftAnswer } from './messages'
import { type Region, type RegionOf, regions } from './regions'
import { type Aircraft, type Flights, type Parts, schemaOf, soundParts } from './schema'
import { landedAt } from './tasks'
import { changeGate, writeBatch } from './write'

export interface SiteOptions {
  readonly region: Region
  readonly regionOf: RegionOf
  readonly gates: readonly string[]
  readonly setup: Pick<StoreOptions, 'peers' | 'storage' | 'members' | 'engine'>
  readonly parts?: Parts
  /** Sends a message to the coordinator. It arrives even if the process is killed right afterwards. */
  readonly send: (message: ReplicaMessage) => void
}

/** A running replica. */
export interface Site {
  readonly hear: (ask: ReplicaRequest) => void
  readonly close: () => Promise<void>
}

type Answer = { [Kind in keyof Requests]: (asked: Requests[Kind]['asked']) => Promise<Requests[Kind]['answer']> }

/** Opens the store. */
export async function siteOf(options: SiteOptions): Promise<Site> {
  const { region, gates, setup, parts = soundParts, send } = options
  const clock = clockThatStops()
  const follow = follower()
  const store: Flights = await open(schemaOf(parts, gates), {
    replica: region,
    members: regions,
    ...setup,
    clock,
    // Connections lose nothing while they last, so what is late is not sent again.
    sync: { retryMs: 5000 },
  })
  const news = newsOf(store)
  const answers: Answer = {
    batch(batch) {
      const { kind } = store.delays.value
      const atMs = Date.now()
      store.positions.change(edit => edit.set({ atMs, aircraft: follow(batch) }))
      const followed = store.positions.value.size
      send({ kind: 'begins', batch: batch.number, news: news(), reading: { kind, atMs }, followed })
      return clock.stopAt(atMs, () => writeBatch(store, batch, options.regionOf))
    },
    async gate(task) {
      const outcome = await changeGate(store, task)
      return outcome.kind === 'ok' ? { kind: 'ok', value: outcome.value } : { kind: outcome.kind }
    },
    shift: asked => shift(store, asked),
    async briefing(text) {
      const outcome = await (text === null ? store.briefing.read(patience) : store.briefing.write(text, patience))
      return outcome.kind === 'ok' ? { kind: 'ok', value: outcome.value } : { kind: outcome.kind }
    },
    look: async () => look(store),
    known: async () => known(store),
    settle: peers => settled(store, peers),
    safety: async operations => safety(store, operations, setup.engine?.relay !== undefined),
  }
  return {
    hear({ id, kind, asked }) {
      const answered = (answers[kind] as (asked: unknown) => Promise<unknown>)(asked)
      answered.then(
        answer => send({ kind: 'answer', id, answer }),
        error => send({ kind: 'broken', error: String(error) }),
      )
    },
    close: store.close,
  }
}

/** How long the dispatcher and the shift leaders wait. */
const patience = { deadline: '1s' } as const

/** The machine's clock, which stands still while a batch is written: the oracle has to know the time of each write. */
function clockThatStops() {
  let stoppedMs: number | undefined
  return {
    wallMs: () => stoppedMs ?? Date.now(),
    monotonicMs: () => Math.floor(performance.now()),
    after,
    /** A store writes synchronously, so the clock runs again while the disk is awaited. */
    stopAt<Result>(atMs: number, write: () => Result): Result {
      stoppedMs = atMs
      try {
        return write()
      } finally {
        stoppedMs = undefined
      }
    },
  }
}

/** Tracks the flights that departed here and are still in the air. */
function follower(): (batch: Batch) => readonly Aircraft[] {
  let flights: readonly Flight[] = []
  return ({ at, tasks }) => {
    const departed = tasks.flatMap(task => (task.kind === 'departure' ? task.flight : []))
    flights = [...flights, ...departed].filter(flight => landedAt(flight) > at).slice(-followedMax)
    return flights.map(flight => ({ flight: nameOf(flight), done: doneOf(flight, at) }))
  }
}

/** A dispatcher's visit: reads the watch list and adds a flight. The returned token covers only saved changes. */
async function shift(store: Flights, { flight, token }: Requests['shift']['asked']): Promise<ShiftAnswer> {
  const seen = await store.watched.read({ ...(token && { token }), ...patience })
  if (seen.kind !== 'ok') return { kind: 'failed' }
  const receipt = store.watched.change(edit => edit.add(flight), { token: seen.value.token })
  const saved = await receipt.reached('saved', patience)
  return saved.kind === 'ok' ? { kind: 'ok', seen: [...seen.value.value], token: receipt.token } : { kind: 'failed' }
}

function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}

/** Returns a function that lists the batches that have appeared since its last call. */
function newsOf(store: Flights): () => Known {
  const [board, log] = [new Set<number>(), new Set<number>()]
  const fresh = (shown: ReadonlySet<number>, reported: Set<number>) => {
    const found = reported.size === shown.size ? [] : [...shown].filter(number => !reported.has(number))
    for (const number of found) reported.add(number)
    return found
  }
  return () => ({ board: fresh(store.onBoard.value, board), log: fresh(store.inLog.value, log) })
}

function known(store: Flights): Known {
  return { board: [...store.onBoard.value], log: [...store.inLog.value] }
}

function look(store: Flights): Requests['look']['answer'] {
  const bytes = store.export()
  return {
    values: [...valuesOf(store.value)],
    known: known(store),
    bytes: bytes.length,
    sha256: createHash('sha256').update(bytes).digest('hex'),
  }
}

const patienceMs = 30_000

/** A peer that has not reported its version counts as behind any replica that has data. */
async function settled(store: Flights, peers: readonly Region[]): Promise<boolean> {
  const isSettled = () =>
    peers.every(name => {
      const peer = store.status().peers[name]
      return peer?.isConnected && peer.ahead === 0 && peer.behind === 0
    })
  for (const until = performance.now() + patienceMs; performance.now() < until; ) {
    if (isSettled()) return true
    await new Promise(resolve => setTimeout(resolve, 10))
  }
  return isSettled()
}

/** A change in the stream counts as durable. Replicating it is the engine's job. */
function safety(store: Flights, operations: readonly string[], hasStream: boolean): Safety {
  const states = operations.map(operation => store.receipt(operation as Parameters<Flights['receipt']>[0]).state())
  const count = (level: Parameters<typeof isReached>[1]) => states.filter(state => isReached(state, level)).length
  const [majority, all] = hasStream ? [count('engine'), count('engine')] : [count('majority'), count('all')]
  return { changes: states.length, saved: count('saved'), majority, all }
}
