/** Repairs one key of `home-keys.ts`: reads all servers, and takes the step that `core/merge.ts` chooses. */

import { startCall } from './call'
import type { BucketPlan } from './core/bucket'
import { isSettled, nextStep, type RepairStep } from './core/merge'
import { tagOf } from './core/operation'
import { storedValue, type Version } from './core/record'
import { type Answer, keyRequests } from './key-requests'
import { commitAt, type Repaired, type RepairRun, tooFew } from './keys'
import type { Servers } from './servers'
import type { RepairCounts } from './types'

/** An expired key takes three steps in one run: it is deleted, copied and settled. A lost race adds one. */
const stepsMax = 8
const countedAs = { copy: 'copied', expire: 'expired', settle: 'waiting', wait: 'waiting', remove: 'removed' } as const

export async function repairKey(servers: Servers, plan: BucketPlan, key: string, run: RepairRun): Promise<Repaired> {
  const { all } = servers
  const call = startCall(servers, run)
  const requests = keyRequests(call, plan, key)
  const counted: (keyof RepairCounts)[] = []

  /** Resolves to one result for each write: true if it was stored, false after a lost race, otherwise `undefined`. */
  async function take(step: RepairStep, answers: readonly Answer[], version: Version): Promise<readonly unknown[]> {
    if (step === 'copy') {
      const reached = answers.map(({ server }) => server)
      const { by } = await requests.copy(version, reached.length, reached)
      return [by.length === all.length || undefined]
    }
    if (step === 'expire') {
      const home = answers[0] as Answer
      const unique = servers.newId()
      const { next } = commitAt(plan, answers, version, null, { tag: tagOf('expired', unique), unique })
      return [(await requests.enroll(home)) && (await requests.replace(home, next))]
    }
    const holders = answers.filter(({ text }) => text !== undefined)
    if (step === 'remove') return Promise.all(holders.map(held => requests.replace(held, undefined)))
    const settle = (held: Answer) => requests.replace(held, { ...held.record, settledMs: Math.max(1, held.nowMs) })
    return Promise.all(holders.filter(held => !isSettled(held)).map(settle))
  }

  /** Resolves to false if a server could not be used. */
  async function takeSteps(): Promise<boolean> {
    for (let steps = 0; steps < stepsMax; steps++) {
      const answers = await requests.survey([...run.awake], run.deadlineMs / 2)
      for (const server of run.awake)
        if (answers.every(answer => answer.server !== server) && server.queue.isSilent()) run.awake.delete(server)
      const version = requests.merged(answers)
      const isAll = answers.length === all.length
      const step = isAll ? nextStep(plan, answers, version, run.graceMs) : 'copy'
      if (step === 'keep') break
      const results = await take(step, answers, version)
      if (results.includes(undefined)) return false
      if (results.includes(false)) continue
      counted.push(countedAs[step])
      const goesOn = step === 'expire' || (step === 'copy' && storedValue(plan, version) === undefined)
      if (!goesOn) break
    }
    return true
  }

  try {
    if (await takeSteps()) return { counted }
    return { counted, failure: call.failure(tooFew(all.length, plan)) }
  } finally {
    call.end()
  }
}
