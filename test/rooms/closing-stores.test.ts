// A store of `server.open` waits for its own changes when it closes.

import { eventual, lwwMap } from 'meldkit'
import { expect, test, vi } from 'vitest'
import { inWorld } from '../support/world/world'

const schema = { notes: eventual(lwwMap<number>()) }

test('a store closes without an error once its changes are saved, although its room stays busy', () =>
  inWorld({}, async world => {
    const [disk, onError] = [world.disk(), vi.fn()]
    const onClosed = vi.fn(() => disk.copy())
    const server = await world.rooms(schema, { at: world.address(), disk, onError })
    const [first, other] = [await world.wait(server.open('doc')), await world.wait(server.open('doc'))]
    disk.delayMs = 600
    first.notes.change(notes => notes.set('first', 1))
    void first.close().then(onClosed)
    for (let count = 0; count < 100; count++) {
      other.notes.change(notes => notes.set('other', count))
      await world.pass(200)
    }
    expect(onError).not.toHaveBeenCalled()
    const copy = await world.rooms(schema, { at: world.address(), disk: onClosed.mock.results[0]!.value })
    expect((await world.wait(copy.open('doc'))).notes.value.get('first')).toBe(1)
  }))
