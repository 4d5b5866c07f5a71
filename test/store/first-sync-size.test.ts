// A first sync costs few bytes per past writer: each id travels once.
// @module-tag slow
// @module-tag long

import { eventual, pnCounter, text } from 'meldkit'
import { open, type Store } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { fragments } from '../../src/protocol/sync/fragments/fragments'
import { address } from '../protocol/schema-versions/servers'
import { withVersions } from '../protocol/schema-versions/support'

const schema = { visits: eventual(pnCounter()), notes: eventual(text()) }
type Page = Store<typeof schema>
const edits = {
  counter: (page: Page) => page.visits.change(visits => visits.increment()),
  text: (page: Page) => page.notes.change(notes => notes.insert(notes.length, 'x')),
}
/** Visitors in a group see each other's changes. */
const groupSize = 10

test.each([
  ['counter', 200, 'one message'],
  ['text', 200, 'one message'],
  ['counter', 2100, 'fragments'],
  ['text', 2100, 'fragments'],
] as const)(
  'a %s with %i past writers in %s takes at most 45 bytes for each',
  withVersions(async ({ start, pass, wait, clock }, field, writers, form) => {
    const net = address()
    const sync = form === 'fragments' ? { messageBytes: 65_536 } : {}
    const server = await start(schema, 'server', { members: ['server'], peers: [net.listen()], sync })
    // Stamps have their real length, and incarnations their longest.
    const wallMs = () => 1_800_000_000_000 + clock.monotonicMs()
    const late = { ...clock, wallMs, monotonicMs: () => clock.monotonicMs() + 500_000 }
    let seed = 7
    const random = () => (seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0)
    let last: Uint8Array | undefined
    for (let i = 1; i <= writers; i++) {
      const visitor = await open(schema, { clock: late, random })
      if (last !== undefined) visitor.import(last)
      edits[field](visitor)
      last = visitor.export()
      await wait(visitor.close())
      if (i % groupSize > 0) continue
      server.import(last)
      last = undefined
    }
    const begin = vi.spyOn(fragments, 'begin')
    const client = await start(schema, 'client', { peers: [net.dial('client')], clock: late })
    await pass(10_000)
    const transfers = begin.mock.calls.length
    begin.mockRestore()
    expect(transfers).toBe(form === 'fragments' ? 1 : 0)
    expect(field === 'text' ? client.notes.value.length : client.visits.value).toBe(writers)
    expect(client.export()).toEqual(server.export())
    const [down, up] = [net.received.client as string, net.received[''] as string]
    expect(down.length / writers).toBeLessThanOrEqual(45)
    expect(up.length / writers).toBeLessThanOrEqual(25)
  }),
)
