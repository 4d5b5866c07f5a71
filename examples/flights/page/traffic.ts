// Plays the records over time: the tasks that are due, and the flights in the air.

import { doneOf, followedMax, nameOf } from '../aircraft'
import type { Flight } from '../flight'
import { byLongitude, type Region, type RegionOf } from '../regions'
import type { Aircraft } from '../schema'
import { type Task, tasksOf } from '../tasks'
import type { PageData } from './data'

/** The records as they are played. */
export interface Traffic {
  /** Tasks that became due since the last call, in time order. */
  readonly due: (now: number) => readonly Task[]
  /** The aircraft that each region follows: those in its air. */
  readonly inAir: (now: number) => Readonly<Record<Region, readonly Aircraft[]>>
  readonly isOver: () => boolean
}

/** Plays flights from the first on. */
export function trafficOf(flights: readonly Flight[], regionOf: RegionOf, spots: PageData['spots']): Traffic {
  const tasks = tasksOf(flights, regionOf)
  const underWay = new Set<Flight>()
  let next = 0
  return {
    due(now) {
      const from = next
      while (next < tasks.length && (tasks[next] as Task).at <= now) next++
      const due = tasks.slice(from, next)
      for (const task of due) {
        if (task.kind === 'departure') underWay.add(task.flight)
        else if (task.kind === 'arrival') underWay.delete(task.flight)
      }
      return due
    },
    inAir(now) {
      const followed: Record<Region, Aircraft[]> = { west: [], central: [], east: [] }
      for (const flight of underWay) {
        const done = doneOf(flight, now)
        const region = regionAbove(flight, done, spots) ?? regionOf(flight.origin)
        if (followed[region].length < followedMax) followed[region].push({ flight: nameOf(flight), done })
      }
      return followed
    },
    isOver: () => next === tasks.length,
  }
}

function regionAbove({ origin, destination }: Flight, done: number, spots: PageData['spots']): Region | undefined {
  const [from, to] = [spots[origin], spots[destination]]
  if (from === undefined || to === undefined) return undefined
  return byLongitude(from.longitude + ((to.longitude - from.longitude) * done) / 1000)
}
