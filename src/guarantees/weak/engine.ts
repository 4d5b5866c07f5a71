/**
 * Syncs weak data through a cache, in addition to peers or instead of them. Each field is one cache entry, with a slot
 * for each store's value. An update may be lost, and the next one repairs that.
 *
 * Clocks are never compared. A reader tracks the age of each slot by its own clock, and the next writer stores the
 * updated ages.
 */

import { InvariantError } from '../../core/base/error'
import { champGet } from '../../core/collections/champ'
import type { ChangeFilter } from '../../node/change-filter'
import type { StoreContext } from '../../store/context'
import type { CacheEngine } from '../../store/engine-adapter'
import { engineName } from '../../store/engine-adapter'
import type { Plan } from '../../store/plan'
import { fieldsWith } from '../../store/plan'
import type { Clock } from '../../store/platform'
import type { SaidSlot, WeakRequest } from './codec'
import { decodeNews, encodeNews } from './codec'
import { liveNews } from './send'
import type { WeakDatum, WeakSlot, WeakTimes, WithWeak } from './state'
import { isLater } from './state'

export interface EngineWeak {
  readonly begin: () => void
  /** Writes this store's changed values. Called after each batch of events. */
  readonly look: () => void
  /** Writes this store's final slots, which remove its presence, and closes the engine. */
  readonly end: () => Promise<void>
}

export interface EngineWeakParts {
  readonly engine: CacheEngine
  readonly store: string
  readonly plan: Plan
  readonly clock: Clock
  readonly context: Pick<StoreContext, 'state' | 'take'>
  readonly changeFilter: ChangeFilter | undefined
}

/** Only the next update waits for a cache call. */
const deadline = { deadlineMs: 1_000 }
/** A cache without notifications is polled ten times per expiry period, within these bounds. */
const lookMs = { least: 50, most: 1_000 }

interface Datum extends WeakTimes {
  readonly at: number
  readonly key: string
  readonly slots: EngineSlots
  /** This store's slot at the last check. */
  said: WeakSlot | undefined
  isWriting: boolean
  writtenMs: number
}

export function engineWeak({ engine, store, plan, clock, context, changeFilter }: EngineWeakParts): EngineWeak {
  const data = fieldsWith(plan, 'weak').map(({ name, at, datum }): Datum => {
    const place = { ...datum, name, at }
    const slots = engineSlots(place.name, place.expireMs, engine.valueBytesMax)
    const writtenMs = Number.NEGATIVE_INFINITY
    return { ...place, key: engineName(store, 'weak', place.name), slots, said: undefined, isWriting: false, writtenMs }
  })
  const ends: (() => void)[] = []
  let isOver = false

  function hear({ name, slots }: Datum, value: Uint8Array | undefined): void {
    if (isOver) return
    const { self } = context.state<WithWeak>()
    const news = slots.read(value, clock.monotonicMs()).filter(({ writer, content }) => {
      const change = { of: 'weak', from: engine.label, writers: [writer], data: [name] } as const
      return writer === self || !changeFilter?.({ ...change, value: { [name]: content } })
    })
    if (news.length === 0) return
    try {
      context.take<WeakRequest>({ kind: 'hear', news: [{ datum: name, slots: news }] })
    } catch (error) {
      // A closing store may still write to the cache, but accepts no more values.
      if (!(error instanceof InvariantError) || error.code !== 'closed') throw error
    }
  }

  async function write(datum: Datum): Promise<void> {
    datum.isWriting = true
    datum.writtenMs = clock.monotonicMs()
    await engine.update(
      datum.key,
      before => datum.slots.write(before, ownOf(datum), clock.monotonicMs()),
      2 * datum.expireMs,
      deadline,
    )
    datum.isWriting = false
  }

  function ownSlot({ at }: Datum): WeakSlot | undefined {
    const { weak, self } = context.state<WithWeak>()
    return champGet((weak.data[at] as WeakDatum).slots, self)
  }

  function ownOf({ name }: Datum): readonly SaidSlot[] {
    const state = context.state<WithWeak>()
    const isOwn = (datum: string, writer: string) => datum === name && writer === state.self
    return liveNews(state, clock.monotonicMs(), isOwn).flatMap(({ slots }) => slots)
  }

  /** Writes this store's slot if it has changed, at most once per `gatherMs`. */
  function say(datum: Datum): void {
    const said = ownSlot(datum)
    if (isOver || said === datum.said || datum.isWriting) return
    datum.said = said
    const waitMs = datum.writtenMs + datum.gatherMs - clock.monotonicMs()
    datum.isWriting = true
    const due = async () => {
      if (isOver) return
      // The write includes the changes made during the wait.
      datum.said = ownSlot(datum)
      await write(datum)
      say(datum)
    }
    if (waitMs <= 0) void due()
    else clock.after(waitMs, () => void due(), false)
  }

  async function listen(datum: Datum): Promise<void> {
    const everyMs = Math.min(Math.max(datum.expireMs / 10, lookMs.least), lookMs.most)
    const end = await engine.listen?.([datum.key], (_, value) => hear(datum, value))
    if (end !== undefined) ends.push(end)
    // Notifications miss earlier values and may be lost, so even a listening store polls.
    while (!isOver) {
      hear(datum, await engine.get(datum.key, deadline))
      const ms = end === undefined ? everyMs : Math.max(everyMs, datum.expireMs / 3)
      await new Promise<void>(resolve => void clock.after(ms, resolve, false))
    }
  }

  return {
    begin() {
      for (const datum of data) void listen(datum)
    },
    look() {
      for (const datum of data) say(datum)
    },
    async end() {
      isOver = true
      for (const end of ends) end()
      await Promise.all(data.filter(({ said }) => said !== undefined).map(write))
      await engine.close()
    },
  }
}

/** Reads and writes the cache entry of one field. */
interface EngineSlots {
  /** Returns the slots with their current ages. An invalid entry has none. */
  readonly read: (value: Uint8Array | undefined, nowMs: number) => readonly SaidSlot[]
  /**
   * Merges this store's slots into an entry, and drops expired ones. If the entry is too large, the newest slots stay.
   */
  readonly write: (before: Uint8Array | undefined, own: readonly SaidSlot[], nowMs: number) => Uint8Array
}

/** @param expireMs how long a slot is shown; it is kept twice as long, so that late copies are known to be old. */
function engineSlots(datum: string, expireMs: number, valueBytesMax: number): EngineSlots {
  /** The latest possible write time of each slot, by the local clock. */
  const born = new Map<string, SaidSlot & { readonly bornMs: number }>()

  function aged(slot: SaidSlot, nowMs: number): SaidSlot {
    const { writer, stamp, beat, ageMs } = slot
    const known = born.get(writer)
    const isSame = known !== undefined && known.stamp === stamp && known.beat === beat
    const bornMs = isSame ? Math.min(known.bornMs, nowMs - ageMs) : nowMs - ageMs
    if (!isSame || bornMs < known.bornMs) born.set(writer, { ...slot, bornMs })
    return { ...slot, ageMs: nowMs - bornMs }
  }

  function read(value: Uint8Array | undefined, nowMs: number): readonly SaidSlot[] {
    for (const [writer, { bornMs }] of born) if (nowMs - bornMs > 4 * expireMs) born.delete(writer)
    if (value === undefined) return []
    try {
      const slots = decodeNews(value).flatMap(news => (news.datum === datum ? news.slots : []))
      return slots.map(slot => aged(slot, nowMs)).filter(({ ageMs }) => ageMs < 2 * expireMs)
    } catch {
      // The next update replaces the invalid entry.
      return []
    }
  }

  return {
    read,
    write(before, own, nowMs) {
      const slots = new Map(read(before, nowMs).map(slot => [slot.writer, slot]))
      for (const slot of own) {
        const there = slots.get(slot.writer)
        if (there === undefined || !isLater(there, slot)) slots.set(slot.writer, slot)
      }
      let left: readonly SaidSlot[] = [...slots.values()].sort((a, b) => a.ageMs - b.ageMs)
      let bytes = encodeNews([{ datum, slots: left }])
      while (bytes.length > valueBytesMax && left.length > 1) {
        left = left.slice(0, left.length >> 1)
        bytes = encodeNews([{ datum, slots: left }])
      }
      return bytes
    },
  }
}
