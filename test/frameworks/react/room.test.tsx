// @vitest-environment dom
// `useRoom` under StrictMode, a router, Suspense and an error boundary.

import { useField, useRoom, useStatus } from 'meldkit/react'
import type { RoomClientStatus } from 'meldkit/rooms/client'
import type { StoreStatus } from 'meldkit/store'
import { Component, type ReactNode, StrictMode, Suspense, startTransition, useState } from 'react'
import { afterEach, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { type AloneClient, aloneClient } from '../../rooms/client/alone'
import { slow } from '../../support/depth'
import { doing, html, show, shows } from './support'

// The hooks of `./support` run only in the first file of a process that imports it.
afterEach(() => void vi.restoreAllMocks())

async function mount(children: ReactNode) {
  const screen = await show(page(children))
  onTestFinished(screen.unmount)
  return screen
}

function Room({ client, name }: { client: AloneClient; name: string }) {
  const room = useRoom(client.events, name)
  const title = useField(room.title)
  return (
    <button type="button" onClick={() => room.title.change(title => title.set('changed'))}>
      {name}: {title}
    </button>
  )
}

class Boundary extends Component<{ children: ReactNode }, { error?: Error | undefined }> {
  override state: { error?: Error | undefined } = {}
  static getDerivedStateFromError = (error: Error) => ({ error })
  override render() {
    const { error } = this.state
    return error ? (
      <button type="button" onClick={() => this.setState({ error: undefined })}>
        {error.message.slice(0, 23)}
      </button>
    ) : (
      this.props.children
    )
  }
}

const page = (children: ReactNode) => (
  <StrictMode>
    <Boundary>
      <Suspense fallback="loading">{children}</Suspense>
    </Boundary>
  </StrictMode>
)

const click = ({ element }: { element: HTMLElement }) => doing(() => element.querySelector('button')?.click())

test('it suspends, opens each room once, and closes a room after the router has left it', slow, async () => {
  const { client, pass, started, connected, list } = aloneClient()
  let navigate: (name: string) => void = () => {}
  function Router() {
    const [name, setName] = useState('jazz')
    navigate = next => startTransition(() => setName(next))
    return <Room client={client} name={name} />
  }
  list.hold()
  const screen = await mount(<Router />)
  expect(screen.text()).toBe('loading')
  await doing(list.release)
  await shows(screen, 'jazz: empty')

  list.hold()
  await doing(() => navigate('rock'))
  expect(screen.text()).toBe('jazz: empty')
  await doing(list.release)
  await shows(screen, 'rock: empty')
  await click(screen)
  await doing(() => navigate('jazz'))
  expect(screen.text()).toBe('jazz: empty')
  await doing(() => navigate('rock'))
  expect([screen.text(), started]).toEqual(['rock: changed', ['jazz', 'rock']])
  pass(30_000)
  await expect.poll(connected).toEqual(['rock'])
})

test('a render that never commits leaves no open room', async () => {
  const { client, pass, connected, list } = aloneClient()
  list.hold()
  await (await mount(<Room client={client} name="jazz" />)).unmount()
  const state = client.events.watch('jazz').value
  list.release()
  await doing(() => state.kind === 'opening' && state.settled)
  expect(connected()).toEqual(['jazz'])
  pass(30_000)
  await expect.poll(connected).toEqual([])
})

test('an error reaches the boundary, and resetting it opens the room again', async () => {
  vi.spyOn(console, 'error').mockImplementation(() => {})
  const { client, pass, device } = aloneClient()
  device.isBroken = true
  const screen = await mount(<Room client={client} name="jazz" />)
  await shows(screen, 'The disk is broken')
  device.isBroken = false
  pass(1000)
  await click(screen)
  await shows(screen, 'jazz: empty')
  await doing(() => client.signOut())
  expect(screen.text()).toBe('The user has signed out')
})

test('the status shows unsent changes, and replaces the rooms at a sign-out without an error', async () => {
  const logged = vi.spyOn(console, 'error')
  const { client } = aloneClient()
  function App() {
    const status = useStatus(client)
    expectTypeOf(status).toEqualTypeOf<RoomClientStatus>()
    expectTypeOf<ReturnType<typeof useStatus>>().toEqualTypeOf<StoreStatus>()
    if (status.isSignedOut) return 'signed out'
    return [`${status.unsent.length} unsent, `, <Room key="room" client={client} name="jazz" />]
  }
  const screen = await mount(<App />)
  await shows(screen, '0 unsent, jazz: empty')
  await click(screen)
  await shows(screen, '1 unsent, jazz: changed')
  await doing(() => client.signOut({ discard: true }))
  expect([screen.text(), logged.mock.calls]).toEqual(['signed out', []])
})

test('a server renders the fallback, and a wrong path gets an error with advice', () => {
  const { client } = aloneClient()
  expect(html(page(<Room client={client} name="jazz" />))).toContain('loading')
  expect(() => html(<Room client={{} as never} name="jazz" />)).toThrow(/^useRoom: expected a path of a room client/)
})
