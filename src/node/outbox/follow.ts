/**
 * Connects a follower to the stores from which it takes confirmed state: its upstream, or else all neighbors that have
 * none either.
 */

import type { CausalContext } from '../../clocks/causal-context'
import {
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import { type Replica, replica } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { noFields } from '../field-set'
import { votersOf } from '../members'
import { classes, type DataClass } from '../node-message'
import type { StepContext } from '../part'
import { tell, write } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import { replaced } from '../replicated/disk'
import { setLacks } from '../replicated/lacks'
import { tellMachines } from '../replicated/part'
import { lacksOf } from '../replicated/partial-state'
import {
  contactOf,
  followerOf,
  isServer,
  keepReasons,
  markDirty,
  post,
  publishedLedger,
  raiseContacted,
  setClass,
  setContact,
  setFollower,
  setOutbox,
} from './context'
import { emptyLedger, hasDots, hasRewrite, type Ledger, missingAnywhere } from './ledger'
import type { BodyOf, Claim, Verdict } from './messages'
import type { OutboxSettings } from './settings'
import { newLink } from './state'
import { postInOrder } from './submit'

/** Starts a new session of a sync machine, without peers. */
export function restartMachine(context: StepContext, settings: ClassSettings, version: Replica<AnyCrdt>): void {
  const { members } = context
  const { saved } = context[settings.of].disk
  tell(context, settings, { kind: 'start', replica: version, members: votersOf(members), epoch: members.epoch, saved })
  // Another restart in the same step needs a session of its own.
  context.moment = { ...context.moment, random: (context.moment.random + 1) >>> 0 }
}

/** Replaces confirmed state, on disk too. The sync machine forgets its peers. */
export function replaceConfirmed(context: StepContext, settings: ClassSettings, replica: Replica<AnyCrdt>): void {
  const { of } = settings
  context[of] = { ...context[of], disk: replaced(context[of].disk, replica) }
  restartMachine(context, settings, replica)
  write(context, settings)
}

/** Ends a follower's sync with a peer in both directions. Its entries will be sent again. */
export function endLink(context: StepContext, settings: OutboxSettings, name: string): void {
  const contact = contactOf(context, name)
  const { source, isSink, hello } = contact
  // An authority that is the upstream gets the next `follow` instead.
  if (source !== undefined && (hello?.role === 'follower' || name !== context.outbox.upstream))
    post(context, name, { kind: 'unfollow' })
  if (isSink) post(context, name, { kind: 'again' })
  if (source !== undefined || isSink) tellMachines(context, settings, { kind: 'disconnected', peer: name })
  const restarted = (of: DataClass) => ({
    ...contact[of],
    next: undefined,
    isSplit: false,
    awaits: newLink.awaits,
    accepted: emptyContext(),
  })
  setContact(context, name, {
    source: undefined,
    isSink: false,
    queue: [],
    eventual: restarted('eventual'),
    causal: restarted('causal'),
  })
}

export function endLinks(context: StepContext, settings: OutboxSettings): void {
  for (const name of context.outbox.contacts.keys()) endLink(context, settings, name)
}

/** Gives up the resets in progress. All links must be ended. */
export function cancelResets(context: StepContext, settings: OutboxSettings): void {
  for (const of of classes) {
    const { reset } = followerOf(context, of)
    if (reset === undefined) continue
    setFollower(context, of, { reset: undefined })
    restartMachine(context, settings[of], reset.old)
  }
}

export function claimOf(context: StepContext, settings: ClassSettings): Claim {
  const { follower } = context.outbox[settings.of]
  if (follower?.reset !== undefined) return { seen: emptyContext(), ledger: emptyLedger, lacks: noFields }
  return {
    seen: context[settings.of].sync.replica.seen,
    ledger: publishedLedger(context, settings.of),
    lacks: lacksOf(context, settings),
  }
}

/** Asks a peer for confirmed state. For the upstream, all links must be ended. */
export function follow(context: StepContext, settings: OutboxSettings, name: string, hasRepaired = false): void {
  const { upstream, isServing } = context.outbox
  const contact = contactOf(context, name)
  // Start a new sync session, so that the upstream cannot mistake queued messages for submits. The first session of a
  // client without other peers is still unused.
  if (name === upstream && (isServing || context.outbox.round > 0))
    for (const of of classes) {
      const { replica: confirmed } = context[of].sync
      const { reset } = followerOf(context, of)
      restartMachine(context, settings[of], reset ? replica(settings[of].type, confirmed.id) : confirmed)
      setFollower(context, of, { durable: emptyContext() })
    }
  const round = context.outbox.round + 1
  // The usual answer is `open`, so the handshake does not wait for it.
  const isGreeted = name === upstream && contact.hello?.role === 'authority' && !hasRepaired
  setOutbox(context, { round })
  setContact(context, name, { source: { round, isOpen: false, isGreeted } })
  postInOrder(context, settings, name, {
    kind: 'follow',
    round,
    sessions: {
      eventual: isGreeted ? greeting(context, settings.eventual, name) : 0,
      causal: isGreeted ? greeting(context, settings.causal, name) : 0,
    },
    claims: { eventual: claimOf(context, settings.eventual), causal: claimOf(context, settings.causal) },
    ...(isServing ? settings.serving().termsOf(context, settings, name) : { isMutual: false, canReset: true }),
    hasRepaired,
  })
}

/**
 * Connects a sync machine to the authority. Returns its session instead of sending its handshake, or 0 if it would send
 * none.
 */
function greeting(context: StepContext, settings: ClassSettings, peer: string): number {
  const { effects } = context
  const { length } = effects
  tell(context, settings, { kind: 'connected', peer, role: 'server', isOnlySource: !context.outbox.isServing })
  const at = effects.findIndex(({ kind }, i) => i >= length && kind === 'send')
  if (at < 0) return 0
  effects.splice(at, 1)
  return context[settings.of].sync.session
}

/** Asks which servers have saved some dots, now and on each later connection. */
export function askWhoSaved(context: StepContext, of: DataClass, dots: CausalContext): void {
  const { follower } = context.outbox[of]
  if (follower === undefined || contextLeq(dots, follower.wanted)) return
  setFollower(context, of, { wanted: joinContexts(follower.wanted, dots) })
  postAwait(context, of, subtractContexts(dots, follower.wanted))
}

/**
 * Asks the upstream to report when some dots are saved. Outbox entries are left out, since submitting them has the same
 * effect. An earlier report could remove an entry that the server has lost in a hidden field.
 */
export function postAwait(context: StepContext, of: DataClass, wanted: CausalContext): void {
  const { upstream } = context.outbox
  const dots = subtractContexts(wanted, followerOf(context, of).outbox.dots)
  if (upstream !== undefined && hasDots(dots)) post(context, upstream, { kind: 'await', of, dots })
}

export function receiveAnswer(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  answer: BodyOf<'answer'>,
): void {
  const contact = contactOf(context, from)
  const { source } = contact
  if (source?.round !== answer.round || source.isOpen) return
  const { verdicts } = answer
  if (classes.some(of => verdicts[of].action !== 'open')) {
    if (from === context.outbox.upstream) settings.settling().repairOrReset(context, settings, from, verdicts)
    return
  }
  if (from !== context.outbox.upstream) {
    settings.serving().openMutual(context, settings, from, verdicts)
    return
  }
  const isDirectly = isServer(context.outbox, contact)
  if (isDirectly) setOutbox(context, { hasMetServer: true })
  const isCloser = raiseContacted(context, isDirectly ? 'directly' : 'through a neighbor')
  for (const of of classes) {
    openClass(context, settings, of, verdicts[of])
    if (isCloser) markDirty(context, settings[of], true)
  }
  setContact(context, from, { source: { ...source, isOpen: true } })
  for (const of of classes) postAwait(context, of, followerOf(context, of).wanted)
  if (!source.isGreeted) tellMachines(context, settings, { kind: 'connected', peer: from, role: 'server' })
}

function openClass(context: StepContext, settings: OutboxSettings, of: DataClass, verdict: Verdict): void {
  const { ledger, lacks, isEmpty, reasons } = verdict
  const { reset, unverified, doubtful, outbox } = followerOf(context, of)
  keepReasons(context, of, reasons)
  // Changes in the outbox are not in doubt: their entries show whether they wrote to a hidden field.
  const unknown = subtractContexts(verdict.doubtful, joinContexts(outbox.dots, doubtful))
  if (hasDots(unknown)) setFollower(context, of, { doubtful: joinContexts(doubtful, unknown) })
  if (reset !== undefined) {
    setFollower(context, of, { reset: { ...reset, ledger, lacks, isEmpty } })
    return
  }
  setLacks(context, settings, of, lacks)
  adoptLedger(context, settings, of, ledger)
  setFollower(context, of, { unverified: emptyContext(), isOffering: false })
  if (hasDots(unverified) || hasDots(unknown)) markDirty(context, settings[of], true)
}

/** Replaces the ledger by a compatible one, and rebases the outbox if that rejects any of its entries. */
export function adoptLedger(context: StepContext, settings: OutboxSettings, of: DataClass, ledger: Ledger): void {
  const before = context.outbox[of].ledger
  if (
    sameContexts(ledger.voids, before.voids) &&
    !hasDots(missingAnywhere(ledger)) &&
    !hasDots(missingAnywhere(before))
  )
    return
  setClass(context, of, { ledger })
  markDirty(context, settings[of], true)
  const { outbox, hasPending } = followerOf(context, of)
  if (!contextsDisjoint(subtractContexts(outbox.dots, outbox.voids), ledger.voids))
    settings.settling().settleOutbox(context, settings, of)
  const news = subtractContexts(ledger.voids, before.voids)
  if (hasPending && hasRewrite(news)) setFollower(context, of, { isExact: false })
  if (hasDots(news) && context.outbox.isServing) settings.serving().publishVoids(context, of, news)
}
