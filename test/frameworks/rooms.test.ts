// @vitest-environment dom
// Rooms and the status of a client in Vue, Svelte and Solid.
// @module-tag slow

import type { RoomClientStatus, RoomState } from 'meldkit/rooms/client'
import { readableRoom, readableStatus } from 'meldkit/svelte'
import { useRoom, useStatus } from 'meldkit/vue'
import { describe, expect, test } from 'vitest'
import { effectScope, ref } from 'vue'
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
