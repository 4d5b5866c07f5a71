/**
 * Reads and merges the versions that `replicated/deferred-merge.ts` has set aside.
 */

import { contextLeq, contextsDisjoint, joinContexts, subtractContexts } from '../../core/clock/causal-context'
import { DecodeError } from '../../core/codec/decode-error'
import { diff } from '../../replica/diff'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import { persist, send, setTimer } from '../effects'
import type { DataClass, RetiredAnswer } from '../node-message'
import type { StepContext } from '../part'
import { keepOwn } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import { asideKey, keepAside } from '../replicated/deferred-merge'
import { noLimits, numbersOf } from '../replicated/load'
import { fieldsOf, lacksOf } from '../replicated/partial-state'
import { withFieldsOf, withoutFields } from '../replicated/partial-type'
import { schemasOf } from '../schema/state'
import { readBlobs, readText } from '../wire/blobs'
import { adopted } from './edition-versions'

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

const askMs = 2000

/** Asks this node about the writers of these versions, as a client would. It passes on what it cannot answer. */
export function askAboutAside(context: StepContext, of: DataClass): void {
  const { aside } = context[of].retired
  for (const { number, version } of aside) {
    const seen = joinContexts(version.seen, version.ahead)
    send(context, context.self, { to: 'retired', of, kind: 'ask', number, via: [], seen, isWhole: true })
  }
  if (aside.length > 0) setTimer(context, [of, 'aside'], askMs)
}
