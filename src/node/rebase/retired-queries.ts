/**
 * Answers to clients that know writers which are retired here.
 */

import { emptyContext } from '../../core/clock/causal-context'
import type { ReplicaId } from '../../core/clock/replica-id'
import { countReplicas, getOf, mapReplicas } from '../../core/clock/replica-map'
import { DecodeError } from '../../core/codec/decode-error'
import { decode, encode } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { send } from '../effects'
import { noFields, parseList, unite } from '../field-set'
import { votersOf } from '../members'
import type { DataClass, RetiredAnswer, RetiredAsk } from '../node-message'
import type { StepContext } from '../part'
import type { ClassSettings } from '../replicated/class-settings'
import { editionOf, isSummary } from '../replicated/edition'
import { fieldsOf, hiddenFor, peersOf } from '../replicated/partial-state'
import { withoutFields } from '../replicated/partial-type'
import { schemasOf } from '../schema/state'
import { isAncestor, pastOf } from './edition-versions'
import { pastSince } from './past-writers'

/** Answers a client that asks about writers missing from this replica. An edge server that does not know asks its own server. */
export function answerPast(context: StepContext, settings: ClassSettings, from: string, asked: RetiredAsk): void {
  const { of, type } = settings
  const { number, seen, isWhole, via } = asked
  const edition = editionOf(seen)
  const { seen: own } = context[of].sync.replica
  const past = pastSince(context, settings, edition)
  // Only a member can tell an edition that was given up from one that is still on its way.
  if (past === undefined || !(isAncestor(edition, past) || context.members.members.includes(context.self))) {
    for (const name of peersOf(context, of).keys())
      if (name !== from && !via.includes(name) && isAbove(context, of, name))
        send(context, name, { ...asked, via: [...via, from] })
    return
  }
  // Who has written since is known to both, and counts here from then on.
  const isBack = (id: ReplicaId): boolean => getOf(own, id) !== undefined
  const others = mapReplicas(seen, (runs, id) => (getOf(past.seen, id) === undefined ? runs : undefined))
  // The client does not know the summary writers of the editions in between.
  const isSince = edition === '' ? countReplicas(past.seen) > 0 : getOf(past.seen, edition) !== undefined
  const isSame = past.seen.ids.every((id, i) => {
    const theirs = getOf(seen, id)
    if (isBack(id)) return false
    if (theirs === undefined) return id !== edition && isSummary(id)
    return theirs.length === 2 && theirs[1] === past.seen.values[i]?.at(-1)
  })
  const known = pastOf(type, past, seen)
  const bytes = isWhole || !isSince || !isSame ? encodeFor(context, settings, from, known) : undefined
  const needed = isAncestor(edition, past) ? emptyContext() : own
  send(context, from, {
    to: 'retired',
    of,
    kind: 'answer',
    number,
    via,
    edition: editionOf(own),
    others,
    needed,
    past: bytes,
  })
}

/** Whether a peer may know about retired writers what this replica does not: its server, or a member. */
function isAbove(context: StepContext, of: DataClass, peer: string): boolean {
  return peersOf(context, of).get(peer)?.role === 'server' || votersOf(context.members).includes(peer)
}

/** Passes the answer of a server on to the client that has asked, unless this replica has another edition by now. */
export function passAnswer(context: StepContext, settings: ClassSettings, from: string, answer: RetiredAnswer): void {
  const { of, type } = settings
  const client = answer.via.at(-1) as string
  const isExpected = isAbove(context, of, from) && (client === context.self || peersOf(context, of).has(client))
  if (!isExpected || answer.edition !== editionOf(context[of].sync.replica.seen)) return
  // The client knows only the schema of this node, so the bytes are never passed on as they are.
  const past = answer.past && pastOfPeer(context, type, from, answer.past)
  if (answer.past !== undefined && past === undefined) return
  send(context, client, {
    ...answer,
    past: past && encodeFor(context, settings, client, past),
    via: answer.via.slice(0, -1),
  })
}

/** Encodes a retired part without the fields that are hidden from a peer. */
function encodeFor(context: StepContext, settings: ClassSettings, peer: string, past: Delta<AnyCrdt>): Uint8Array {
  const list = hiddenFor(context, peer)
  // An answer that is passed on may hold unknown fields before the replica does.
  const hidden = unite(fieldsOf(context, settings, list), parseList(list).read ?? noFields)
  return encode(settings.type, withoutFields(settings.type, past, hidden))
}

/** Decodes the retired part in an answer. If it is unreadable, disconnects the peer and returns undefined. */
export function pastOfPeer(
  context: StepContext,
  type: AnyCrdt,
  peer: string,
  bytes: Uint8Array,
): Delta<AnyCrdt> | undefined {
  try {
    return decode(type, bytes, { schemas: schemasOf(context, peer) })
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    context.effects.push({ kind: 'disconnect', peer, reason: error.message })
    return undefined
  }
}
