/**
 * What peers say of weak data: taken in when it is later than what is known, and passed on.
 *
 * Two things are said back. Who tells something old is told what is later; so a writer whose clock was set back learns
 * that it must say more. And who passes on what is heard here from the writer itself is told that it need not: what a
 * connected writer says is taken from that writer alone.
 */

import { valuesEqual } from '../../codec/value'
import { champDelete, champEach, champEntries, champGet } from '../../core/collections/champ'
import type { ChangeFilter } from '../../node/change-filter'
import { note } from '../../node/effects'
import { hiddenFor, syncWith } from '../../node/replicated/partial-state'
import { carriedSlots, repeatDelayOf, withCarried } from './carried'
import type { FieldTiming, SaidSlot, WeakMessage, WeakNews } from './codec'
import { hearItself, urgentBeats } from './lost-writers'
import { isTooFar, say, timeOf } from './publish'
import { liveNews, newsFor, saidOf, sendBy, wake, write } from './send'
import type { WeakContext } from './state'
import {
  datumWith,
  isLater,
  peerWith,
  slotWith,
  type WeakDatum,
  type WeakPeer,
  type WeakSlot,
  type WeakTimes,
  weakWith,
} from './state'

/** Of how many writers a peer may say that it hears them itself. */
const sparedMax = 10_000

/** From whom what was kept comes: it was filtered when it came. */
export const nobody = ''

/** What is said back to whoever told something. */
interface Back {
  readonly spare: Set<string>
  readonly news: WeakNews[]
}

/** A message of a peer. */
export function receiveWeak(
  context: WeakContext,
  changeFilter: ChangeFilter,
  from: string,
  message: WeakMessage,
): void {
  const { session, by, number, spare, need } = message
  const peer = champGet(context.weak.peers, from)
  if (
    peer === undefined ||
    peer.life !== session ||
    by !== syncWith(context, 'eventual', from).session ||
    number <= peer.heard
  ) {
    note(context, 'weak message dropped')
    return
  }
  context.weak = peerWith(context.weak, from, peer, { heard: number, spared: sparedOf(peer, spare, need) })
  const back = receiveNews(
    context,
    changeFilter,
    from,
    newsFor(hiddenFor(context, from), message.news),
    message.timings,
  )
  if (need.length > 0) {
    const { monotonicMs: nowMs } = context.moment
    // What comes from the peer itself, or from a writer that was lost here, too, would not show that the writer is
    // still there.
    const isNeeded = (_: string, writer: string, slot: WeakSlot) =>
      ![writer, slot.from].includes(from) && need.includes(writer) && slot.lostMs === undefined
    back.news.push(...liveNews(context, nowMs, isNeeded))
  }
  answer(context, from, back)
  wake(context)
}

function sparedOf({ spared }: WeakPeer, spare: readonly string[], need: readonly string[]): ReadonlySet<string> {
  if (spare.length === 0 && need.length === 0) return spared
  const next = new Set([...spared, ...spare].slice(0, sparedMax))
  for (const writer of need) next.delete(writer)
  return next
}

/** News of a peer, or of nobody: from the life before, or from where it was kept. */
export function receiveNews(
  context: WeakContext,
  changeFilter: ChangeFilter,
  from: string,
  news: readonly WeakNews[],
  timings?: readonly FieldTiming[],
): Back {
  const back: Back = { spare: new Set(), news: [] }
  const timingOf = timings && new Map(timings.map(timing => [timing.name, timing]))
  for (const { datum, slots } of news) {
    const { fields, data } = context.weak
    const isDeclared = fields.some(({ name, isCarried }) => name === datum && !isCarried)
    const state = isDeclared ? context.weak : withCarried(context.weak, datum, timingOf?.get(datum))
    if (state === undefined) continue
    context.weak = state
    const at = state.fields.findIndex(({ name }) => name === datum)
    for (const said of slots) hear(context, changeFilter, at, from, said, back)
    // Only an accepted value may add a field or change its timing.
    if (!isDeclared && context.weak.data === state.data) context.weak = weakWith(context.weak, { fields, data })
  }
  return back
}

function hear(
  context: WeakContext,
  changeFilter: ChangeFilter,
  at: number,
  from: string,
  said: SaidSlot,
  back: Back,
): void {
  const { writer } = said
  const { monotonicMs: nowMs } = context.moment
  if (isTooFar(said.stamp, timeOf(context))) {
    note(context, 'weak stamp too far ahead')
    return
  }
  const { name, expireMs } = context.weak.fields[at] as WeakTimes
  const known = champGet((context.weak.data[at] as WeakDatum).slots, writer)
  const isNews = known === undefined || isLater(said, known)
  const direct = writer === from ? undefined : champGet(context.weak.peers, writer)
  if (direct !== undefined) {
    back.spare.add(writer)
    // Perhaps it has forgotten, in a new life, how late it was.
    if (isNews) write(context, writer, direct, { news: [{ datum: name, slots: [said] }] })
  } else if (isNews) {
    if (writer === context.self && known?.from === writer) say(context, at, known.content, said.stamp)
    else takeIn(context, changeFilter, at, from, said, known)
  } else if (writer !== context.self && isLater(known, said)) {
    back.news.push({ datum: name, slots: [saidOf(writer, known, expireMs, nowMs)] })
  } else if (writer === from) hearItself(context, at, writer, known)
}

function takeIn(
  context: WeakContext,
  changeFilter: ChangeFilter,
  at: number,
  from: string,
  said: SaidSlot,
  known?: WeakSlot,
): void {
  const field = context.weak.fields[at] as WeakTimes
  const { name, expireMs, gatherMs } = field
  const { monotonicMs: nowMs } = context.moment
  const { writer, stamp, beat, ageMs } = said
  const untilMs = nowMs + expireMs - ageMs
  if (untilMs + expireMs <= nowMs) return
  // Readers may show it for longer than it is carried, and would take an expired copy for a goodbye.
  if (field.isCarried && untilMs <= nowMs && said.content !== undefined) return
  const change = { of: 'weak', from, writers: [writer], data: [name], value: { [name]: said.content } } as const
  if (from !== nobody && changeFilter({ ...change, before: () => known?.content }) !== undefined) {
    note(context, 'weak slot forbidden')
    return
  }
  if (known === undefined && !hasRoom(context, at, field)) {
    note(context, 'weak field full')
    return
  }
  const isOver = untilMs <= nowMs
  // The same content stays the same reference.
  const content = isOver ? undefined : valuesEqual(known?.content, said.content) ? known?.content : said.content
  context.weak = slotWith(context.weak, at, expireMs, writer, { stamp, beat, content, untilMs, from })
  // What is only repeated has time: so it goes with that of others.
  const isRepeated = stamp === known?.stamp && content === known.content && beat < known.beat + urgentBeats
  sendBy(context, isRepeated ? nowMs + repeatDelayOf(field) : Math.max(nowMs, context.weak.sentMs + gatherMs))
}

/** Whether there is room for one writer more. Who is not shown any more makes it. */
function hasRoom(context: WeakContext, at: number, { writersMax, isCarried }: WeakTimes): boolean {
  const { slots } = context.weak.data[at] as WeakDatum
  if ((isCarried ? carriedSlots(context.weak) : slots.size) < writersMax) return true
  for (const [writer, { content }] of champEntries(slots)) {
    if (content !== undefined) continue
    context.weak = datumWith(context.weak, at, { slots: champDelete(slots, writer) })
    return true
  }
  return false
}

/** Tells a peer what it lacks and, once it has told something in vain, of everybody who is heard here. */
function answer(context: WeakContext, to: string, { spare, news }: Back): void {
  const peer = champGet(context.weak.peers, to)
  if (peer === undefined || (spare.size === 0 && news.length === 0)) return
  const names = new Set(spare)
  if ([...spare].some(writer => !peer.told.has(writer)))
    champEach(context.weak.peers, (_, name) => {
      if (name !== to) names.add(name)
    })
  context.weak = peerWith(context.weak, to, peer, { told: new Set([...peer.told, ...names]) })
  write(context, to, peer, { spare: [...names], news })
}
