// Injects the faults of the simulation. They stay within the conditions of `buckets`.

import { graceMs, lateMs, type Scenario, skewMs, wildMs } from './scenario'
import type { Fate, Request, World } from './world'

export function skewClocks(world: World, { hasWildClock }: Scenario): void {
  for (const server of world.servers) server.skewMs = skewMs * (world.random() - 0.5)
  if (!hasWildClock) return
  const sign = world.pick([1, -1])
  world.pick(world.servers).skewMs = sign * wildMs
  world.count(sign > 0 ? 'clock far ahead' : 'clock far behind')
}

/** Returns the fate of a request. Writes fail more often, because their outcome is then in doubt. */
export function randomFate({ chance, pick, between }: World, { kind }: Request, rate: number): Fate {
  const isHit = (): boolean => chance(kind === 'write' || kind === 'remove' ? rate : rate / 4)
  return {
    fault: isHit() ? pick(['lost', 'muted', 'muted', 'resent'] as const) : undefined,
    lateMs: isHit() && chance(0.6) ? between(20, lateMs) : undefined,
  }
}

/** The moments at which a call is most likely to go wrong. Each function receives the name of a stored key. */
export interface Moments {
  readonly onRemoval: (stored: string) => void
  readonly onCrash: (stored: string, region: string) => void
}

/** Starts the faults, and returns a function that ends them. Most follow a write closely, where they matter most. */
export function startFaults(world: World, scenario: Scenario, { onRemoval, onCrash }: Moments): () => void {
  const { servers, chance, pick, between, count } = world
  const isStrong = scenario.guarantee === 'strong'
  const rate = pick([0.03, 0.1, 0.25]) / (isStrong && servers.length > 1 ? 2 : 1)
  // Consensus needs a majority that has kept its data.
  const first = Math.floor(world.random() * servers.length)
  const minority = [...servers, ...servers].slice(first, first + (servers.length - 1) / 2)
  const victims = !scenario.losesData ? [] : isStrong ? minority : servers
  let isOn = true

  function crash({ to: server, key }: Request): void {
    if (!isOn) return
    if (!victims.includes(server) || chance(0.15)) {
      server.restart()
      count('restart')
    } else if (isStrong || chance(0.2)) {
      server.empty()
      count('emptied server')
    } else {
      server.rollBack(world.nowMs - between(chance(0.5) ? 10 : graceMs / 3, graceMs))
      count('rollback')
    }
    onCrash(key, server.name)
  }

  function partition(): void {
    if (!isOn) return
    const apart = servers.filter(() => chance(0.4)).map(({ name }) => name)
    world.apart = apart
    world.after(between(50, 2 * graceMs), () => {
      if (world.apart === apart) world.apart = []
    })
  }

  // A change by consensus has about three times as many writes.
  const crashRate = pick([0.01, 0.04]) / (isStrong ? servers.length : 1)
  world.fateOf = request => {
    if (request.kind === 'remove') onRemoval(request.key)
    if (request.kind === 'write' || request.kind === 'remove') {
      if (chance(request.kind === 'remove' ? 0.1 : crashRate)) world.after(between(0.5, 200), () => crash(request))
      if (chance(crashRate / 2)) world.after(between(0.5, 50), partition)
    }
    return randomFate(world, request, rate)
  }
  return () => {
    isOn = false
    world.apart = []
    world.fateOf = () => undefined
  }
}
