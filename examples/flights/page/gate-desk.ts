// The gates of a few busy airports. A flight requests one when it departs, and releases it some time after landing.

import type { OperationId } from 'meldkit'
import type { AskOptions } from 'meldkit/store'
import { nameOf } from '../aircraft'
import type { Flight } from '../flight'
import { type Region, regions } from '../regions'
import type { Flights } from '../schema'
import { landedAt } from '../tasks'
import { changeGate } from '../write'
import type { Chronicle } from './chronicle'

/** The outcome of a request. `asked` means that it has none yet. */
export type Answer = 'asked' | 'assigned' | 'refused' | 'failed' | 'unknown'

/** A flight that wants a gate, or has one. */
export interface Request {
  readonly region: Region
  readonly flight: Flight
  readonly number: number
  /** The gate that was asked for last. */
  gate: string
  answer: Answer
  /** The operation to resume if the outcome is unknown. */
  operation: OperationId | undefined
  isLeaving: boolean
}

/** Requests gates at all replicas. */
export interface GateDesk {
  readonly gates: readonly string[]
  readonly book: (region: Region, flight: Flight) => void
  /** Does what is due: settles what is unknown, and leaves gates. */
  readonly tick: (now: number) => void
  /** Returns the requests of a replica, latest first. */
  readonly requests: (region: Region) => readonly Request[]
  /** The flight of a number that a gate holds. */
  readonly flightOf: (number: number) => Flight | undefined
}

const gatesEach = 2
const turnMs = 45 * 60_000
/** Short enough for a visitor to wait for. */
const deadline = '3s'
/** The delay before a retry. */
const againMs = 2000
const keptMax = 40

/** The busiest airport of each region, as far as there is one. */
export function hubsOf(flights: readonly Flight[], regionOf: (airport: string) => Region): readonly string[] {
  const counts = new Map<string, number>()
  for (const { destination } of flights) counts.set(destination, (counts.get(destination) ?? 0) + 1)
  const busiest = [...counts].sort((a, b) => b[1] - a[1]).map(([airport]) => airport)
  return regions.flatMap(region => busiest.find(airport => regionOf(airport) === region) ?? [])
}

/** The names of the gates at these airports. */
export function gatesAt(hubs: readonly string[]): readonly string[] {
  return hubs.flatMap(hub => Array.from({ length: gatesEach }, (_, i) => `${hub} ${i + 1}`))
}

const isRefused = ({ answer }: Request) => answer === 'refused' || answer === 'failed'

export function gateDesk(
  gates: readonly string[],
  store: (region: Region) => Flights | undefined,
  { mark }: Pick<Chronicle, 'mark'>,
): GateDesk {
  const flights: Flight[] = []
  let open: readonly Request[] = []

  /** Asks for one gate; false when another flight has it. */
  async function ask(request: Request): Promise<boolean> {
    const { region, gate, number, isLeaving, operation } = request
    const at = store(region)
    if (at === undefined) return true
    const options: AskOptions = operation === undefined ? { deadline } : { deadline, operation }
    const outcome = await changeGate(at, { gate, flight: number, isLeaving }, options)
    // An operation is resumed only once, because a later one of this replica can make its outcome unknowable. A new
    // request is safe then: it is idempotent, and supersedes the old one.
    request.operation = outcome.kind === 'unknown' && operation === undefined ? outcome.operation : undefined
    const isInDoubt = request.answer === 'unknown' && operation === undefined
    if (outcome.kind === 'failed' && isInDoubt) return true
    if (outcome.kind !== 'ok') answer(request, outcome.kind)
    else if (isLeaving) open = open.filter(each => each !== request)
    else if (outcome.value !== number) return false
    else answer(request, 'assigned')
    return true
  }
  function answer(request: Request, came: Answer): void {
    const { region, flight, gate, isLeaving } = request
    if (request.answer === came || isLeaving) return
    request.answer = came
    mark(region, came as Exclude<Answer, 'asked'>, `${nameOf(flight)}: gate ${gate} ${came}`)
  }
  async function book(request: Request): Promise<void> {
    for (const gate of gatesFor(request.flight)) {
      request.gate = gate
      if (await ask(request)) return
    }
    answer(request, 'refused')
  }
  const gatesFor = ({ destination }: Flight) => gates.filter(gate => gate.startsWith(`${destination} `))
  /** Evicts an old request. One that may hold a gate stays, or the gate would never be released. */
  function forget(): void {
    const gone = open.length < keptMax * regions.length ? undefined : open.find(isRefused)
    if (gone !== undefined) open = open.filter(each => each !== gone)
  }
  /** The requests that are in flight, or waiting for a retry. */
  const busy = new Set<Request>()
  function once(request: Request, run: () => Promise<unknown>): void {
    if (busy.has(request)) return
    busy.add(request)
    void run().finally(() => setTimeout(() => busy.delete(request), againMs))
  }

  return {
    gates,
    book(region, flight) {
      const [gate] = gatesFor(flight)
      if (gate === undefined) return
      const number = flights.push(flight)
      const request: Request = {
        region,
        flight,
        number,
        gate,
        answer: 'asked',
        operation: undefined,
        isLeaving: false,
      }
      forget()
      open = [...open, request]
      once(request, () => book(request))
    },
    tick(now) {
      for (const request of open) {
        const isOver = landedAt(request.flight) + turnMs <= now
        // An unknown outcome is resolved by resuming its operation.
        if (request.answer === 'unknown' && !request.isLeaving)
          once(request, async () => {
            if (!(await ask(request))) answer(request, 'refused')
          })
        else if (request.answer === 'assigned' && isOver) {
          request.isLeaving = true
          once(request, () => ask(request))
        } else if (isOver && (isRefused(request) || (request.answer === 'asked' && !busy.has(request))))
          open = open.filter(each => each !== request)
        // The request was never sent, because the replica was down.
        else if (request.answer === 'asked') once(request, () => book(request))
      }
    },
    requests: region => open.filter(request => request.region === region).reverse(),
    flightOf: number => flights[number - 1],
  }
}
