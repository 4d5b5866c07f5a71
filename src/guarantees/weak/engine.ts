/**
 * Syncs weak data through a cache, in addition to peers or instead of them. Each field is one cache entry, with a slot
 * for each store's value. An update may be lost, and the next one repairs that.
 *
 * Clocks are never compared. A reader tracks the age of each slot by its own clock, and the next writer stores the
 * updated ages.
 */

import type { ChangeFilter } from '../../protocol/base/change-filter'
import type { StoreContext } from '../../runtime/context'
import { type CacheEngine, engineName } from '../../runtime/engine-adapter'
import { type Field, fieldsWith } from '../../runtime/plan'
import { sleep } from '../../runtime/platform'
import type { Weak, WeakType } from '../../schema/fields/weak'
import { decodeNews, encodeNews, type WeakRequest, type WireSlot } from './codec'
import { liveNews } from './send'
import { isLater, ownSlot, type WeakSlot, type WithWeak } from './state'

export interface EngineWeak {
  readonly begin: () => void
  /** Writes this store's changed values. Called after each batch of events. */
  readonly look: () => void
  /** Writes this store's final slots, which remove its presence, and closes the engine. */
  readonly end: () => Promise<void>
}

/** The deadline of a cache call. A slow call delays only the next cache update, never the application. */
const deadline = { deadlineMs: 1_000 }
/** A cache without notifications is polled ten times per expiry period, within these bounds. */
const pollMsMin = 50
const pollMsMax = 1000

export function engineWeak(
  context: StoreContext,
  engine: CacheEngine,
  store: string,
  changeFilter: ChangeFilter | undefined,
): EngineWeak {
  const { plan, clock } = context
  let isOver = false

  function syncField({ name, at, datum: { expireMs, gatherMs } }: Field<Weak<WeakType>>): EngineWeak {
    const key = engineName(store, 'weak', name)
    const entry = engineSlots(name, expireMs, engine.valueBytesMax)
    const current = () => ownSlot(context.state<WithWeak>(), at)
    const isOwn = (field: string, writer: string) => field === name && writer === context.self()
    /** This store's slot as it was last written, or is about to be. */
    let published: WeakSlot | undefined
    let isWriting = false
    let writtenMs = -Infinity
    let unsubscribe: (() => void) | undefined

    function receive(value: Uint8Array | undefined): void {
      if (isOver) return
      const slots = entry.read(value, clock.monotonicMs()).filter(({ writer, content }) => {
        const value = { [name]: content }
        return (
          isOwn(name, writer) ||
          !changeFilter?.({ of: 'weak', from: engine.label, writers: [writer], data: [name], value })
        )
      })
      // A closing store may still write to the cache, but accepts no more values.
      if (slots.length > 0 && !context.isClosed)
        context.take<WeakRequest>({ kind: 'hear', news: [{ datum: name, slots }] })
    }

    function withOwnSlot(before: Uint8Array | undefined): Uint8Array {
      const nowMs = clock.monotonicMs()
      return entry.write(before, liveNews(context.state<WithWeak>(), nowMs, isOwn)[0]?.slots[0], nowMs)
    }

    const write = () => engine.update(key, withOwnSlot, 2 * expireMs, deadline)

    /** Writes this store's slot whenever it has changed, at most once per `gatherMs`. */
    async function publish(): Promise<void> {
      isWriting = true
      published = current()
      const waitMs = writtenMs + gatherMs - clock.monotonicMs()
      if (waitMs > 0) await sleep(clock, waitMs)
      if (isOver) return
      // The write includes the changes made during the wait.
      published = current()
      writtenMs = clock.monotonicMs()
      await write()
      isWriting = false
      look()
    }

    function look(): void {
      if (!isOver && !isWriting && current() !== published) void publish()
    }

    return {
      look,
      async begin() {
        const pollMs = Math.min(Math.max(expireMs / 10, pollMsMin), pollMsMax)
        unsubscribe = await engine.listen?.([key], (_, value) => receive(value))
        // Notifications miss earlier values and may be lost, so even a listening store polls.
        while (!isOver) {
          receive(await engine.get(key, deadline))
          await sleep(clock, unsubscribe ? Math.max(pollMs, expireMs / 3) : pollMs)
        }
      },
      async end() {
        unsubscribe?.()
        if (published) await write()
      },
    }
  }

  const fields = fieldsWith(plan, 'weak').map(syncField)
  return {
    begin() {
      for (const field of fields) field.begin()
    },
    look() {
      for (const field of fields) field.look()
    },
    async end() {
      isOver = true
      await Promise.all(fields.map(field => field.end()))
      await engine.close()
    },
  }
}

/** Reads and writes the cache entry of one field. */
interface EngineSlots {
  /** Returns the slots with their current ages. An invalid entry has none. */
  readonly read: (value: Uint8Array | undefined, nowMs: number) => readonly WireSlot[]
  /**
   * Merges this store's slots into an entry, and drops expired ones. If the entry is too large, the newest slots stay.
   */
  readonly write: (before: Uint8Array | undefined, own: WireSlot | undefined, nowMs: number) => Uint8Array
}

/** @param expireMs how long a slot is shown; it is kept twice as long, so that late copies are known to be old. */
function engineSlots(fieldName: string, expireMs: number, valueBytesMax: number): EngineSlots {
  /** The latest possible write time of each slot, by the local clock. */
  const born = new Map<string, WireSlot & { readonly bornMs: number }>()

  function aged(slot: WireSlot, nowMs: number): WireSlot {
    const { writer, stamp, beat, ageMs } = slot
    const known = born.get(writer)
    const isSame = known?.stamp === stamp && known.beat === beat
    const bornMs = isSame ? Math.min(known.bornMs, nowMs - ageMs) : nowMs - ageMs
    born.set(writer, { ...slot, bornMs })
    return { ...slot, ageMs: nowMs - bornMs }
  }

  function read(value: Uint8Array | undefined, nowMs: number): readonly WireSlot[] {
    for (const [writer, { bornMs }] of born) if (nowMs - bornMs > 4 * expireMs) born.delete(writer)
    if (value === undefined) return []
    try {
      const slots = decodeNews(value).flatMap(news => (news.datum === fieldName ? news.slots : []))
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
      const stored = own && slots.get(own.writer)
      if (own && !(stored && isLater(stored, own))) slots.set(own.writer, own)
      let left: readonly WireSlot[] = [...slots.values()].sort((a, b) => a.ageMs - b.ageMs)
      for (;;) {
        const bytes = encodeNews([{ datum: fieldName, slots: left }])
        if (bytes.length <= valueBytesMax || left.length <= 1) return bytes
        left = left.slice(0, left.length >> 1)
      }
    },
  }
}
