// A long outbox leaves in portions, of which only a few are in flight.

import { type CausalContext, change, decode, replica } from 'meldkit'
import { describe, expect, test } from 'vitest'
import {
  contactOf,
  noteOnLink,
  setContact,
  setFollower,
  setOutbox,
} from '../../../../src/protocol/kernel/outbox-context'
import { bytesFrom, portionFrom } from '../../../../src/protocol/outbox/client/upload-portions'
import { uploading } from '../../../../src/protocol/outbox/client/uploading'
import { submittedEntries } from '../../../../src/protocol/outbox/common/incoming'
import { flightsOf } from '../../../../src/protocol/outbox/common/link-flights'
import { dotsOfAll, type Entry } from '../../../../src/protocol/state/entry'
import { newLink } from '../../../../src/protocol/state/link'
import { emptyOutbox, paged, withEntry } from '../../../../src/protocol/state/pages'
import { bytesOf } from '../../../../src/protocol/sync/core/item-size'
import { copyStream } from '../../../../src/protocol/sync/core/stream'
import { copyPeer, type SyncState } from '../../../../src/protocol/sync/core/sync-state'
import type { Role, Submit } from '../../../../src/protocol/wire/outbox-messages'
import { asClient } from '../../support/full-node'
import { ann, dots, none, of, openStep, type } from '../open-step'

let author = replica(type, ann)
/** Ann's changes 1 to 24. Two of them fit into a portion. */
const entries = Array.from({ length: 24 }, (_, at): Entry => {
  const [next, delta] = change(type, author, ({ cells }) => void cells.set(`${at + 10}`, 'x'.repeat(400)))
  author = next
  return { delta, undoes: undefined, isVoid: false }
})
const entryBytes = bytesOf(type, entries[0]!.delta.state)
const pairs = (...firsts: number[]) => firsts.map(first => dots(first, first + 1))

function upload(count: number, role: Role = 'authority', level = 6) {
  const step = openStep('ann', { topology: asClient })
  const { context } = step
  const settings = { ...step.settings, messageBytes: 2000 }
  const outbound = { context, settings, of, to: 'peer' } as const
  step.connect('peer', role, { event: { kind: 'connected', peer: 'peer', level } })
  step.enqueue(...entries.slice(0, count))
  const contact = () => contactOf(context, 'peer')
  const handshake = (seen: CausalContext | undefined) => {
    const sync = context[of].sync as SyncState<typeof type>
    const peers = sync.peers.with('peer', copyPeer('peer', seen ? { seen, out: copyStream({ life: 1 }) } : {}))
    context[of] = { ...context[of], sync: { ...sync, peers } as typeof sync }
  }
  handshake(none)
  const dotsIn = ({ isJoined, bytes }: Submit) =>
    isJoined ? decode(type, bytes).seen : dotsOfAll(submittedEntries({ ...outbound, from: 'peer' }, bytes))
  /** Runs a step, and returns the changes in each portion. */
  const send = () => {
    context.effects.length = 0
    uploading.sendPortions(context, settings, 'peer', [of])
    return step.sent('submit').map(body => dotsIn(body as Submit))
  }
  const setSending = (sending: object) =>
    setContact(context, 'peer', { [of]: { ...contact()[of], sending: { ...contact()[of].sending, ...sending } } })
  const bytesAfter = () => step.effects('send').map(effect => Reflect.get(Reflect.get(effect, 'message'), 'bytesAfter'))
  return { ...step, settings, outbound, contact, handshake, send, setSending, bytesAfter }
}

describe('an upload', () => {
  test.each([
    [false, [2, 4, 4]],
    [true, [1, 2, 4]],
  ])('doubles the portions in flight up to four, and starts lower after a rejection (%s)', (isSplit, counts) => {
    const step = upload(24)
    step.setSending({ isSplit })
    let done = 0
    for (const count of counts) {
      expect(step.send()).toEqual(pairs(...Array.from({ length: count }, (_, at) => done + 2 * at + 1)))
      expect(step.sent('submit')[0]).toMatchObject({ isJoined: !isSplit, isRestart: done === 0 })
      expect(step.send()).toEqual([])
      step.confirm(...entries.slice(done, done + 2 * count))
      done += 2 * count
    }
    expect(step.context.outbox.timers.submit).toBeFalsy()
  })

  test('continues once the oldest portion is saved or taken, and not for a later one', () => {
    const step = upload(24)
    step.send()
    noteOnLink(step.context, 'peer', of, { received: dots(3, 4) })
    expect(step.send()).toEqual([])
    setFollower(step.context, of, { durable: dots(1, 2) })
    expect(step.send()).toEqual(pairs(5, 7, 9, 11))
  })

  test("waits for the server's handshake, and leaves out what that lists", () => {
    const step = upload(8)
    step.handshake(undefined)
    expect(step.send()).toEqual([])
    step.handshake(dots(1, 3))
    expect(step.send()).toEqual(pairs(4, 6))
    expect(step.bytesAfter()).toEqual([3 * entryBytes, entryBytes])
  })

  test('sends nothing while the portions behind a rejection are in flight, and then restarts', () => {
    const step = upload(8)
    step.send()
    step.setSending({ state: 'draining', next: 0 })
    step.confirm(...entries.slice(0, 2))
    expect(step.send()).toEqual([])
    step.confirm(...entries.slice(2, 4))
    expect(step.send()).toEqual(pairs(5, 7))
  })

  test('to another tab has no window, and reports the bytes that are left', () => {
    const step = upload(11, 'follower')
    step.handshake(dots(1, 4))
    expect(step.send()).toEqual([...pairs(1, 3, 5, 7, 9), dots(11)])
    expect(step.bytesAfter()).toEqual([9, 7, 5, 3, 1, 0].map(count => count * entryBytes))
    expect(flightsOf(step.contact()[of])).toEqual([])
  })

  test.each(['confirmed', 'in the outbox'])('ends its progress once if another tab delivers the rest (%s)', where => {
    const step = upload(8)
    step.send()
    step.confirm(...entries.slice(0, 8))
    if (where === 'confirmed') setFollower(step.context, of, { outbox: emptyOutbox(8) })
    expect([step.send(), step.bytesAfter()]).toEqual([[], [0]])
    expect([step.send(), step.bytesAfter()]).toEqual([[], []])
  })

  test('sends a short rest as an ordinary change, and nothing behind a fence', () => {
    const step = upload(2)
    const fence = (upTo: CausalContext) =>
      setOutbox(step.context, { fence: { dots: { eventual: none, causal: upTo } } })
    fence(none)
    expect([step.send(), step.effects('send')]).toEqual([[], []])
    fence(dots(1))
    expect(step.send()).toEqual([])
    expect(step.effects('send')).toMatchObject([{ message: { to: of, sync: { kind: 'changes' } } }])
    expect(step.contact()[of].sending.next).toBe(1)
  })

  test.each([
    ['authority', false],
    ['follower', true],
  ] as const)('after a request of the %s to resend is joined on the next connection: %s', (role, isJoined) => {
    const step = upload(8, role)
    step.send()
    uploading.beforeResend(step.outbound)
    step.connect('peer', 'authority', { [of]: newLink })
    step.send()
    expect(step.sent('submit')[0]).toMatchObject({ isJoined })
  })

  test('to an earlier release is not overdue while its portions may be in flight', () => {
    const [old, current] = [5, 6].map(level => {
      const step = upload(8, 'authority', level)
      step.send()
      expect(flightsOf(step.contact()[of]).map(({ bytesUpTo }) => bytesUpTo / entryBytes)).toEqual([2, 4])
      return step.contact().upload?.dueMs
    })
    expect(old).toBeGreaterThan(0)
    expect(current).toBe(-Infinity)
  })

  test.each([
    ['is what the line carries in a second', 400_000, 2000, 200_000],
    ['grows at most fourfold after a burst', 100_000, 1, 400_000],
    ['stays after one late answer', 100_000, 8000, 100_000],
    ['shrinks on a slow line', 600_000, 10_000, 60_000],
    ['is at least 48 KiB', 1000, 10_000, 48 * 1024],
    ['is at most 2 MiB', 9_000_000, 1000, 2 * 1024 * 1024],
  ])('has a portion size that %s', (_, bytesUpTo, tookMs, expected) => {
    const step = upload(1)
    setContact(step.context, 'peer', { upload: { portionBytes: 100_000, bytesAfter: 0, dueMs: 0 } })
    step.setSending({ state: 'streaming', flights: [{ bytesUpTo, sentMs: -tookMs }] })
    uploading.beforeResend({ ...step.outbound, settings: { ...step.settings, messageBytes: 1e9 } })
    expect(step.contact().upload?.portionBytes).toBe(expected)
  })
})

describe('a portion of an outbox with the pages 1–3 and 4–6, and the entries 7 and 8,', () => {
  function paging(role: Role = 'authority', voided = 0) {
    const step = upload(0, role)
    let outbox = emptyOutbox(10)
    entries.slice(0, 8).forEach((entry, at) => {
      outbox = withEntry(type, outbox, { ...entry, isVoid: at + 1 === voided })
      if (at % 3 === 2) outbox = paged(type, outbox)
    })
    setFollower(step.context, of, { outbox })
    /** Returns the numbers of pages and of entries, and where the portion ends. */
    const portion = (from: number, entriesMax: number, known = none) => {
      const { pages, entries, upTo, isFull } = portionFrom(step.outbound, 10 + from, entriesMax * entryBytes, known)
      return [pages.length, entries.length, upTo - 10, isFull]
    }
    return { ...step, portion }
  }

  test.each<[string, number, number, CausalContext, unknown[]]>([
    ['has whole pages', 0, 99, none, [2, 2, 8, false]],
    ['ends before a page that does not fit', 0, 4, none, [1, 0, 3, true]],
    ['opens a page that is too long', 0, 2, none, [0, 2, 2, true]],
    ['has one entry even if that is too long', 0, 0, none, [0, 1, 1, true]],
    ['has no page behind single entries', 1, 99, none, [0, 2, 3, true]],
    ['starts at a later page', 3, 99, none, [1, 2, 8, false]],
    ['starts at a later entry', 7, 99, none, [0, 1, 8, false]],
    ['skips a decided page', 0, 99, dots(1, 3), [1, 2, 8, false]],
    ['opens a partly decided page', 0, 99, dots(1, 4), [0, 4, 8, false]],
  ])('%s', (_, from, entriesMax, known, expected) => {
    const { portion, outbound } = paging()
    expect(portion(from, entriesMax, known)).toEqual(expected)
    expect(portionFrom(outbound, 10, Infinity, known).skipped).toEqual(known)
  })

  test('opens a page with a rejected entry, and joins no page with such an entry', () => {
    expect(paging('authority', 2).portion(0, 99)).toEqual([0, 3, 3, true])
    const step = paging('authority', 7)
    expect(step.portion(0, 99)).toEqual([2, 0, 6, true])
    step.setSending({ isSplit: true })
    expect(step.portion(0, 99)).toEqual([2, 2, 8, false])
  })

  test('has the stored bytes of a page only for an authority, and only of the current schema', () => {
    expect(paging('follower').portion(0, 99)).toEqual([0, 8, 8, false])
    const step = paging()
    step.setSending({ isSplit: true })
    const { pages } = step.follower().outbox
    expect(portionFrom(step.outbound, 13, Infinity, dots(7, 8)).bytes).toBe(pages[1]!.bytes.length)
    Object.assign(step.context, { schema: { stored: ['new'], own: { text: 'new' } } })
    expect(step.portion(3, 99)).toEqual([1, 2, 8, false])
  })

  test('ends at a fence inside a page', () => {
    const step = paging()
    setOutbox(step.context, { fence: { dots: { eventual: none, causal: dots(1, 4) } } })
    expect(step.portion(0, 99)).toEqual([1, 1, 4, false])
  })

  test('leaves out the entries that a server holds, except rejected ones', () => {
    const sent = (role: Role) => {
      const step = paging(role, 8)
      noteOnLink(step.context, 'peer', of, { received: dots(7, 8) })
      return step.portion(6, 99)[1]
    }
    expect([sent('authority'), sent('follower')]).toEqual([1, 2])
  })

  test('is followed by the bytes of the undecided entries', () => {
    const { outbound } = paging()
    const entriesAfter = (from: number, known = none) => Math.round(bytesFrom(outbound, 10 + from, known) / entryBytes)
    expect([entriesAfter(0), entriesAfter(4), entriesAfter(0, dots(1, 7)), entriesAfter(8)]).toEqual([8, 4, 1, 0])
  })
})
