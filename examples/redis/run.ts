// Clients read and write registers on five Redis servers while two are killed and restart empty.
// The history is recorded for a linearizability check.

import { operationId } from 'meldkit'
import { type History, historyRecorder } from 'meldkit/check'
import { type Configuration, configuration, majorities } from 'meldkit/quorum'
import { openRegister, type Register } from './register'
import { askRedis } from './replica'
import { type Cluster, startCluster } from './servers'

export type Value = number | null

export interface RunOptions {
  readonly seconds: number
  readonly clients: number
  readonly registers: number
  readonly log?: (line: string) => void
}

export interface Report {
  readonly history: History
  readonly seconds: number
  /** The number of operations by outcome, such as `write ok`. */
  readonly outcomes: Readonly<Record<string, number>>
  /** The number of times that each rare state was reached. */
  readonly notes: Readonly<Record<string, number>>
  readonly configurations: readonly Configuration[]
}

export const memberNames = ['a', 'b', 'c', 'd', 'e']

/** Runs the clients, and always stops the servers afterwards. */
export async function runRedis(options: RunOptions): Promise<Report> {
  const cluster = await startCluster(memberNames)
  try {
    return await runOn(cluster, options)
  } finally {
    await cluster.stop()
  }
}

async function runOn(cluster: Cluster, { seconds, clients, registers, log }: RunOptions): Promise<Report> {
  const recorder = historyRecorder()
  const outcomes = counter()
  const notes = counter()
  const first = configuration(majorities(memberNames))
  const opened = Array.from({ length: registers }, (_, at) => {
    const key = `register-${at}`
    const ask = sometimesLate(askRedis<Value>(cluster.connectionOf, key, null))
    return { key, register: openRegister<Value>({ first, ask, note: notes.add }) }
  })
  const began = performance.now()
  const isOver = () => performance.now() - began > seconds * 1000

  async function client(name: string, number: number): Promise<void> {
    for (let count = 1; !isOver(); count++) {
      const { key, register } = opened[(count + number) % opened.length]!
      const id = operationId(name, count)
      const isWrite = (count * 7 + number) % 5 < 2
      const value = number * 1_000_000 + count
      const call = recorder.invoke(name, isWrite ? { name: 'write', key, input: value } : { name: 'read', key })
      const outcome = await (isWrite ? register.write(id, value) : register.read(id))
      if (outcome.kind === 'ok') recorder.ok(call, isWrite ? {} : { output: outcome.value })
      else recorder[outcome.kind](call)
      outcomes.add(`${isWrite ? 'write' : 'read'} ${outcome.kind}`)
    }
  }

  const working = Array.from({ length: clients }, (_, number) => client(`client-${number}`, number))
  const all = opened.map(({ register }) => register)
  const configurations: Configuration[] = []
  for (const lost of ['a', 'b']) {
    await pause(seconds * 200)
    configurations.push(...(await loseAndReplace(cluster, all, lost, seconds * 100)))
    log?.(`${lost} was killed and restarted empty as ${lost}2.`)
  }
  await Promise.all(working)
  const took = (performance.now() - began) / 1000
  return {
    history: recorder.history(),
    seconds: took,
    outcomes: outcomes.counts(),
    notes: notes.counts(),
    configurations,
  }
}

async function loseAndReplace(cluster: Cluster, registers: readonly Register<Value>[], lost: string, downMs: number) {
  await cluster.crash(lost)
  await pause(downMs)
  const fresh = `${lost}2`
  await cluster.comeBack(lost, fresh)
  return Promise.all(registers.map(register => register.replace(lost, fresh)))
}

/** Delays one request in five by up to 5 ms, so that each server sees a different order. */
function sometimesLate<Asked, Answer>(ask: (to: string, asked: Asked) => Promise<Answer>): typeof ask {
  return async (to, asked) => {
    if (Math.random() < 0.2) await pause(Math.random() * 5)
    return ask(to, asked)
  }
}

const pause = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

function counter() {
  const counts = new Map<string, number>()
  return {
    add: (what: string) => {
      counts.set(what, (counts.get(what) ?? 0) + 1)
    },
    counts: () => Object.fromEntries([...counts].sort()),
  }
}

/** Formats the report of a run. */
export function reportText({ history, seconds, outcomes, notes }: Report): string {
  const rate = Math.round(history.length / seconds)
  const listed = (counts: Readonly<Record<string, number>>) =>
    Object.entries(counts)
      .map(([what, count]) => `${count} ${what}`)
      .join(', ')
  return [
    `${history.length} operations in ${seconds.toFixed(1)} s, ${rate} a second`,
    `outcomes: ${listed(outcomes)}`,
    `notes: ${listed(notes)}`,
  ].join('\n')
}
