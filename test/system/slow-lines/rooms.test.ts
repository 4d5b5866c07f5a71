// Transfers between a client and a room server, as a page sees them. Each needs 50 s on its line.
// @module-tag slow
// @module-tag long

import { randomBytes } from 'node:crypto'
import { eventual, lwwMap } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, test } from 'vitest'
import { fakeTimers } from '../../rooms/testing/support'

const schema = { files: eventual(lwwMap<Uint8Array>()) }
const speed = 8000
const dataBytes = 50 * speed
const throttle = { up: speed, down: speed }
const readRule = { rules: rulesOf(schema, { files: { read: ({ key }) => key !== 'hidden' } }) }

/** Returns the receipt of the last change. */
function fill({ files }: Store<typeof schema>, rows: number) {
  const write = (row: number) =>
    files.change(edit => edit.set(`file ${row}`, new Uint8Array(randomBytes(dataBytes / rows))))
  return Array.from({ length: rows }, (_, row) => write(row)).at(-1)!
}

describe.each([
  ['upload', 1, 'no rules', {}],
  ['upload', 400, 'no rules', {}],
  ['download', 1, 'no rules', {}],
  ['download', 400, 'no rules', {}],
  ['download', 1, 'a read rule', readRule],
  ['download', 400, 'a read rule', readRule],
] as const)('the %s of %i rows with %s', (direction, rows, _, rules) => {
  async function begin(options = {}) {
    fakeTimers()
    const app = await testRooms(schema, { authorize: () => ({ user: 'ann', write: true }), ...rules, ...options })
    const ann = await app.client('jazz')
    await app.offline(ann)
    const author = direction === 'upload' ? ann : await app.client('jazz')
    let isAccepted = false
    void fill(author, rows)
      .reached('accepted', { deadline: '1h' })
      .then(({ kind }) => {
        isAccepted = kind === 'ok'
      })
    while (author !== ann && !isAccepted) await app.advance('1s')
    if (author !== ann) await author.close()
    await app.throttle(ann, throttle)
    await app.online(ann)
    return { app, ann, isDone: () => ann.files.value.size === rows && isAccepted }
  }

  test('shows its progress in the status', async () => {
    const { app, ann, isDone } = await begin()
    const done: number[] = []
    ann.subscribeStatus(() => done.push(ann.status()[direction]?.doneBytes ?? Infinity))
    await app.advance('25s')
    const { doneBytes, totalBytes } = ann.status()[direction]!
    expect(totalBytes / dataBytes).toBeCloseTo(1.03, 1)
    expect(doneBytes / totalBytes).toBeCloseTo(0.48, 1)
    await app.advance('30s')
    const bar = done.slice(done.findIndex(Number.isFinite))
    expect(bar).toEqual(bar.toSorted((a, b) => a - b))
    expect(new Set(bar).size).toBeGreaterThan(50)
    expect([isDone(), ann.status()[direction]]).toEqual([true, undefined])
    await app.close()
  })

  test('continues after breaks that are longer than the idle time of the room', async () => {
    const { app, ann, isDone } = await begin()
    for (let connection = 1; connection <= 3; connection++) {
      await app.advance('20s')
      await app.offline(ann)
      await app.advance('2m')
      expect(isDone()).toBe(connection === 3)
      await app.online(ann)
    }
    await app.close()
  })

  test('is not slowed by a limit of a few messages a second', async () => {
    const { app, isDone } = await begin({ rateLimits: { user: { messages: 5 } } })
    await app.advance('60s')
    expect(isDone()).toBe(true)
    await app.close()
  })
})

// Under a read rule, each part travels back as its confirmation. Only several parts use both directions at once.
// One direction after the other needs more than five connections. Jitter decides between four and five.
test.for([
  [1, 6],
  [400, 5],
] as const)('an upload of %i rows under a read rule ends within %i connections', async ([rows, connections]) => {
  fakeTimers()
  await using app = await testRooms(schema, { authorize: () => ({ user: 'ann', write: true }), ...readRule })
  const ann = await app.client('jazz', { throttle })
  fill(ann, rows)
  for (let connection = 1; connection <= connections; connection++) {
    await app.advance('20s')
    await app.offline(ann)
    await app.advance('2m')
    await app.online(ann)
  }
  expect([ann.status().server.pending, ann.files.value.size]).toEqual([0, rows])
})

test('a room closes when the time to continue an upload is over', async () => {
  fakeTimers()
  let closed = 0
  await using app = await testRooms(schema, { onClose: () => void closed++ })
  const ann = await app.client('jazz', { throttle })
  fill(ann, 1)
  await app.advance('20s')
  await app.offline(ann)
  await app.advance('9m')
  expect(closed).toBe(0)
  await app.advance('2m')
  expect(closed).toBe(1)
})
