/** Delivers the saved changes of one room to one feed: one call at a time, in order, and again after a failure. */

import { show } from '../../core/base/error'
import type { Scalar } from '../../core/collections/key'
import type { RecordChange } from '../../store/adapter'
import type { StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'
import type { Clock } from '../../store/platform'
import { checkArgument } from '../errors'
import type { Lanes } from '../hooks'
import { retryPauseMs } from '../waiting'
import { type Content, changedKeys, fieldValue, keysIn, rowIn } from './content'
import type { Feed } from './feed'
import type { Journal, RowKeys } from './journal'

/** A feed of the server's options. */
export interface NamedFeed {
  readonly name: string
  readonly feed: Feed<unknown>
  readonly fields: readonly Field[]
  readonly shape: string
}

export interface DeliveryHost {
  readonly room: string
  readonly context: StoreContext
  readonly clock: Clock
  readonly lanes: Lanes
  readonly onError: (error: unknown) => void
  /**
   * Saves records of the journal, after the earlier writes of the room. Resolves to the content that is saved with
   * them.
   */
  readonly save: (changes: readonly RecordChange[]) => Promise<Content>
}

export interface Delivery {
  /**
   * Returns the records that belong to a write, and the function to call once it is saved. Undefined if no row has
   * changed.
   */
  readonly prepare: (
    before: Content,
    after: Content,
  ) => { readonly changes: readonly RecordChange[]; readonly saved: () => void } | undefined
  /** Resolves once the feed has caught up, or after its next failure. */
  readonly settle: () => Promise<void>
  readonly isBehind: () => boolean
  readonly stop: () => void
}

export const laneOf = (room: string, { name }: NamedFeed): string => `${room} feed ${name}`

/** Resolves to the position that a feed has stored. */
export async function positionIn({ name, feed }: NamedFeed, room: string): Promise<string | undefined> {
  const position = (await feed.position(room)) ?? undefined
  checkArgument(
    position === undefined || typeof position === 'string',
    () => `position of the feed ${name} must return the string that apply has stored, got ${show(position)}.`,
  )
  return position
}

export function delivery(host: DeliveryHost, named: NamedFeed, journal: Journal, first: Content): Delivery {
  const { room, context, clock, lanes } = host
  let saved = { ...journal.last(), content: first }
  /**
   * The feed's position; undefined until it has been read, and after a failure. Without a number, the feed needs all
   * rows.
   */
  let at: { readonly position: string | undefined; readonly number: number | undefined } | undefined
  let running: Promise<void> | undefined
  let cancelRetry: (() => void) | undefined
  let failures = 0
  let isStopped = false

  /**
   * An owner that was replaced finds the position of its successor. Its write then fails, so it cannot send its older
   * rows.
   */
  async function locate(): Promise<NonNullable<typeof at>> {
    const position = await positionIn(named, room)
    const number = journal.numberOf(position)
    if (number === undefined && !isStopped) {
      const [changes, last] = [journal.append(new Map(), undefined), journal.last()]
      const content = await host.save(changes)
      if (last.number > saved.number) saved = { ...last, content }
    }
    return { position, number }
  }

  function rowsOf(content: Content, keys: RowKeys | undefined): readonly never[] {
    return named.fields.flatMap(field => {
      if (keys?.has(field.label) === false) return []
      const view = fieldValue(context, field, content)
      return Array.from(
        keys?.get(field.label) ?? keysIn(view),
        key => ({ field: field.label, key, value: rowIn(view, key) }) as never,
      )
    })
  }

  async function deliver(): Promise<void> {
    while (!isStopped && at?.number !== saved.number) {
      if (at === undefined) {
        at = await locate()
        continue
      }
      const { number, position, content } = saved
      const keys = at.number === undefined ? undefined : journal.between(at.number, number)
      const rows = rowsOf(content, keys)
      await named.feed.apply({ room, from: at.position, to: position, isWhole: !keys, isDeleted: false, rows })
      at = { position, number }
      failures = 0
    }
  }

  function failed(error: unknown): void {
    at = undefined
    if (isStopped) return
    host.onError(error)
    cancelRetry = clock.after(retryPauseMs(failures++), () => void run(), false)
  }

  function run(): Promise<void> {
    cancelRetry?.()
    cancelRetry = undefined
    running ??= lanes
      .run(laneOf(room, named), deliver)
      .catch(failed)
      .then(() => {
        running = undefined
        // A write may have been saved just after the loop's last check.
        return !isStopped && cancelRetry === undefined && at?.number !== saved.number ? run() : undefined
      })
    return running
  }

  function keysOf(field: Field, before: Content, after: Content): readonly Scalar[] {
    try {
      return changedKeys(context, field, before, after)
    } catch {
      // A value that cannot be read must not stop the save. Its delivery reports the error.
      return [...new Set([before, after].flatMap(content => [...keysIn(fieldValue(context, field, content))]))]
    }
  }

  void run()
  return {
    prepare(before, after) {
      const changed = named.fields.map(field => [field.label, new Set(keysOf(field, before, after))] as const)
      const keys = new Map(changed.filter(([, { size }]) => size > 0))
      if (keys.size === 0) return undefined
      const [changes, last] = [journal.append(keys, at?.number), journal.last()]
      return {
        changes,
        saved() {
          if (last.number > saved.number) saved = { ...last, content: after }
          if (cancelRetry === undefined) void run()
        },
      }
    },
    settle: run,
    isBehind: () => at?.number !== journal.last().number,
    stop() {
      isStopped = true
      cancelRetry?.()
    },
  }
}
