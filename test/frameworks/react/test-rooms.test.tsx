// @vitest-environment dom
// A component on a client of `testRooms`.
// @module-tag slow

import { useField } from 'meldkit/react'
import { callsOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { act } from 'react'
import { createRoot } from 'react-dom/client'
import { expect, test } from 'vitest'
import { actions, fakeTimers, schema } from '../../rooms/testing/support'

Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true })

test.each(['real', 'fake'])('a component follows a room of testRooms with %s timers', async timers => {
  if (timers === 'fake') fakeTimers()
  await using app = await testRooms(schema, { actions })
  const [ann, bob] = [await app.client('jazz'), await app.client('jazz')]
  const Released = () => <p>{[...useField(bob.released).keys()].join()}</p>
  const element = document.createElement('div')
  const root = createRoot(element)
  await act(async () => root.render(<Released />))
  await callsOf<typeof actions>(ann).hold('A1')
  await act(() => app.advance('2m'))
  expect(element.textContent).toBe('A1')
  await act(async () => root.unmount())
})
