// When a member compacts over weeks: while it runs, across restarts, and with wrong clocks or records.

import { type Edit, lwwMap, struct, text } from 'meldkit'
import { expect, test } from 'vitest'
import { bytesOf } from '../../../src/protocol/sync/core/item-size'
import { slow } from '../../support/depth'
import type { NodeOptions } from '../support/full-node'
import { network } from '../support/pair'

const Page = struct({ tasks: lwwMap<number>(), note: text() })
const dayMs = 86_400_000
const record = 'compacted/eventual'

function members(names = ['ann'], options: Partial<NodeOptions> = {}) {
  let wakes = 0
  const sync = { isReliable: true, heartbeatMs: 1000 * dayMs }
  const net = network({ eventual: Page, causal: struct({}), strong: [], compactDots: 50, sync, ...options }, node => ({
    ...node,
    step(state, event) {
      if (event.kind === 'timer' && event.timer === 'replicated compact') wakes++
      return node.step(state, event)
    },
  }))
  net.run(1000 * dayMs)
  for (const name of names) net.start(name, names)
  const edit = (recipe: (page: Edit<typeof Page>) => unknown, name = 'ann') => {
    net.ask(name, { kind: 'change', of: 'eventual', recipe: recipe as never, now: net.nowMs() })
    net.run(100)
  }
  /** Sets and deletes keys of 20 letters. */
  const churn = (count: number, prefix = '') => {
    const keys = Array.from({ length: count }, (_, i) => `${prefix}${i}`.padEnd(20, '-'))
    edit(page => keys.map(key => page.tasks.set(key, 1)))
    edit(page => keys.map(key => page.tasks.delete(key)))
  }
  const close = (name = 'ann') => {
    net.ask(name, { kind: 'compact' })
    net.run(100)
    net.stop(name)
  }
  return {
    net,
    edit,
    churn,
    close,
    /** Starts a stopped member after some days, for a second. */
    visit(days: number, work = () => {}) {
      net.run(days * dayMs)
      net.start('ann', names)
      work()
      net.run(1000)
      close()
    },
    /** Leaves deleted text, which a compaction drops at any age. */
    retype(letters: number) {
      edit(page => page.note.insert(0, 'x'.repeat(letters)))
      edit(page => page.note.delete(0, letters))
    },
    bytes: (name = 'ann') => bytesOf(Page, net.state(name).eventual.sync.replica.state),
    compactions: () => net.notes.filter(note => note === 'compacted').length,
    wakes: () => wakes,
  }
}

test('a running member drops deletions after 30 days without a further change, and then never wakes', () => {
  const { net, churn, bytes, wakes } = members()
  churn(60)
  net.run(30 * dayMs - 1000)
  expect(bytes()).toBeGreaterThan(1200)
  net.run(2000)
  expect(bytes()).toBeLessThan(50)
  net.run(120_000)
  const before = wakes()
  net.run(365 * dayMs)
  expect(wakes()).toBe(before)
  expect(before).toBeLessThan(10)
})

test('a member with nothing to drop does not wake, and saves no compaction', () => {
  const { net, edit, wakes } = members()
  edit(page => page.note.insert(0, 'x'.repeat(100)))
  net.run(365 * dayMs)
  expect([wakes(), net.disk('ann').has(record)]).toEqual([1, false])
})

test('a deletion is dropped within 37 days while a few other changes go on', () => {
  const { net, edit, churn, bytes } = members()
  churn(60)
  for (let day = 0; day < 37; day++) {
    edit(page => page.tasks.set('day', day))
    net.run(dayMs)
  }
  expect(bytes()).toBeLessThan(100)
})

test('daily visits compact once a week, and at once after many changes', slow, () => {
  const { retype, close, visit, compactions } = members()
  retype(100)
  close()
  for (let day = 1; day <= 15; day++) visit(1, () => retype(1))
  expect(compactions()).toBe(3)
  visit(0, () => retype(100))
  expect(compactions()).toBe(4)
})

test('data of few changes is compacted only if that frees a kilobyte', () => {
  const { net, churn, compactions, bytes } = members(['ann'], { compactDots: 1000 })
  churn(5)
  net.run(60 * dayMs)
  expect(compactions()).toBe(0)
  churn(60)
  net.run(37 * dayMs)
  expect(bytes()).toBeLessThan(50)
})

test('a member without a disk does not compact a few bytes at each start', () => {
  const { edit, retype, close, compactions } = members(['ann'], { isVolatile: true })
  edit(page => page.note.insert(0, 'x'.repeat(100)))
  retype(10)
  close()
  expect(compactions()).toBe(0)
})

test('a compaction by a clock that was a year ahead does not delay the next one', () => {
  const { net, retype, close, visit, compactions } = members()
  close()
  visit(0, () => retype(40))
  net.skewMs.set('ann', 365 * dayMs)
  visit(0, () => retype(40))
  net.skewMs.clear()
  visit(1, () => retype(1))
  visit(1, () => retype(1))
  expect(compactions()).toBe(2)
})

test('a clock that has just jumped ahead drops no recent deletions', () => {
  const { net, churn, close, bytes } = members()
  churn(60)
  net.skewMs.set('ann', 365 * dayMs)
  close()
  expect(bytes()).toBeGreaterThan(1200)
})

test('a damaged record brings one compaction forward, and is replaced', slow, () => {
  const { net, retype, close, visit, compactions } = members()
  retype(100)
  close()
  const intact = net.disk('ann').get(record) as Uint8Array
  const damaged = [...intact.keys()].flatMap(at => [intact.slice(0, at), intact.map((x, i) => x ^ Number(i === at))])
  for (const bytes of damaged) {
    net.disk('ann').set(record, bytes)
    visit(0, () => retype(1))
  }
  visit(0, () => retype(1))
  expect([compactions(), net.state('ann').damaged]).toEqual([1 + damaged.length, []])
})

test('deletions wait for a member that is away, and go once it has saved them', () => {
  const { net, churn, bytes, compactions } = members(['ann', 'bob'])
  churn(60)
  net.run(40 * dayMs)
  expect(compactions()).toBe(0)
  net.meet('ann', 'bob')
  net.run(120_000)
  expect([compactions(), bytes('ann') < 50, bytes('bob') < 50]).toEqual([1, true, true])
})

test('the next member drops old deletions if the first has left', () => {
  const { net, churn, bytes } = members(['ann', 'bob'])
  net.meet('ann', 'bob')
  churn(60)
  net.run(dayMs)
  net.stop('ann')
  net.dispatch('bob', { kind: 'disconnected', peer: 'ann' })
  net.run(30 * dayMs)
  expect(bytes('bob')).toBeLessThan(50)
})
