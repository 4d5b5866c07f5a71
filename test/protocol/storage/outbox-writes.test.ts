// The records of the outbox and the ledger: what a write changes, and what a restart reads.

import { change, lwwRegister, replica } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { emptyLedger, withVoids } from '../../../src/protocol/base/ledger'
import {
  markDirty,
  setClass,
  setDisk,
  setFollower,
  setOutbox,
  setServers,
} from '../../../src/protocol/kernel/outbox-context'
import type { Entry } from '../../../src/protocol/state/entry'
import { allEntries, earlyPageEntries, paged, withoutFirst } from '../../../src/protocol/state/pages'
import { finishOutboxWrite, loadOutbox, writeOutbox } from '../../../src/protocol/storage/outbox-records'
import { ann, dots, first, none, of, openStep, reasonFor, second, third, type } from '../outbox/open-step'
import { asClient } from '../support/full-node'

function store(isClient = true) {
  const step = openStep('ann', isClient ? { topology: asClient } : {})
  const { context, settings } = step
  const records = new Map<string, Uint8Array>()
  setDisk(context, of, { isDirty: false, isLedgerDirty: false })
  /** Returns the written keys, and the deleted ones with a minus. */
  const write = (isLedger = false) => {
    markDirty(context, settings[of], isLedger)
    writeOutbox(context, settings[of])
    return context.effects.splice(0).flatMap(effect => {
      if (effect.kind !== 'persist') return []
      if (effect.value) records.set(effect.key, effect.value)
      else records.delete(effect.key)
      return `${effect.value ? '' : '-'}${effect.key.split('/').at(-1)}`
    })
  }
  const restart = (damaged: string[] = [], more = {}) => {
    const next = store(isClient)
    const stored = loadOutbox(next.context, { ...settings[of], ...more }, { records, damaged } as never)
    return { context: next.context, stored }
  }
  return { ...step, records, write, restart, disk: () => context.outbox[of].disk }
}

describe('the outbox', () => {
  test('writes each entry once, replaces entries by their page, and deletes what has left', () => {
    const step = store()
    const { context, follower, write, restart } = step
    step.enqueue(first)
    writeOutbox(context, step.settings[of])
    expect(step.effects('persist')).toEqual([])
    expect(write(true)).toEqual(['1', 'ledger'])
    expect(step.disk()).toMatchObject({ isDirty: false, isLedgerDirty: false })
    step.enqueue({ ...second, isVoid: true })
    expect([write(), write()]).toEqual([['2'], []])
    setFollower(context, of, { outbox: paged(type, follower().outbox) })
    step.enqueue(third)
    expect([write(), write()]).toEqual([['-1', '-2', '3', '4'], []])
    const { stored, context: next } = restart()
    expect(stored.outbox).toMatchObject({ dots: dots(1, 3), voids: dots(2), pages: [{ count: 2 }] })
    expect(allEntries(type, stored.outbox, undefined).map(({ isVoid }) => isVoid)).toEqual([false, true, false])
    const records = [stored.outbox.pages[0], 3].map((content, at) => ({ number: 3 + at, content }))
    expect([next.outbox[of].disk.records, next.outbox[of].disk.next, next.damaged]).toMatchObject([records, 5, []])
    for (const last of [2, 3]) {
      setFollower(context, of, { outbox: withoutFirst(follower().outbox, dots(1, last)) })
      expect(write()).toEqual([`-${last + 1}`])
    }
  })

  test('loads an entry once that has left, and has returned while its first record stays', () => {
    const step = store()
    step.enqueue(first, second)
    step.write()
    setFollower(step.context, of, { outbox: withoutFirst(step.follower().outbox, dots(1)) })
    step.enqueue(first, third)
    expect(step.write()).toEqual(['2'])
    const entries = allEntries(type, step.restart().stored.outbox, undefined)
    expect(entries.map(({ delta }) => delta.seen)).toEqual([dots(1), dots(2), dots(3)])
  })

  test('counts as saved only after its write, and so do rejections and holds', () => {
    const step = store()
    const { context } = step
    step.enqueue(first)
    setClass(context, of, { unsavedVoids: dots(7) })
    setServers(context, of, { holds: dots(9) })
    step.write()
    setClass(context, of, { unsavedVoids: dots(7, 8) })
    expect([finishOutboxWrite(context, of, context.token - 1), step.disk().saved]).toEqual([false, none])
    expect([0, 1].map(() => finishOutboxWrite(context, of, context.token))).toEqual([true, false])
    expect(context.outbox[of]).toMatchObject({ unsavedVoids: dots(8), disk: { saved: dots(1), holds: dots(9) } })
  })

  test.each([
    [earlyPageEntries - 1, undefined, 0],
    [earlyPageEntries, undefined, 1],
    [earlyPageEntries, 'server', 0],
  ])('with %i entries and the upstream %s is written as %i pages', (count, upstream, pages) => {
    const step = store()
    setOutbox(step.context, { upstream })
    let author = replica(type, ann)
    step.enqueue(
      ...Array.from({ length: count }, (_, at): Entry => {
        const [next, delta] = change(type, author, ({ cells }) => void cells.set('a', at))
        author = next
        return { ...first, delta }
      }),
    )
    step.write()
    expect(step.restart().stored.outbox.pages).toHaveLength(pages)
  })

  test.each([
    [true, false, [2, 3], [dots(1)]],
    [true, true, [2, 3], [dots(1)]],
    [false, false, [2], [dots(1), dots(3)]],
  ])('loses a damaged record, and the later ones if it is causal (%s)', (isOrdered, isUnreadable, lost, kept) => {
    const step = store()
    for (const entry of [first, second, third]) {
      step.enqueue(entry)
      step.write()
    }
    const key = `${of}/outbox/2`
    const bytes = step.records.get(key)!
    if (isUnreadable) step.records.delete(key)
    else step.records.set(key, bytes.with(-1, bytes.at(-1)! ^ 1))
    const { context, stored } = step.restart(isUnreadable ? [key] : [], { isOrdered })
    expect(context.damaged).toEqual(lost.map(number => `${of}/outbox/${number}`))
    expect(allEntries(type, stored.outbox, undefined).map(({ delta }) => delta.seen)).toEqual(kept)
    expect(stored.unverified).toBeUndefined()
  })

  test('of another type is refused, and is not taken for damaged', () => {
    const step = store()
    step.enqueue(first)
    step.write()
    expect(() => step.restart([], { type: lwwRegister(0) })).toThrow(expect.objectContaining({ code: 'schema' }))
  })
})

describe('the ledger record', () => {
  const ledger = withVoids(emptyLedger, dots(1))
  const reasons = Array.from({ length: 101 }, (_, at) => reasonFor(at + 1))

  test.each([false, true])("restores a follower's knowledge, and its latest 100 reasons (edge: %s)", isEdge => {
    const step = store()
    const known = { unverified: dots(2), doubtful: dots(3), provisional: isEdge ? dots(4) : none }
    const ofClass = { ledger, repaired: dots(5), irreversible: isEdge ? none : dots(6) }
    setFollower(step.context, of, known)
    setClass(step.context, of, { ...ofClass, reasons })
    setOutbox(step.context, { isEdge, contacted: 'directly' })
    step.write(true)
    const { context, stored } = step.restart()
    expect(stored).toMatchObject(known)
    expect(context.outbox).toMatchObject({
      isEdge,
      contacted: 'directly',
      [of]: { ...ofClass, reasons: reasons.slice(1) },
    })
  })

  test("restores a server's holds, rejections and versions of returned rows", () => {
    const step = store(false)
    const rowVersions = Uint8Array.of(1)
    setClass(step.context, of, { ledger, voided: reasons })
    setServers(step.context, of, { holds: dots(2) })
    setDisk(step.context, of, { unsavedRowVersions: rowVersions })
    step.write(true)
    expect(step.write()).toEqual([])
    const { context, stored } = step.restart()
    const holds = dots(2)
    expect(context.outbox[of]).toMatchObject({
      ledger,
      voided: reasons.slice(1),
      servers: { holds, rowVersions },
      disk: { holds },
    })
    expect(stored.unverified).toBeUndefined()
  })

  test('is reported if the storage cannot read it', () => {
    expect(store().restart([`${of}/ledger`]).context.damaged).toEqual([`${of}/ledger`])
  })
})
