// @vitest-environment dom
// A route that an Activity hides releases its room, and works again when React shows it without a render.
// @module-tag slow

import { EditorView } from '@codemirror/view'
import { causal, eventual, lwwMap, pnCounter, presence, register, strong, text, weak } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { codeMirror } from 'meldkit/editor/codemirror'
import { useField, useOutcome, useReadOnly, useRoom, useStatus, useTextarea, useUndo } from 'meldkit/react'
import { rooms } from 'meldkit/rooms'
import type { RoomPath } from 'meldkit/rooms/client'
import type { Store } from 'meldkit/store'
import * as react from 'react'
import { Fragment, type ReactNode, StrictMode, Suspense, useEffect, useLayoutEffect, useReducer, useRef } from 'react'
import { describe, expect, onTestFinished, test } from 'vitest'
import { newBrowser } from '../../rooms/client/browser'
import { doing, show, shows } from './support'

const schema = {
  note: causal(text()),
  visits: eventual(pnCounter()),
  tasks: eventual(lwwMap<{ done: boolean }>()),
  here: weak(presence<string>()),
  stock: strong(register(10)),
}
type Room = Store<typeof schema>

/** Polls inside `act`, since stores and sockets cause renders meanwhile. */
const until = (read: () => unknown, expected: unknown) =>
  shows({ text: () => JSON.stringify(read()) }, JSON.stringify(expected))

const layouts = {
  'Suspense inside': (route: ReactNode) => {
    const inner = <Suspense fallback="loading">{route}</Suspense>
    return (mode: 'hidden' | 'visible') => <react.Activity mode={mode}>{inner}</react.Activity>
  },
  'Suspense outside': (route: ReactNode) => (mode: 'hidden' | 'visible') => (
    <Suspense fallback="loading">
      <react.Activity mode={mode}>{route}</react.Activity>
    </Suspense>
  ),
}

describe.skipIf(!('Activity' in react)).each([
  ['Suspense inside', false],
  ['Suspense inside', true],
  ['Suspense outside', true],
] as const)('%s, StrictMode: %s', (layout, isStrict) => {
  async function start(Page: (props: { room: Room }) => ReactNode, first: 'hidden' | 'visible' = 'visible') {
    const server = await rooms(schema, { port: 0, host: '127.0.0.1', path: '/events' })
    onTestFinished(() => server.close())
    const onServer = await server.open('jazz')
    onServer.note.change(note => note.set('tea'))
    const browser = newBrowser(`ws://127.0.0.1:${server.address()?.port}`)
    const { client } = browser.tab({}, { schema, onDemand: ['tasks'] } as never)
    const stores = new Set<Room>()
    function Route() {
      const room = useRoom(client.events as unknown as RoomPath<typeof schema>, 'jazz')
      stores.add(room)
      return <Page room={room} />
    }
    const [Root, app] = [isStrict ? StrictMode : Fragment, layouts[layout](<Route />)]
    const screen = await show(<Root>{app(first)}</Root>)
    onTestFinished(screen.unmount)
    const set = (mode: 'hidden' | 'visible') => screen.render(<Root>{app(mode)}</Root>)
    const idle = (read: () => unknown, expected: unknown) =>
      until(() => {
        browser.pass(30_000)
        return read()
      }, expected)
    async function leave() {
      await set('hidden')
      await idle(() => browser.connections.size, 0)
    }
    const typed = () => screen.element.querySelector('textarea')?.value
    return { screen, client, browser, onServer, stores, set, idle, leave, typed }
  }

  const Note = ({ room }: { room: Room }) => <textarea ref={useTextarea(room.note)} />

  test('all hooks catch up with what happened meanwhile', async () => {
    function Page({ room }: { room: Room }) {
      const stock = useOutcome(options => room.stock.read(options), [room])
      const open = useField(room.tasks.rows({ where: { done: false } }))
      useEffect(() => {
        room.here.change(here => here.set('ann'))
      }, [room])
      const all = [useField(room.visits), open.value.size, stock.kind === 'ok' ? stock.value : stock.kind]
      return (
        <>
          {[...all, useUndo(undoOf(room, ['note'])).canUndo, useReadOnly(room, 'note')].join()}
          <Note room={room} />
        </>
      )
    }
    const { screen, onServer, set, leave, typed } = await start(Page)
    const present = () => [...onServer.here.value.values()]
    await until(() => [screen.text(), typed(), present()], ['0,0,10,false,false', 'tea', ['ann']])
    for (const round of [1, 2]) {
      await leave()
      await until(present, [])
      onServer.note.change(note => note.insert(0, '>'))
      onServer.visits.change(visits => visits.increment())
      onServer.tasks.change(tasks => tasks.set(`t${round}`, { done: false }))
      await onServer.stock.update(() => round)
      await set('visible')
      const shown = `${round},${round},${round},false,false`
      await until(() => [screen.text(), typed(), present()], [shown, `${'>'.repeat(round)}tea`, ['ann']])
    }
  })

  test("the application's effects bind an editor and make each change once", async () => {
    let view: EditorView | undefined
    let runs = 0
    function Page({ room }: { room: Room }) {
      const parent = useRef<HTMLDivElement>(null)
      const visit = () => {
        room.visits.change(visits => visits.increment())
        runs++
      }
      // biome-ignore lint/correctness/useExhaustiveDependencies: it would not run again for another store.
      useLayoutEffect(visit, [])
      useEffect(visit, [room])
      useEffect(() => {
        const own = new EditorView({ parent: parent.current!, extensions: codeMirror(room.note) })
        view = own
        return () => own.destroy()
      }, [room])
      return <div ref={parent} />
    }
    const { onServer, set, leave } = await start(Page)
    await until(() => view?.state.doc.toString(), 'tea')
    await leave()
    const before = runs
    await set('visible')
    await doing(() => view?.dispatch({ changes: { from: 3, insert: 's' } }))
    await until(() => [onServer.note.value, onServer.visits.value], ['teas', runs])
    expect(runs).toBeGreaterThan(before)
  })

  test('a status that changed while it was hidden is shown', async () => {
    const other = newBrowser('ws://127.0.0.1').tab().client
    let render = () => {}
    function Page() {
      render = useReducer((count: number) => count + 1, 0)[1]
      const { isReady, isSignedOut } = useStatus(other)
      return [isReady, isSignedOut].join()
    }
    const { screen, set } = await start(Page)
    await shows(screen, 'true,false')
    // React 19.2 forgets its check after a render in which the status is the same.
    await doing(render)
    await set('hidden')
    await other.signOut()
    await set('visible')
    expect(screen.text()).toBe('true,true')
  })

  test('a route that starts hidden sleeps too, and its store closes after it is removed', async () => {
    const { screen, browser, stores, set, idle, leave, typed } = await start(Note, 'hidden')
    await until(typed, '')
    await idle(() => browser.connections.size, 0)
    await set('visible')
    await until(typed, 'tea')
    await leave()
    await screen.unmount()
    browser.pass(30_000)
    const [room] = stores
    expect(() => room?.visits.change(visits => visits.increment())).toThrow('closed')
    expect(stores.size).toBe(1)
  })

  test('a room that is discarded meanwhile stays empty until the route returns', async () => {
    const { client, browser, stores, set, leave, typed } = await start(Note)
    await until(typed, 'tea')
    await leave()
    await doing(async () => expect(await client.events.discard('jazz')).toMatchObject({ kind: 'ok' }))
    await until(() => [stores.size, browser.connections.size], [2, 0])
    expect([...stores][1]?.note.value).toBe('')
    await set('visible')
    await until(() => [typed(), [...stores][1]?.note.value], ['tea', 'tea'])
  })
})
