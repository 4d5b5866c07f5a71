/**
 * A store that gets its storage late, such as a second tab, merges what it had in memory into the stored data. If the two have different
 * editions, the version from memory is set aside on disk, until this node or its server can translate it.
 */

import { contextLeq, contextsDisjoint, joinContexts, subtractContexts } from '../../core/clock/causal-context'
import { countReplicas } from '../../core/clock/replica-map'
import { DecodeError } from '../../core/codec/decode-error'
import { diff } from '../../replica/diff'
import { decode, encode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note, persist, send, setTimer } from '../effects'
import type { ReplicatedRequest } from '../node-event'
import type { DataClass, RetiredAnswer } from '../node-message'
import { classes } from '../node-message'
import type { NodeState } from '../node-state'
import type { StepContext } from '../part'
import { schemasOf } from '../schema/state'
import { readBlobs, readText, withBlobs } from '../wire/blobs'
import { type ClassSettings, keepOwn } from './class-data'
import type { Aside } from './class-state'
import { adopted, editionOf } from './edition'
import { isUnsent } from './edition-handshake'
import { noLimits, numbersOf } from './load'
import { fieldsOf, lacksOf } from './partial-state'
import { withFieldsOf, withoutFields } from './partial-type'

const askMs = 2000

/** The requests that give the data of a node to the one that replaces it. */
export function joinsOf(state: NodeState): readonly ReplicatedRequest[] {
  return classes.flatMap(of => {
    const { sync, retired } = state[of]
    const join = { kind: 'join', of, isOwn: true } as const
    return [
      { ...join, delta: sync.replica, without: state.partial.lacks, isUnsent: isUnsent(state[of]) },
      ...retired.aside.map(({ version, lacks }) => ({ ...join, delta: version, without: lacks })),
    ]
  })
}

/** Sets a version aside if it has another edition than the replica; returns false if it can be merged as it is. */
export function setAside(context: StepContext, settings: ClassSettings, version: Delta<AnyCrdt>): boolean {
  const { of, type, isVolatile } = settings
  const { sync, retired } = context[of]
  const { seen } = sync.replica
  if (editionOf(seen) === editionOf(version.seen) || countReplicas(seen) * countReplicas(version.seen) === 0)
    return false
  const { lacks } = context.partial
  const number = lifeIn(context.moment)
  const record = withBlobs(to => {
    to.head.list(lacks, name => to.head.value(name))
    to.blob(encode(type, version))
  })
  if (!isVolatile) persist(context, asideKey(of, number), record)
  keepAside(context, of, [...retired.aside, { number, version, lacks }])
  note(context, 'version set aside')
  askAboutAside(context, of)
  return true
}

/** Reads the versions that an earlier start has set aside. A record that cannot be read stays as it is. */
export function loadAside(
  context: StepContext,
  { of, type }: ClassSettings,
  records: ReadonlyMap<string, Uint8Array>,
): void {
  for (const number of numbersOf(asideKey(of, ''), [...records.keys()])) {
    const key = asideKey(of, number)
    try {
      const aside = readBlobs(records.get(key) as Uint8Array, noLimits, from => {
        return {
          number,
          lacks: from.head.list(() => readText(from)),
          version: decode(type, from.blob(), { ...noLimits, schemas: schemasOf(context) }),
        }
      })
      keepAside(context, of, [...context[of].retired.aside, aside])
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      context.damaged = [...context.damaged, key]
    }
  }
  askAboutAside(context, of)
}

/** Asks this node about the writers of these versions, as a client would. It passes on what it cannot answer. */
export function askAboutAside(context: StepContext, of: DataClass): void {
  const { aside } = context[of].retired
  for (const { number, version } of aside) {
    const seen = joinContexts(version.seen, version.ahead)
    send(context, context.self, { to: 'retired', of, kind: 'ask', number, via: [], seen, isWhole: true })
  }
  if (aside.length > 0) setTimer(context, [of, 'aside'], askMs)
}

/** Merges the version that an answer is about. Its record is deleted with a later answer, once the result is saved. */
export function takeAside(context: StepContext, settings: ClassSettings, answer: RetiredAnswer): void {
  const { of, type } = settings
  const { sync, disk, retired } = context[of]
  const { replica } = sync
  const aside = retired.aside.find(({ number }) => number === answer.number)
  if (aside === undefined || answer.past === undefined || !contextLeq(answer.needed, replica.seen)) return
  const past = decode(type, answer.past, { ...noLimits, schemas: schemasOf(context) })
  const all = adopted(type, replica, past, aside.version)
  // Nothing was removed from the fields that it did not have.
  const state = withFieldsOf(type, all.state, replica.state, fieldsOf(context, settings, aside.lacks))
  const delta = diff(type, withoutFields(type, { ...all, state }, lacksOf(context, settings)), replica)
  const next = merge(type, replica, delta)
  if (next !== replica) keepOwn(context, settings, next, delta)
  else if (contextsDisjoint(subtractContexts(replica.seen, disk.saved), aside.version.seen)) {
    if (!settings.isVolatile) persist(context, asideKey(of, aside.number), undefined)
    keepAside(
      context,
      of,
      retired.aside.filter(each => each !== aside),
    )
  }
}

function keepAside(context: StepContext, of: DataClass, aside: readonly Aside[]): void {
  context[of] = { ...context[of], retired: { ...context[of].retired, aside } }
}

function asideKey(of: DataClass, number: number | ''): string {
  return `${of}/aside/${number}`
}
