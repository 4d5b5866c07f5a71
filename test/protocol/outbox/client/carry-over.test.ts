// Pending changes stay separate when a tab takes over a storage, and in an export.

import { describe, expect, test } from 'vitest'
import { ledgerIn, setClass, setDisk, setFollower, syncedOf } from '../../../../src/protocol/kernel/outbox-context'
import { importEntries, importVoids, takeOverFrom } from '../../../../src/protocol/outbox/client/carry-over'
import type { Entry } from '../../../../src/protocol/state/entry'
import { allEntries } from '../../../../src/protocol/state/pages'
import { asClient } from '../../support/full-node'
import { dots, first, none, of, openStep, reasonFor, second, third, type } from '../open-step'

function client() {
  const step = openStep('bob', { topology: asClient })
  setDisk(step.context, of, { isDirty: false, isLedgerDirty: false })
  const entries = () => allEntries(type, step.follower().outbox, undefined)
  return { ...step, entries }
}

describe('a tab that takes over a storage', () => {
  const takeOver = (stored: ReturnType<typeof client>, memory: ReturnType<typeof client>) =>
    takeOverFrom(stored.context, stored.settings, of, memory.context as never)

  test('keeps the changes of both once, and all that it knew about them', () => {
    const [stored, memory] = [client(), client()]
    stored.enqueue(second)
    memory.confirm(first)
    memory.enqueue(second, third)
    setClass(memory.context, of, { reasons: [reasonFor(9)], irreversible: dots(3) })
    setFollower(stored.context, of, { doubtful: dots(7), provisional: dots(2) })
    setFollower(memory.context, of, { doubtful: dots(8), provisional: dots(3), unverified: dots(1) })
    const { disk } = stored.context[of]
    takeOver(stored, memory)
    expect([stored.entries(), syncedOf(stored.context, of).seen]).toEqual([[second, third], dots(1)])
    expect(stored.context[of].disk).not.toBe(disk)
    expect(stored.context.outbox[of]).toMatchObject({
      reasons: [reasonFor(9)],
      irreversible: dots(3),
      disk: { isLedgerDirty: true },
      follower: { shown: { seen: dots(1, 3) }, doubtful: dots(7, 8), provisional: dots(2, 3), unverified: dots(1) },
    })
  })

  test('counts a change as verified if either has it from a server', () => {
    const [stored, memory] = [client(), client()]
    for (const step of [stored, memory]) step.confirm(first, second, third)
    setFollower(stored.context, of, { unverified: dots(1, 2) })
    setFollower(memory.context, of, { unverified: dots(2, 3) })
    takeOver(stored, memory)
    expect(stored.follower().unverified).toEqual(dots(2))
  })

  test('keeps its own change instead of the placeholder that an edge server has made of it', () => {
    const [stored, memory] = [client(), client()]
    stored.enqueue({ ...first, isVoid: true }, second)
    memory.enqueue(first)
    takeOver(stored, memory)
    expect([stored.entries(), stored.follower().outbox.first]).toEqual([[first, second], 2])
  })
})

describe('an import', () => {
  test.each([false, true])('appends the entries that a client lacks (vetoed: %s)', isVetoed => {
    const step = client()
    const entry: Entry = { ...second, isVetoed }
    step.enqueue(first)
    setFollower(step.context, of, { hasPending: false, isExact: true })
    importEntries(step.context, step.settings, of, [first, entry])
    expect(step.entries()).toEqual([first, entry])
    expect(step.context.outbox[of]).toMatchObject({
      irreversible: isVetoed ? dots(2) : none,
      disk: { isDirty: true, isLedgerDirty: isVetoed },
      follower: { shown: { seen: dots(1, 2) }, hasPending: true, isExact: false },
    })
  })

  test('is merged by a server, whose clients learn of the rejections in it', () => {
    const { context, settings, connect, sent } = openStep('server')
    connect('ann', 'follower', { isSink: true })
    importEntries(context, settings, of, [first, { ...second, isVoid: true }])
    importVoids(context, settings, of, dots(2), dots(2))
    expect([syncedOf(context, of).seen, ledgerIn(context, of).voids]).toEqual([dots(1, 2), dots(2)])
    expect(sent()).toMatchObject([{ to: 'ann', kind: 'voids', dots: dots(2) }])
  })

  test.each([
    ['an empty store', [], dots(1, 3)],
    ['another store, only those of changes that are new to it', [first], dots(2)],
  ])('brings its rejections to %s', (_, known, voids) => {
    const { context, settings, confirm } = openStep('server')
    confirm(...known)
    importVoids(context, settings, of, dots(1, 3), dots(1, 2))
    expect(ledgerIn(context, of).voids).toEqual(voids)
  })
})
