// Groups tasks into rounds by time, and each round into batches by replica.

import type { Batch } from './messages'
import { type Region, regions } from './regions'
import type { Task } from './tasks'

/** The batches that each replica writes in a round, usually one. */
export type Round = Readonly<Record<Region, readonly Batch[]>>

/** Splits tasks into rounds. Batches are numbered consecutively. */
export function roundsOf(tasks: readonly Task[], tasksPerRound: number): readonly Round[] {
  const rounds: Round[] = []
  let number = 0
  for (let from = 0; from < tasks.length; from += tasksPerRound) {
    const of = tasks.slice(from, from + tasksPerRound)
    const partOf = (region: Region): readonly Batch[] =>
      split(of.filter(task => task.region === region)).map(part => {
        return { number: number++, region, at: (part.at(-1) as Task).at, tasks: part }
      })
    rounds.push({ west: partOf('west'), central: partOf('central'), east: partOf('east') })
  }
  return rounds
}

/** All batches of the rounds, by number. */
export function batchesOf(rounds: readonly Round[]): readonly Batch[] {
  return rounds.flatMap(round => regions.flatMap(region => round[region]))
}

/** A review reads the result of the earlier tasks, so it gets its own batch. */
function split(tasks: readonly Task[]): readonly (readonly Task[])[] {
  const parts: Task[][] = []
  tasks.forEach((task, i) => {
    const isApart = i === 0 || task.kind === 'review' || tasks[i - 1]?.kind === 'review'
    if (isApart) parts.push([task])
    else parts.at(-1)?.push(task)
  })
  return parts
}
