// A snapshot that waits for a stalled disk.

import { lwwMap, struct } from 'meldkit'
import { expect, test } from 'vitest'
import { network } from '../support/pair'
import { bytesIn, deleting, filling } from './support/bloat'

const Page = struct({ rows: lwwMap<string>() })

test('it ends after a minute, and another begins once the disk answers', () => {
  const net = network({ eventual: Page, causal: struct({}), strong: [] })
  const edit = (recipe: ReturnType<typeof filling>, ms: number) => {
    const onPage = (page: { rows: never }) => recipe(page.rows)
    net.ask('ann', { kind: 'change', of: 'eventual', recipe: onPage as never, now: net.nowMs() })
    net.run(ms)
  }
  const disk = () => net.state('ann').eventual.disk
  net.start('ann', ['ann'])
  edit(filling(0, 10), 100)
  edit(deleting(1, 10), 100)
  net.writes.areDone = false
  for (let second = 0; second < 70; second++) {
    edit(filling(100 + second, 101 + second, 1), 1000)
    if (second === 50) expect(disk().snapshots.next?.since).toBeDefined()
  }
  expect(disk().snapshots.next).toBeUndefined()

  net.writes.areDone = true
  net.dispatch('ann', { kind: 'persisted', token: net.state('ann').token })
  net.run(2000)
  expect(bytesIn(net.disk('ann'))).toBeLessThan(15_000)
  net.stop('ann')
  net.start('ann', ['ann'])
  expect(Page.view(net.state('ann').eventual.sync.replica.state).rows.size).toBe(71)
})
