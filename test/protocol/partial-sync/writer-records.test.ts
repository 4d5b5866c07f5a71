// The saved lists of writers, after a crash.

import { expect, test } from 'vitest'
import { fieldSet } from '../../../src/protocol/base/field-set'
import { rowsPseudoField } from '../../../src/protocol/base/pseudo-fields'
import { syncedOf } from '../../../src/protocol/kernel/outbox-context'
import { setReplica } from '../../../src/protocol/outbox/client/shown'
import { ensureList } from '../../../src/protocol/partial-sync/writer-lists'
import { loadLists, saveLists } from '../../../src/protocol/partial-sync/writer-records'
import { edited, of, server } from './rows-step'

test.each([
  ['counts if the disk has only confirmed changes', false, 1],
  ['ends if the disk has the change of an action that was not confirmed yet', true, 0],
])('a saved list %s', (_, isStaged, lists) => {
  const { context, settings, write, take } = server()
  write({ a: 1 })
  ensureList(context, { ...settings, pastWritersMin: 2 }, of, fieldSet([rowsPseudoField(of, 'cells')]))
  const confirmed = syncedOf(context, of)
  const onDisk = isStaged ? edited(confirmed, { b: 1 })[0] : confirmed
  context[of] = { ...context[of], disk: { ...context[of].disk, writing: undefined, saved: onDisk.seen } }
  saveLists(context, settings)
  const records = new Map(take().flatMap(effect => (effect.kind === 'persist' ? [[effect.key, effect.value]] : [])))

  const next = server()
  setReplica(next.context, settings[of], onDisk)
  loadLists(next.context, { records, damaged: [] } as never)
  expect(next.context.partial.lists).toHaveLength(lists)
})
