// @vitest-environment dom
// Rooms and the status of a client in Vue, Svelte and Solid.
// @module-tag slow

import type { RoomClientStatus, RoomState } from 'meldkit/rooms/client'
import { readableRoom, readableStatus } from 'meldkit/svelte'
import { useRoom, useStatus } from 'meldkit/vue'
import { describe, expect, test } from 'vitest'
import { createApp, defineComponent, effectScope, h, KeepAlive, nextTick, onActivated, ref } from 'vue'
import { type AloneClient, aloneClient } from '../rooms/client/alone'
import { bundle } from './support'

type State = ReturnType<AloneClient['events']['watch']>['value']

/** A component that starts in the room `jazz`. */
interface Mounted {
  readonly room: () => State
  readonly status: () => RoomClientStatus
  readonly navigate: (name: string) => void
  readonly unmount: () => void
}

function inVue(client: AloneClient): Mounted {
  const [scope, name] = [effectScope(), ref('jazz')]
  const [room, status] = scope.run(() => [useRoom(client.events, name), useStatus(client)] as const)!
  return {
    room: () => room.value,
    status: () => status.value,
    navigate: next => (name.value = next),
    unmount: () => scope.stop(),
  }
}

/** Subscribes as `$room` does for `$derived(readableRoom(client.events, name))`. */
function inSvelte(client: AloneClient): Mounted {
  let room: State
  let status: RoomClientStatus
  const follow = (name: string) => readableRoom(client.events, name).subscribe(state => (room = state))
  let leave = follow('jazz')
  const unsubscribe = readableStatus(client).subscribe(now => (status = now))
  return {
    room: () => room,
    status: () => status,
    navigate(name) {
      leave()
      leave = follow(name)
    },
    unmount() {
      leave()
      unsubscribe()
    },
  }
}

const inSolid = (version: string) => async (client: AloneClient) => {
  type Solid = typeof import('solid-js') & typeof import('meldkit/solid')
  const run = await bundle<Solid>(`export * from 'solid-js'; export * from 'meldkit/solid'`, 'browser', {
    'solid-js': version,
  })
  // Solid warns if it finds the mark of another copy.
  Reflect.deleteProperty(globalThis, 'Solid$$')
  const { createRoom, createRoot, createSignal, createStatus } = run()
  const [name, navigate] = createSignal('jazz')
  return createRoot(
    (unmount): Mounted => ({ room: createRoom(client.events, name), status: createStatus(client), navigate, unmount }),
  )
}

const eventually = <T>(read: () => T) => expect.poll(read, { interval: 2 })
const kindOf = ({ kind }: Pick<RoomState<unknown>, 'kind'>) => kind

describe.each([
  ['Vue', inVue],
  ['Svelte', inSvelte],
  ['Solid 2', inSolid('solid-js')],
  ['Solid 1', inSolid('solid-js-1')],
])('%s', (_, mount) => {
  test('a room fails, is retried, follows its name, and closes after unmounting', async () => {
    const { client, pass, connected, device } = aloneClient()
    device.isBroken = true
    const { room, status, navigate, unmount } = await mount(client)
    expect(kindOf(room())).toBe('opening')
    await eventually(() => kindOf(room())).toBe('failed')
    device.isBroken = false
    const failed = room()
    if (failed.kind === 'failed') failed.retry()
    await eventually(() => room().store?.title.value).toBe('empty')

    const jazz = room().store
    navigate('rock')
    await eventually(() => [kindOf(room()), room().store === jazz]).toEqual(['open', false])
    pass(30_000)
    await eventually(connected).toEqual(['rock'])
    unmount()
    pass(30_000)
    await eventually(connected).toEqual([])
    expect(status().unsent).toEqual([])
  })

  test('a component that returns after its room has closed gets an open store', async () => {
    const { client, pass, connected } = aloneClient()
    const { room, navigate, unmount } = await mount(client)
    await eventually(() => kindOf(room())).toBe('open')
    navigate('rock')
    await eventually(connected).toEqual(['jazz', 'rock'])
    pass(30_000)
    await eventually(connected).toEqual(['rock'])
    navigate('jazz')
    await eventually(() => [kindOf(room()), connected()]).toEqual(['open', ['rock', 'jazz']])
    room().store?.title.change(title => title.set('returned'))
    expect(client.events.watch('jazz').value.store?.title.value).toBe('returned')
    unmount()
  })

  test('the status shows unsent changes and the sign-out', async () => {
    const { client } = aloneClient()
    const { room, status, unmount } = await mount(client)
    await eventually(() => kindOf(room())).toBe('open')
    room().store?.title.change(title => title.set('changed'))
    await eventually(() => status().unsent).toEqual([{ path: 'events', room: 'jazz', count: 1 }])
    await client.signOut({ discard: true })
    await eventually(() => [status().isSignedOut, kindOf(room())]).toEqual([true, 'failed'])
    unmount()
  })
})

test("Vue's KeepAlive keeps the room of an inactive component open, until it drops that component", async () => {
  const { client, pass, connected } = aloneClient()
  const name = ref('jazz')
  const Page = defineComponent(
    (props: { name: string }) => {
      const room = useRoom(client.events, () => props.name)
      onActivated(() => room.value.store?.title.change(title => title.set('returned')))
      return () => room.value.store?.title.value
    },
    { props: ['name'] },
  )
  const app = createApp(() => h(KeepAlive, { max: 2 }, () => h(Page, { key: name.value, name: name.value })))
  app.mount(document.createElement('div'))
  async function visit(next: string) {
    name.value = next
    await nextTick()
    await eventually(() => kindOf(client.events.watch(next).value)).toBe('open')
    pass(60_000)
  }
  for (const next of ['jazz', 'rock', 'jazz']) await visit(next)
  expect(client.events.watch('jazz').value.store?.title.value).toBe('returned')
  await visit('folk')
  await eventually(connected).toEqual(['jazz', 'folk'])
  app.unmount()
})
