// The calls of onChange and onClose: their order, their retries, and the end of the server.

import { expect, test, vi } from 'vitest'
import { slow } from '../support/depth'
import { type Client, deadline, gate, hurried, type Options, pause, serve } from './support'

const retries = hurried(250, 500, 1000, 2000, 4000)
const add = (client: Client, item: string) => client.cart.change(cart => cart.add(item)).reached('accepted', deadline)

test('calls of onChange do not overlap, and the changes during one join the next', slow, async () => {
  const slow = gate()
  const onChange = vi.fn<NonNullable<Options['onChange']>>().mockReturnValueOnce(slow.opened)
  const { join, server } = await serve({ onChange })
  const [ann, bob] = [await join('a'), await join('b')]
  for (const item of ['milk', 'tea']) await add(ann, item)
  await ann.note.change(note => note.insert(0, 'x')).reached('accepted', deadline)
  await add(bob, 'jam')
  const calls = () => onChange.mock.calls.map(([{ room, fields }]) => `${room} ${fields}`)
  expect(calls()).toEqual(['a cart', 'b cart'])
  slow.open()
  await server.close()
  expect(calls()).toEqual(['a cart', 'b cart', 'a cart,note'])
})

test.each([
  [2, 3],
  [Infinity, 6],
])('onChange that fails %s times is called %s times', slow, async (failures, calls) => {
  let count = 0
  const onChange = () => (++count <= failures ? Promise.reject(new Error('index is down')) : undefined)
  const { join, server, errors } = await serve({ onChange, clock: retries })
  expect(await add(await join('a'), 'milk')).toMatchObject({ kind: 'ok' })
  await server.close()
  expect([count, errors.splice(0).length]).toEqual([calls, Math.min(failures, 6)])
})

test('close waits for all hooks, and they can still open rooms', slow, async () => {
  const done: string[] = []
  const [changed, closed] = [gate(), gate()]
  const { join, server } = await serve({
    async onChange({ room }) {
      await changed.opened
      const store = await server.open(room)
      done.push(`changed ${[...store.cart.value]}`)
      await store.close()
    },
    onClose: ({ room }) => closed.opened.then(() => done.push(`closed ${room}`)),
  })
  await add(await join('a'), 'milk')
  const closing = server.close().then(() => done.push('ended'))
  for (const { open } of [changed, closed]) await pause(20).then(open)
  await closing
  expect(done).toEqual(['changed milk', 'closed a', 'ended'])
})

test('a hook that never ends delays close only until the deadline', async () => {
  const save = vi.fn()
  const { join, server, errors } = await serve({
    onChange: () => gate().opened,
    closeDeadline: 50,
    load() {},
    save,
  } as Options)
  await add(await join('a'), 'milk')
  await server.close()
  expect([errors.splice(0).join(), save.mock.calls.length > 0]).toEqual([
    expect.stringContaining('closeDeadline'),
    true,
  ])
})

test('a sale succeeds although each save takes longer than a first attempt', { tags: ['slow'] }, async () => {
  const { join } = await serve({ load: () => undefined, save: () => pause(550) })
  expect(await (await join('a')).stock.update(left => left - 1, deadline)).toMatchObject({ kind: 'ok' })
})
