// A node that retires writers as release 0ea9a66 did. It creates the editions that today's nodes must follow and restore.

import { type CausalContext, contextLeq, encode, type ReplicaId, replicaId } from 'meldkit'
import { sameContexts } from '../../../src/core/clock/causal-context'
import { replicaIdParts } from '../../../src/core/clock/replica-id'
import { getOf } from '../../../src/core/clock/replica-map'
import { lifeIn, note, persist, setTimer } from '../../../src/node/effects'
import { isAlone } from '../../../src/node/members'
import { type NodeCode, type NodeMachine, node } from '../../../src/node/node'
import type { NodeEvent } from '../../../src/node/node-event'
import { classes, type DataClass } from '../../../src/node/node-message'
import type { NodeOptions } from '../../../src/node/node-state'
import type { Part, StepContext } from '../../../src/node/part'
import { finishedWriters, part, summed } from '../../../src/node/rebase/edition-versions'
import { rebase } from '../../../src/node/rebase/rebase'
import { beginEdition, rememberAll } from '../../../src/node/rebase/restore-writers'
import { pastKey } from '../../../src/node/replicated/class-data'
import type { ClassSettings } from '../../../src/node/replicated/class-settings'
import { isSummary } from '../../../src/node/replicated/edition'
import { peersOf } from '../../../src/node/replicated/partial-state'
import { settingsOf } from '../../../src/node/replicated/settings'

/** When writers are retired: after `retireMs` of silence, and at least `retireMin` at a time. */
export interface Retiring {
  readonly retireMs?: number
  readonly retireMin?: number | undefined
}

/** An edition that starts once its retired part is on disk. */
interface Planned {
  readonly token: number
  readonly number: number
  readonly writers: CausalContext
  readonly seen: CausalContext
}

type Context = StepContext & { plans: { readonly [Of in DataClass]?: Planned | undefined }; hasMetEqual: boolean }

export const summaryWriter = (number: number): ReplicaId => replicaId('~retired', number)

export function oldServer(options: NodeOptions & Retiring, code: NodeCode): ReturnType<typeof node> {
  const settings = settingsOf(options, code)
  let event: NodeEvent
  const retiring: Part = {
    name: 'retiring',
    initial: { plans: {}, hasMetEqual: false },
    beforeEvent(context) {
      if (event.kind !== 'connected' || event.role === 'client' || !isAlone(context)) return
      Object.assign(context, { hasMetEqual: true })
      for (const of of classes) rememberAll(context, settings[of])
    },
    followUp(context) {
      const isTime = event.kind === 'timer' && String(event.detail) === 'replicated,compact'
      if (!isTime) return false
      // A step that writes to disk cannot wait for this code.
      code.rebase()
      for (const of of classes) plan(context as Context, settings[of], options, settings.compactMs)
      return false
    },
    saved(context) {
      for (const of of classes) beginPlanned(context as Context, settings[of])
    },
  }
  const followMembers: typeof rebase.followMembers = (context, settings) => {
    if (!isAlone(context)) rebase.followMembers(context, settings)
  }
  const make = node(options, {
    ...code,
    parts: [...code.parts, retiring],
    rebase: () => ({ ...code.rebase(), followMembers }),
  })
  return self => {
    const machine = make(self)
    const step: NodeMachine['step'] = (state, next) => {
      event = next
      return machine.step(state, next)
    }
    return { ...machine, step }
  }
}

function mayRetire(context: Context, { of, isVolatile }: ClassSettings): boolean {
  if (isVolatile || context.hasMetEqual || !isAlone(context) || context[of].retake !== undefined) return false
  return [...peersOf(context, of).values()].every(({ role }) => role === 'client')
}

function plan(context: Context, settings: ClassSettings, { retireMs = 0, retireMin = 1 }: Retiring, lookMs: number) {
  const { of, type } = settings
  const { sync, retired } = context[of]
  const { replica } = sync
  if (context.plans[of] !== undefined || replica.seen.ids.length < retireMin || !mayRetire(context, settings)) return
  const stampOf = (id: ReplicaId) => getOf(replica.chains, id)?.at(-1)?.stamp ?? 0
  const isSilent = (id: ReplicaId) => stampOf(id) < (context.moment.wallMs - retireMs) * 1024
  if (!replica.seen.ids.every(isSilent) && !context.isCompacting) {
    context.isCompacting = true
    setTimer(context, ['replicated', 'compact'], lookMs)
  }
  // The latest writer of each connected peer may still be in use.
  const byStamp = replica.seen.ids.toSorted((a, b) => stampOf(a) - stampOf(b))
  const latest = new Map(byStamp.map(id => [replicaIdParts(id).name, id]))
  const current = [replica.id, ...[...peersOf(context, of).keys()].map(name => latest.get(name))]
  const writers = finishedWriters(type, replica).filter(id => isSilent(id) && !current.includes(id))
  if (writers.filter(id => !isSummary(id)).length < Math.max(retireMin, replica.seen.ids.length / 4)) return
  const number = 2 * lifeIn(context.moment) + (of === 'causal' ? 1 : 0)
  const { past } = part(type, replica, writers)
  const bytes = encode(type, past)
  const token = persist(context, pastKey(of, number), bytes)
  context.plans = { ...context.plans, [of]: { token, number, writers: past.seen, seen: replica.seen } }
  context[of] = { ...context[of], retired: { ...retired, pasts: new Map(retired.pasts).set(number, bytes) } }
}

function beginPlanned(context: Context, settings: ClassSettings): void {
  const { of, type } = settings
  const { sync, disk } = context[of]
  const planned = context.plans[of]
  if (planned === undefined || context.saved < planned.token || !contextLeq(planned.seen, disk.saved)) return
  context.plans = { ...context.plans, [of]: undefined }
  const { writers, number } = planned
  const finished = finishedWriters(type, sync.replica)
  const parted = part(type, sync.replica, writers.ids)
  const isSame = writers.ids.every(id => finished.includes(id)) && sameContexts(parted.past.seen, writers)
  const version = isSame && mayRetire(context, settings) ? summed(type, parted, summaryWriter(number)) : undefined
  if (version === undefined) return
  beginEdition(context, settings, version)
  note(context, 'writers retired')
}
