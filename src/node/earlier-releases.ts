/**
 * Messages for peers of earlier releases, which cannot read bytes among values and would close the connection.
 *
 * Weak data go without slots that hold bytes. Any other message that holds some becomes one of a kind that these releases do not know, and
 * pass over: to them it is lost. Left out: deltas, which say by themselves that they need a newer program (`crdt/struct.ts`).
 */
import { holdsBytes } from '../codec/json-bytes'
import type { CasState } from '../quorum/cas-state'
import type { NodeMessage, StrongMessage } from './node-message'
import type { RegisterValue } from './register-value'
import { encodeMessage, unknownMessage } from './wire'

/** The bytes of a message for such a peer. */
export function encodeForEarlier(message: NodeMessage): Uint8Array {
  if (message.to === 'weak') {
    const news = message.news.map(({ datum, slots }) => {
      return { datum, slots: slots.filter(({ content }) => !holdsBytes(content)) }
    })
    return encodeMessage(holdsBytes(message.news) ? { ...message, news } : message)
  }
  // They know no parts: the first one is the whole fragment for them.
  if ('sync' in message && message.sync.kind === 'part' && message.sync.whole !== undefined) {
    const { session, to, upTo, number, isLast, head, whole: bytes } = message.sync
    const sync = { kind: 'fragment', session, to, upTo, number, isLast, head, bytes } as const
    return encodeMessage({ to: message.to, sync })
  }
  const isLost = message.to === 'strong' ? holdsBytes(stateIn(message)) : 'copy' in message && message.copy[0] === 0
  return isLost ? unknownMessage : encodeMessage(message)
}

/** What a peer must read of the register in a message. Bytes that are a whole field stand behind the head, where all releases read them. */
function stateIn(message: StrongMessage): unknown {
  const of = message.kind === 'answer' ? message.answer : 'ask' in message ? message.ask : undefined
  const state: CasState<RegisterValue> | undefined = of && 'value' in of ? of.value : undefined
  return state && [Object.values(state.value ?? {}).filter(field => !(field instanceof Uint8Array)), state.rows]
}
