// The partial copies of a server: who shares one, what it gains, and how long it is kept.

import {
  type AnyCrdt,
  change,
  type Edit,
  encode,
  list,
  lwwMap,
  merge,
  openStruct,
  record,
  replica,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fieldSet, historyOf } from '../../../src/protocol/base/field-set'
import { allDotsPseudoField, rowsPseudoField } from '../../../src/protocol/base/pseudo-fields'
import { setReplica } from '../../../src/protocol/outbox/client/shown'
import { growCopies, joinCopy, notifyCopy } from '../../../src/protocol/replicated/partial-copies'
import { copyFor } from '../../../src/protocol/state/partial-state'
import type { SyncState } from '../../../src/protocol/sync/core/sync-state'
import { absentNames } from '../../../src/protocol/sync/sending/parking'
import { of, openStep } from '../outbox/open-step'

const Doc = openStruct({ items: list(text()), notes: text(), rows: lwwMap<string>(), secret: lwwMap<string>() })
const [noHistory, someRows] = [historyOf(of), rowsPseudoField(of, 'rows')]

function server() {
  const { context, settings, connect } = openStep('server', { causal: Doc })
  let version = replica(Doc, 'author')
  const copy = (peer = 'ann') => copyFor(context, of, peer)!
  const gain = (next: typeof version, delta: Parameters<typeof growCopies>[2]) => {
    version = next
    setReplica(context, settings[of], next)
    return growCopies(context, settings[of], delta)
  }
  return {
    context,
    copy,
    gain,
    version: () => version,
    edit: (recipe: (doc: Edit<typeof Doc>) => unknown) => gain(...change(Doc, version, recipe)),
    value: () => view(copy().type, copy().sync.replica),
    content(peer = 'ann') {
      const { type, sync } = copy(peer)
      return Buffer.from(encode(type, sync.replica)).toString('latin1')
    },
    join(peer: string, hidden: string[], user = 'user') {
      connect(peer, 'follower', { event: { kind: 'connected', peer, view: user } })
      joinCopy(context, settings[of], fieldSet(hidden), { kind: 'connected', peer, role: 'client' })
    },
    /** Disconnects a peer, perhaps in the middle of a download. */
    leave(peer: string, isDownloading = false) {
      const { sync } = copy(peer)
      const progress = { name: peer, untilMs: 1e6, download: { version: sync.replica } }
      const absent = [...(sync as SyncState<AnyCrdt>).absent, ...(isDownloading ? [progress] : [])]
      notifyCopy(context, { ...copy(peer), sync: { ...sync, absent } as typeof sync }, { kind: 'disconnected', peer })
    },
  }
}

test('peers with the same permissions share a copy without the hidden fields, until the last one leaves', () => {
  const step = server()
  step.edit(({ secret, rows }) => [secret.set('a', 'hidden'), rows.set('a', 'shown')])
  for (const peer of ['ann', 'bob']) step.join(peer, ['secret'])
  step.join('cy', ['rows'])
  expect(step.copy('bob')).toBe(step.copy())
  expect([step.content(), step.content('cy')].map(bytes => bytes.match(/hidden|shown/g))).toEqual([
    ['shown'],
    ['hidden'],
  ])
  const sizes = ['ann', 'bob', 'cy'].map(peer => {
    step.leave(peer)
    return step.context.partial.copies.size
  })
  expect(sizes).toEqual([2, 1, 0])
})

test.each([
  [['secret'], true, undefined],
  [[someRows, allDotsPseudoField(of)], true, true],
  [[someRows], false, true],
])('a copy without %j learns of a change that has no content for it: %s', (hidden, learns, isUnsplit) => {
  const step = server()
  step.join('ann', hidden)
  const before = step.version().seen
  step.edit(doc => doc[hidden[0] === 'secret' ? 'secret' : 'rows'].set('a', 'hidden'))
  expect(step.copy().sync).toMatchObject({ replica: { seen: learns ? step.version().seen : before }, isUnsplit })
  // The next visible change closes the gap.
  step.edit(({ notes }) => notes.insert(0, 'a'))
  expect([step.copy().sync.replica.seen, `${step.value().notes}`]).toEqual([step.version().seen, 'a'])
  expect(step.content()).not.toContain('hidden')
})

describe('a copy without history', () => {
  test('has no text that was deleted in the same change, or before a peer joined', () => {
    const step = server()
    step.edit(({ notes }) => notes.insert(0, 'FIRST second'))
    step.edit(({ notes }) => notes.delete(0, 6))
    step.join('ann', [noHistory])
    step.edit(({ notes }) => [notes.insert(0, 'BRIEF'), notes.delete(0, 5)])
    expect(step.content().match(/FIRST|BRIEF|second/g)).toEqual(['second'])
    step.edit(({ notes }) => notes.delete(0, 6))
    step.join('bob', [noHistory])
    expect(step.content()).not.toContain('second')
  })

  test('gets deleted text back with an undo, and resets its peers after two concurrent undos of a list item', () => {
    const step = server()
    step.edit(({ items }) => items.push().insert(0, 'hi'))
    step.join('ann', [noHistory])
    const [one, other] = ['one', 'other'].map(name => {
      const before = replica(Doc, name, step.version())
      const [deleted, deletion] = change(Doc, before, ({ items }) => items.delete(0, 1))
      return { deletion, undoing: undo(Doc, deleted, record(Doc, undoHistory(Doc), before, deleted)).delta }
    })
    const results = [one!.deletion, one!.undoing, other!.deletion, other!.undoing].map(delta => {
      const stale = step.gain(merge(Doc, step.version(), delta), delta)
      return [stale, [...step.value().items].join(), step.copy().hasRevivals]
    })
    expect(results).toEqual([
      [[], '', false],
      [[], 'hi', true],
      [[], '', true],
      [['ann'], '', true],
    ])
  })
})

describe('a copy whose last peer has left during a download', () => {
  function parked(hidden = ['secret']) {
    const step = server()
    step.join('ann', hidden)
    const { number } = step.copy()
    step.leave('ann', true)
    step.edit(({ notes }) => notes.insert(0, 'later'))
    return { ...step, number }
  }

  test.each([
    ['the same user', ['secret'], 'user', ['ann']],
    ['another user', ['secret'], 'other', []],
    ['a user whose rows cannot continue', [someRows], 'user', []],
  ])('has the current state, and the progress or not, for %s', (_, hidden, user, absent) => {
    const step = parked(hidden)
    expect(step.context.partial.copies.get(step.number)?.sync.replica.seen).not.toEqual(step.version().seen)
    step.join('bob', hidden)
    step.join('ann', hidden, user)
    expect([step.copy().number, `${step.value().notes}`, absentNames(step.copy().sync)]).toEqual([
      step.number,
      'later',
      absent,
    ])
  })

  test('is not used after the main machine has restarted', () => {
    const step = parked()
    const { context } = step
    context[of] = { ...context[of], sync: { ...context[of].sync, session: 99 } }
    step.join('ann', ['secret'])
    expect(step.copy().number).not.toBe(step.number)
  })

  test('ends once 16 more peers have joined it in waiting', () => {
    const step = parked()
    step.join('bob', ['rows'])
    const isKept = Array.from({ length: 16 }, (_, at) => {
      step.join('cy', [`field ${at}`])
      step.leave('cy', true)
      return step.context.partial.copies.has(step.number)
    })
    expect([isKept.indexOf(false), step.copy('bob').peers.size]).toEqual([15, 1])
  })
})
