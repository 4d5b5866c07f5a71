// The changes after a rejected one wait until the server has saved the rejection. Other clients continue meanwhile.
// @module-tag slow

import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { story, variants } from '../stories'

describe.each(variants)('%s', (_, of, schema, hasRoles) => {
  const tags = ({ after }: { after: ReadonlySet<string> }) => !after.has('bad') || 'No bad tags'

  test.each([
    [1, 0],
    [12, 2],
  ])(
    'after another client has counted %i, the limit rejects %i waiting counts',
    story(hasRoles, async (w, amount: number, rejected: number) => {
      const disk = w.disk()
      const rules = rulesOf(schema, { tags, total: ({ after }) => after <= 20 || 'Too much' })
      const server = await w.serve(schema, { rules, disk })
      const line = w.at.line()
      const client = await w.open(schema, { peers: [line] })
      const other = await w.open(schema, { name: 'other', peers: [w.at.line()] })
      await w.pass(500)
      line.cut()
      client.tags.change(edit => edit.add('bad'))
      const receipts = Array.from({ length: 10 }, () => client.total.change(total => total.increment()))
      disk.delayMs = 3000
      line.heal()
      await w.pass(2000)
      expect(server.total.value).toBe(0)
      other.total.change(total => total.increment(amount))
      await w.pass(20_000)
      const outcomes: string[] = []
      for (const receipt of receipts) outcomes.push(await w.reached(receipt))
      expect(outcomes).toEqual(receipts.map((_, at) => (at < 10 - rejected ? 'ok' : 'failed')))
      expect([server, client, other].map(({ total }) => total.value)).toEqual(Array(3).fill(amount + 10 - rejected))
      expect(w.rejections).toHaveLength(1 + rejected)
    }),
  )

  test.each(['note', 'steps'] as const)(
    'an insertion into %s next to a rejected one counts after a crash, if a client without that field returns first',
    story(hasRoles, async (w, field: 'note' | 'steps') => {
      const disk = w.disk()
      const rules = rulesOf(schema, { tags })
      const authorize = (_: unknown, { credentials }: { credentials?: unknown }) =>
        credentials ? { read: ['tags'], write: ['tags'] } : { write: true }
      const crashing = await w.serve(schema, { rules, disk, authorize })
      const line = w.at.line()
      const client = await w.open(schema, { peers: [line] })
      await w.open(schema, { name: 'guest', credentials: 'guest', peers: [w.at.line()] })
      await w.pass(500)
      disk.delayMs = 3000
      client.transaction(of, edit => {
        edit.tags.add('bad')
        edit[field].insert(0, '#')
      })
      const receipt = client[field].change(edit => void edit.insert(1, 'a'))
      await w.pass(1000)
      line.latencyMs = 4000
      // The rejection is saved, but not the change that had waited for it.
      expect(await w.until(() => crashing[field].value.length === 1)).toBe(true)
      await w.pass(500)
      line.cut()
      line.latencyMs = 5
      w.crash(crashing)
      disk.delayMs = 2
      const server = await w.serve(schema, { rules, disk, authorize })
      expect(await w.until(() => w.warnings.length > 0)).toBe(true)
      line.heal()
      await w.pass(30_000)
      expect([server, client].map(store => [...store[field].value].join(''))).toEqual(['a', 'a'])
      expect(await w.reached(receipt)).toBe('ok')
      expect(client.status().server.pending).toBe(0)
    }),
  )

  test(
    'a waiting change has no effect if the server rejects it when another tab sends it',
    story(hasRoles, async w => {
      const disk = w.disk()
      let isClosed = false
      const rules = rulesOf(schema, { tags, total: () => !isClosed || 'Closed' })
      const server = await w.serve(schema, { rules, disk })
      const [first, second, tabs] = [w.at.line(), w.at.line(), w.channel()]
      const one = await w.open(schema, { name: 'one', peers: [tabs, first] })
      const two = await w.open(schema, { name: 'two', peers: [tabs, second] })
      await w.pass(500)
      first.cut()
      second.cut()
      await w.pass(500)
      one.tags.change(edit => edit.add('bad'))
      const receipt = two.total.change(total => total.increment())
      await w.pass(500)
      // Both rejections wait for the same write.
      disk.delayMs = 2500
      server.title.change(title => title.set('busy'))
      first.heal()
      await w.pass(1000)
      isClosed = true
      second.heal()
      await w.pass(60_000)
      expect(await w.reached(receipt)).toBe('failed')
      expect([server, one, two].map(({ total }) => total.value)).toEqual([0, 0, 0])
    }),
  )
})
