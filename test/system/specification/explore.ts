// Visits every state of the specification within small bounds, and returns the shortest path to a broken invariant.

import * as spec from './spec'

export interface Bounds {
  readonly clients: number
  /** Client 1 makes them. Only the first may be forbidden. */
  readonly changes: number
  /** Crashes and broken connections. */
  readonly faults: number
  /** Messages in flight on one connection. */
  readonly messages: number
}

function* actionsIn(state: spec.State, bounds: Bounds): Generator<readonly [string, spec.Next, isFault?: true]> {
  const singles = state.causes.map((_, at) => 1 << at)
  if (singles.length < bounds.changes) yield ['client 1 writes', spec.write(state, 1, false)]
  if (singles.length === 0) yield ['client 1 writes a forbidden change', spec.write(state, 1, true)]
  yield ['all becomes allowed', spec.allowAll(state)]
  for (const each of singles) yield [`server rejects ${each}`, spec.reject(state, each)]
  for (const each of singles) yield [`server confirms ${each}`, spec.confirm(state, each)]
  for (const [at, { memory, disk, line }] of state.nodes.entries()) {
    const name = at === 0 ? 'server' : `client ${at}`
    yield [`${name} saves`, spec.save(state, at)]
    yield [`${name} saves, and keeps old records`, spec.save(state, at, disk.outbox & ~memory.outbox)]
    yield [`${name} crashes`, spec.crash(state, at), true]
    if (at === 0) continue
    yield line
      ? [`${name} disconnects`, spec.disconnect(state, at), true]
      : [`${name} connects`, spec.connect(state, at)]
    yield [`${name} receives`, spec.clientReceives(state, at)]
    yield [`server receives from ${name}`, spec.serverReceives(state, at)]
    for (const each of singles) yield [`${name} forgets ${each}`, spec.forget(state, at, each)]
    if (!line || line.up.length + line.down.length >= bounds.messages) continue
    if (line.claimed === undefined) yield [`${name} follows`, spec.clientSends(state, at, ['follow', memory.confirmed])]
    else
      for (const each of singles) {
        if (!(line.submitted & each)) yield [`${name} submits ${each}`, spec.clientSends(state, at, ['submit', each])]
        if (each & ~line.returned & ~state.nodes[0]!.memory.confirmed)
          yield [`${name} returns ${each}`, spec.clientSends(state, at, ['repair', each])]
        for (const kind of ['rejected', 'confirmed', 'saved'] as const)
          yield [`server tells ${name}: ${each} is ${kind}`, spec.serverSends(state, at, [kind, each])]
      }
  }
}

const keyOfData = ({ confirmed, rejected, outbox }: spec.Data) => (confirmed << 8) | (rejected << 4) | outbox
const keyOfLine = ({ up, down, claimed, submitted, returned, toldRejected, heardSaved }: spec.Line) =>
  `${up};${down};${claimed};${(submitted << 12) | (returned << 8) | (toldRejected << 4) | heardSaved}`
const keyOf = ({ nodes, causes, forbidden, everSaved, everRejected }: spec.State) =>
  [
    nodes.map(({ memory, disk, line }) => [keyOfData(memory), keyOfData(disk), line && keyOfLine(line)]),
    causes,
    forbidden,
    everSaved,
    everRejected,
  ].join('|')

export function explore(bounds: Bounds): { states: number; failure?: string; path?: string[] } {
  type Visit = { state: spec.State; faults: number; action?: string; from?: Visit }
  const fewestFaults = new Map<string, number>()
  for (let level: Visit[] = [{ state: spec.initial(bounds.clients), faults: 0 }]; level.length > 0; ) {
    const next: Visit[] = []
    for (const from of level)
      for (const [action, state, isFault] of actionsIn(from.state, bounds)) {
        const faults = from.faults + (isFault ? 1 : 0)
        if (!state || faults > bounds.faults) continue
        const key = keyOf(state)
        if ((fewestFaults.get(key) ?? Infinity) <= faults) continue
        fewestFaults.set(key, faults)
        next.push({ state, faults, action, from })
        const failure = spec.brokenInvariant(state)
        if (failure === undefined) continue
        const path: string[] = []
        for (let visit = next.at(-1); visit?.action; visit = visit.from) path.unshift(visit.action)
        return { states: fewestFaults.size, failure, path }
      }
    level = next
  }
  return { states: fewestFaults.size }
}
