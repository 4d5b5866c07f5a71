/** Translates between a quorum round and the messages on the wire. Reads of maps and sets go through `cache.ts`. */

import { schemasOf } from '../../protocol/state/schema-state'
import type { AskName } from '../../protocol/wire/node-message'
import type { QuorumAnswer, QuorumAsk } from '../../quorum/protocols/quorum-ask'
import type { Versioning } from '../../quorum/protocols/versioning'
import { isVoter } from '../membership/operations'
import {
  countRepair,
  type Finding,
  joinFindings,
  knownFor,
  noteRefusal,
  type Received,
  receiveAnswer,
  repairFor,
  type Unusable,
} from './cache'
import type { ChangesMessage, CopyAsk, QuorumMessage } from './codec'
import type { Copy, PreparedWrite } from './copy'
import { noVersion, type Rows } from './history'
import { fieldOf, termsFor } from './hosted'
import type { Held } from './records'
import { encodeChanges, type QuorumSettings } from './replica'
import { cacheAt, type QuorumContext, type QuorumField, type QuorumRun } from './state'

const countsFindings = ({ declared }: QuorumField, made: PreparedWrite | undefined): boolean =>
  declared.type.isKeyed === true && made === undefined

/** Returns the function that merges the answers of a round. `made` is the round's write, or undefined for a read. */
export function joinFor(field: QuorumField, made: PreparedWrite | undefined): Versioning<Copy> {
  return countsFindings(field, made) ? (joinFindings as unknown as Versioning<Copy>) : field.copies.join
}

/** Extracts the field's copy from the result of a round that used `joinFor`. */
export function heldIn(field: QuorumField, made: PreparedWrite | undefined, result: Copy | undefined): Held {
  if (result === undefined || !countsFindings(field, made)) return { copy: result }
  const { history } = result as Finding
  return { copy: history.copy, history }
}

/** Returns the message for a request, or undefined for a background repair that is skipped. */
export function requestMessage(
  context: QuorumContext,
  field: QuorumField,
  { key, epoch, work, made }: QuorumRun,
  to: string,
  name: AskName,
  ask: QuorumAsk<Copy>,
): CopyAsk | undefined {
  const { declared, copies } = field
  const terms = termsFor(context, to, key, field)
  const about = { to: 'quorum', name, epoch, key, ...(terms && { terms }) } as const
  if (ask.kind === 'read')
    return {
      ...about,
      kind: 'read',
      ...(declared.type.isKeyed && { known: knownFor(context, key, field, to) }),
    }
  const { copy, history } = heldIn(field, made, ask.versioned)
  // A transfer during a change of members sends whole copies, because a member may have lost the version that it last
  // reported.
  if (history !== undefined && work.kind !== 'transfer') {
    if (declared.repair === 'background' && countRepair(context, key, to, history) === 'skipped') return undefined
    const repair = repairFor(context, key, to, history)
    const changes = repair && encodeChanges(copies, repair.changes)
    if (repair && changes) return { ...about, kind: 'repair', base: repair.base, copies: changes }
  }
  return { ...about, kind: 'write', copy: copies.encode(copy as Copy) }
}

/** The meaning of a member's response for its round. */
type RoundResponse =
  | { readonly kind: 'answer'; readonly answer: QuorumAnswer<Copy> }
  | { readonly kind: 'refused' }
  | Unusable

const refused: RoundResponse = { kind: 'refused' }
const answered = (answer: QuorumAnswer<Copy>): RoundResponse => ({ kind: 'answer', answer })

/**
 * Adds the changes that a member has sent to the cache, if this node reads their field. Throws if they do not decode or
 * merge.
 */
export function receiveChanges(
  context: QuorumContext,
  { data, limits }: QuorumSettings,
  from: string,
  { key, hash, isWhole, copies: encoded }: Pick<ChangesMessage, 'key' | 'isWhole' | 'copies'> & { hash?: number },
  isLate: boolean,
): Received {
  if (!cacheAt(context, key) || !isVoter(context, from)) return { kind: 'outdated' }
  const field = fieldOf(context, data, key)
  const rows = () => encoded.map(bytes => field.copies.decode(bytes, limits, schemasOf(context, from)) as Rows)
  return receiveAnswer(context, key, field, from, { hash, isWhole, isLate, rows })
}

/** Decodes a response, and updates the cache. Throws if a copy does not decode or merge. */
export function readResponse(
  context: QuorumContext,
  settings: QuorumSettings,
  from: string,
  { key, epoch, made }: QuorumRun,
  message: Exclude<QuorumMessage, CopyAsk>,
): RoundResponse {
  const { kind } = message
  if (kind === 'refusal') noteRefusal(context, key, from)
  if (kind === 'refusal' || kind === 'denied') return refused
  if (kind === 'stored') return answered({ kind, epoch, durability: 'durable' })
  const field = fieldOf(context, settings.data, key)
  const copy = kind === 'found' ? message.copy : undefined
  if (!countsFindings(field, made)) {
    if (kind === 'changes') return refused
    const found = copy && field.copies.decode(copy, settings.limits, schemasOf(context, from))
    return answered({ kind: 'found', epoch, found })
  }
  const answer = kind === 'changes' ? message : { isWhole: true, copies: copy ? [copy] : [] }
  const received = receiveChanges(context, settings, from, { ...answer, key }, false)
  if (received.kind !== 'cached') return received
  const { finding } = received
  return answered({ kind: 'found', epoch, found: finding.history.hash === noVersion.hash ? undefined : finding })
}
