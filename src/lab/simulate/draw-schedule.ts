/**
 * Generates the schedule of a seed. Each seed uses only a few kinds of faults, because too many at once hide most bugs.
 *
 * @see Groce, Zhang, Eide, Chen & Regehr, "Swarm Testing" (ISSTA 2012). We also randomize the strength of each fault.
 */

import { show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { Random } from '../../core/base/random'
import { times } from '../check/collections'
import { refuse } from '../check/history'
import { capacityProblem } from './capacity'
import { dataLossFaults, type FaultKind, usualFaults } from './fault'
import { type Dice, diceOf, shuffledBy } from './keyed-random'
import { drawArrivals, loadMs, loadProblem } from './load'
import { progressProblem } from './progress'
import type { AnyScenario, Workload } from './scenario'
import type { Action, ActionKind, Rates, Schedule } from './schedule'

/** Faults of single messages and of clients, drawn as rates. */
const rateKinds = ['loss', 'duplication', 'reordering', 'delay', 'corruption', 'retry'] as const
/**
 * Generates the schedule of faults and client requests for a seed.
 *
 * @throws InvariantError `argument` if the seed is not a non-negative safe integer, the scenario does not have 1 to 16
 * nodes, or an option of `capacity`, `workload.load` or `progress` is invalid.
 *
 * @example
 * ```ts
 * import { type Scenario, scheduleOf } from 'meldkit/simulate'
 *
 * const idle: Scenario<null> = {
 *   name: 'idle',
 *   protocol: () => ({ initial: null, step: () => ({ state: null, effects: [] }) }),
 * }
 * scheduleOf(idle, 7).nodes // => 3
 * JSON.stringify(scheduleOf(idle, 7)) === JSON.stringify(scheduleOf(idle, 7)) // => true
 * ```
 */
export function scheduleOf(scenario: AnyScenario, seed: number): Schedule {
  const { nodes = 3, capacity, workload, forgetfulNodes = nodes } = scenario
  const checkCount = (option: string, count: number, max: number) => {
    if (!Number.isInteger(count) || count < 1 || count > max)
      refuse(`Scenario ${show(scenario.name)}: ${option} must be a whole number from 1 to ${max}, got ${show(count)}.`)
  }
  checkCount('nodes', nodes, 16)
  checkCount('forgetfulNodes', forgetfulNodes, nodes)
  const invalid = overloadProblem(scenario, nodes)
  if (invalid !== undefined) refuse(`Scenario ${show(scenario.name)}: ${invalid}`)
  const { durationMs = workload?.load ? loadMs(workload.load) + (workload.timeoutMs ?? 200) : 2000 } = scenario
  const draw = diceOf(seed)
  const allowed = allowedOf(scenario)
  const span = drawSpan(draw, durationMs * 1000)
  const faults = drawFaults(draw, actionsOf(scenario), nodes, span).map(fault => limitDataLoss(fault, scenario))
  // A `replay` fault needs old messages, so 5 % of them are kept.
  const rates = drawRates(draw, allowed, faults.some(({ kind }) => kind === 'replay') ? 3277 : 0)
  const requests = workload === undefined ? [] : drawRequests(draw, workload, allowed, nodes, span)
  const actions = [...faults, ...requests].sort((a, b) => a.atUs - b.atUs)
  return { seed, nodes, durationUs: durationMs * 1000, actions, rates, ...(capacity && { capacity }) }
}

/** Describes the first invalid option of capacity, load or progress, if any. */
function overloadProblem(scenario: AnyScenario, nodes: number): string | undefined {
  const { capacity, sizeOf, workload, durationMs, progress } = scenario
  if (sizeOf !== undefined && typeof sizeOf !== 'function') return `sizeOf must be a function, got ${show(sizeOf)}.`
  const allowed = allowedOf(scenario)
  const mayGrow = allowed.has('join') || allowed.has('replace') || allowed.has('amnesia-new-id')
  return (
    capacityProblem(capacity, mayGrow ? Infinity : nodes) ??
    loadProblem(workload?.load, nodes, durationMs) ??
    progressProblem(progress, workload?.load)
  )
}

/** Redirects a data loss to one of the first `forgetfulNodes` nodes. */
function limitDataLoss(fault: Action, { forgetfulNodes }: AnyScenario): Action {
  if (forgetfulNodes === undefined || !('node' in fault) || !dataLossFaults.includes(fault.kind)) return fault
  return { ...fault, node: `n${1 + (Number(fault.node.slice(1)) % forgetfulNodes)}` }
}

/** Drops the faults that need a missing `wire` or `workload`. */
const allowedOf: (scenario: AnyScenario) => ReadonlySet<FaultKind> = /* @__PURE__ */ memoByIdentity(
  ({ faults = usualFaults, wire, workload }: AnyScenario) =>
    new Set(
      faults.filter(kind => {
        if (kind === 'corruption') return wire !== undefined
        return kind === 'retry' || kind === 'abandon' ? workload !== undefined : true
      }),
    ),
)

/** The allowed faults that are actions, not rates. */
const actionsOf: (scenario: AnyScenario) => readonly ActionKind[] = /* @__PURE__ */ memoByIdentity(
  (scenario: AnyScenario) =>
    [...allowedOf(scenario)].filter(
      kind => kind !== 'abandon' && !(rateKinds as readonly string[]).includes(kind),
    ) as ActionKind[],
)

function drawRates(draw: Dice, allowed: ReadonlySet<FaultKind>, replay: number): Rates {
  const strengths = [655, 3277, 13107]
  const rate = (kind: FaultKind) => (allowed.has(kind) && draw.below(2) === 0 ? draw.pick(strengths) : 0)
  // The order of the properties is the order of the draws, which stored seeds depend on.
  return {
    loss: rate('loss'),
    duplication: rate('duplication'),
    reordering: rate('reordering'),
    delay: rate('delay'),
    corruption: rate('corruption'),
    replay,
    networkUs: [200, draw.pick([2000, 5000, 20_000])],
    diskUs: [50, draw.pick([200, 2000, 10_000])],
  }
}

/** Picks the time window of all actions. A short window makes them overlap. */
function drawSpan(draw: Dice, durationUs: number): Span {
  const most = Math.floor(durationUs * 0.9)
  const lengthUs = Math.max(1, Math.floor(most / draw.pick([1, 4, 16])))
  return { fromUs: draw.below(most - lengthUs + 1), lengthUs, durationUs }
}

function drawFaults(draw: Dice, possible: readonly ActionKind[], nodes: number, span: Span): readonly Action[] {
  const actions: Action[] = []
  if (possible.length === 0) return actions
  const kinds = draw.below(5)
  for (let i = 0; i < kinds; i++) {
    const kind = draw.pick(possible)
    const times = 1 + draw.below(2)
    for (let time = 0; time < times; time++) actions.push(drawFault(draw, kind, nodes, span))
  }
  return actions
}

function drawRequests(
  draw: Dice,
  workload: Workload<unknown, unknown>,
  allowed: ReadonlySet<FaultKind>,
  nodes: number,
  { fromUs, lengthUs, durationUs }: Span,
): readonly Action[] {
  const { clients = 3, operations = 8, timeoutMs = 200, load = [], request } = workload
  const actions: Action[] = []
  // A client that may neither retry nor abandon has no timeout.
  const mayRetry = allowed.has('retry')
  const mayAbandon = allowed.has('abandon')
  const retriesOf = () => (!mayRetry ? 0 : mayAbandon ? draw.below(3) : 1000)
  const addRequest = (client: number, atUs: number, number: number, retries: number, patienceUs: number) => {
    const made = draw.with((random: Random) => request(random, number))
    actions.push({ atUs, kind: 'request', client, to: `n${1 + draw.below(nodes)}`, request: made, retries, patienceUs })
  }
  const patienceUs = mayRetry || mayAbandon ? timeoutMs * 1000 : 1e12
  for (let i = 0; i < operations; i++)
    addRequest(i % clients, fromUs + draw.below(lengthUs), i, retriesOf(), patienceUs)
  // Two new clients check liveness after the faults have stopped.
  for (let i = 0; i < 2; i++)
    addRequest(clients + i, durationUs + 1 + i, operations + i, mayRetry ? 5 : 0, timeoutMs * 10_000)
  for (const arrival of drawArrivals(draw, load, nodes)) {
    actions.push({
      ...arrival,
      kind: 'request',
      isLoad: true,
      client: 0,
      request: draw.with(random => request(random, actions.length)),
      retries: mayRetry ? draw.below(3) : 0,
      patienceUs: timeoutMs * 1000,
    })
  }
  return actions
}

/** Actions start within `lengthUs` from `fromUs`. All faults end at `durationUs`. */
export interface Span {
  readonly fromUs: number
  readonly lengthUs: number
  readonly durationUs: number
}

function drawFault(draw: Dice, kind: ActionKind, nodes: number, { fromUs, lengthUs, durationUs }: Span): Action {
  const drawBetween = (least: number, most: number) => least + draw.below(most - least + 1)
  const drawDuration = (most: number) => drawBetween(1000, Math.max(1000, Math.floor(most)))
  const atUs = fromUs + draw.below(lengthUs)
  const forUs = drawDuration(durationUs / 3)
  const names = times(nodes, i => `n${i + 1}`)
  const node = draw.pick(names)
  const shuffled = () => shuffledBy(names, () => draw.below(0x10000))
  switch (kind) {
    case 'clog':
      return { atUs, kind, from: node, to: draw.pick(names), forUs }
    case 'swizzle-clog':
      return { atUs, kind, clog: shuffled(), unclog: shuffled(), forUs }
    case 'partition':
    case 'one-way':
      return { atUs, kind, side: shuffled().slice(0, drawBetween(1, Math.max(1, nodes - 1))), forUs }
    case 'ring':
      return { atUs, kind, order: shuffled(), forUs }
    case 'bridge': {
      const [over = node, ...rest] = shuffled()
      return { atUs, kind, side: rest.slice(0, Math.ceil(rest.length / 2)), over, forUs }
    }
    case 'rollback':
    case 'truncated-log':
    case 'clone':
      return { atUs, kind, node, forUs, backUs: drawDuration(durationUs / 2) }
    case 'skew':
      // The clock is up to a minute off from the start.
      return { atUs: 0, kind, node, byMs: drawBetween(-60_000, 60_000) }
    case 'jump':
      return { atUs, kind, node, byMs: draw.pick([-3_600_000, -1000, -10, 10, 1000, 3_600_000, 31_536_000_000]) }
    case 'drift':
      return { atUs, kind, node, ppm: draw.pick([-200_000, -500, 500, 200_000]) }
    case 'join':
      return { atUs, kind }
    case 'leave':
    case 'replace':
      return { atUs, kind, node }
    case 'replay':
      return { atUs, kind, days: draw.pick([1, 30, 400]) }
    default:
      return { atUs, kind, node, forUs } as Action
  }
}
