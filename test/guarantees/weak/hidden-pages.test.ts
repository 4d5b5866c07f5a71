// A hidden page receives its messages at once, but its timers run only once a minute.

import { lwwRegister, presence, weak } from 'meldkit'
import { type Clock, open, type Transport } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, onTestFinished, test } from 'vitest'
import { ownTime } from '../../store/support'
import { slow } from '../../support/depth'

const schemaOf = (expire: number) => ({
  online: weak(presence<string>(), { expire }),
  slide: weak(lwwRegister(0), { expire }),
  typing: weak(presence<boolean>(), { expire, repeat: false }),
})

const asPort = (inner: Transport): Transport => ({
  ...inner,
  start: host => inner.start({ ...host, connected: connection => host.connected({ ...connection, isPort: true }) }),
})

/** For each store, the one that it connects to. Without a server, all are connected as equals. */
type Layout = Readonly<Record<string, string | undefined>>

/** Opens the stores, of which `ann` sets all fields. Those in `hidden` then get late timers, however short. */
async function world(layout: Layout, hidden: readonly string[], expire = 30_000) {
  const { clock, pass } = ownTime()
  const hub = inProcessHub()
  const servers = Object.values(layout)
  let [isHiding, messages] = [false, 0]
  async function enter(name: string) {
    const after: Clock['after'] = (ms, run, holds) => {
      const nowMs = clock.monotonicMs()
      const isLate = isHiding && hidden.includes(name)
      return clock.after(isLate ? Math.ceil((nowMs + ms) / 60_000) * 60_000 - nowMs : ms, run, holds)
    }
    const server = layout[name]
    const peers: Transport[] = servers.some(Boolean) ? [] : [asPort(hub.transport(name))]
    if (server) peers.push(hub.client(name, server))
    if (servers.includes(name)) peers.push(hub.server(name))
    const observer = { transferred: (way: string) => void (name === 'ann' && way === 'received' && messages++) }
    const store = await open(schemaOf(expire), { replica: name, clock: { ...clock, after }, peers, observer })
    onTestFinished(async () => {
      isHiding = false
      await Promise.all([store.close(), pass(5000)])
    })
    return [name, store] as const
  }
  const stores = Object.fromEntries(await Promise.all(Object.keys(layout).map(enter)))
  const [ann, bob] = [stores.ann!, stores.bob!]
  await pass(1000)
  ann.online.change(me => me.set('here'))
  ann.slide.change(slide => slide.set(7))
  ann.typing.change(me => me.set(true))
  await pass(expire / 10)
  isHiding = true
  const shown = () => `${bob.online.value.get('ann')} ${bob.slide.value} ${bob.typing.value.get('ann')}`
  /** Returns all that `bob` shows in turn. */
  async function watch(ms: number): Promise<string[]> {
    const seen = [shown()]
    for (let left = ms; left > 0; left -= expire / 8) {
      await pass(expire / 8)
      if (shown() !== seen.at(-1)) seen.push(shown())
    }
    return seen
  }
  return { ann, hub, pass, shown, watch, received: () => messages }
}

const throughServer = { ann: 'server', bob: 'server', server: undefined }
const tabs = { ann: undefined, bob: undefined }

test.each<[string, Layout, string[], number?]>([
  ['through a server', throughServer, ['ann']],
  ['through a server, for a hidden reader', throughServer, ['ann', 'bob']],
  ['with a short expiry', throughServer, ['ann'], 2000],
  ['between tabs', tabs, ['ann']],
  ['between hidden tabs', tabs, ['ann', 'bob']],
  ['between hidden tabs, with a short expiry', tabs, ['ann', 'bob'], 2000],
  ['through a hidden tab', { ann: 'tab', tab: 'server', bob: 'server', server: undefined }, ['ann', 'tab']],
])(
  'the values of a hidden page stay %s, except those that are not repeated',
  slow,
  async (_, layout, hidden, expire) => {
    const { watch } = await world(layout, hidden, expire)
    expect(await watch(130_000)).toEqual(['here 7 true', 'here 7 undefined'])
  },
)

test.each([
  ['a server', throughServer, ['ann', 'bob'], 30_000],
  ['a tab', tabs, ['ann'], 30_000],
  ['a hidden tab', tabs, ['ann', 'bob'], 61_000],
])('the values of a page that stops answering %s expire', async (_, layout, hidden, ms) => {
  const { hub, pass, shown } = await world(layout, hidden)
  await pass(70_000)
  hub.stall('ann', layout.ann ?? 'bob')
  await pass(ms)
  expect(shown()).toBe('undefined 0 undefined')
})

test('a change of a hidden page does not wait for its timer', async () => {
  const { ann, pass, shown } = await world(throughServer, ['ann'])
  await pass(40_000)
  ann.online.change(me => me.set('away'))
  await pass(17_500)
  expect(shown()).toBe('away 7 undefined')
})

test('a page whose timers are on time gets no reminder', async () => {
  const { pass, received } = await world(throughServer, [])
  await pass(5000)
  const before = received()
  await pass(120_000)
  expect(received()).toBe(before)
})
