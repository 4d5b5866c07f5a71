// The editing scenarios that every editor must pass.

import { expect } from 'vitest'
import { byDepth } from '../../../support/depth'
import { eventually, given, settled } from './checks'
import { compositionScenarios } from './composition-scenarios'
import { controlScenarios } from './control-scenarios'
import { seededDice } from './dice'
import type { Room } from './stage'
import type { User } from './user'

export type Scenario = (room: Room) => Promise<void>

const undo = 'ControlOrMeta+z'
const redo = 'ControlOrMeta+Shift+Z'

/** Replaces a word in one edit, so that it is one step however slow the machine is. */
const undoing =
  (run: (user: User, command: 'undo' | 'redo') => Promise<void>): Scenario =>
  async room => {
    const { alice, bob } = room
    await given(room, 'a cat')
    await alice.select(2, 5)
    await alice.commit('dog')
    await settled(room, 'a dog')
    await bob.select(5)
    await bob.type('!')
    await settled(room, 'a dog!')
    for (let i = 0; i < 2; i++) {
      await run(alice, 'undo')
      await settled(room, 'a cat!')
      // There is nothing more to undo, in any history.
      await run(alice, 'undo')
      await run(alice, 'redo')
      await settled(room, 'a dog!')
    }
  }

export const scenarios: Record<string, Scenario> = {
  ...controlScenarios,
  ...compositionScenarios,

  async 'both type many characters at once'(room) {
    const { alice, bob } = room
    const bursts = byDepth(6, 25, 25)
    const [letters, digits] = ['abcdefghij'.repeat(bursts), '0123456789'.repeat(bursts)]
    await given(room, '|')
    await Promise.all([alice.select(0), bob.select(1)])
    await Promise.all([alice.typeFast(letters), bob.typeFast(digits)])
    await settled(room, `${letters}|${digits}`)
  },

  async 'words typed at once into an empty editor stay whole'(room) {
    const { alice, bob } = room
    await Promise.all([alice.select(0), bob.select(0)])
    await Promise.all([alice.type('abcdef'), bob.type('123456')])
    await eventually(alice.text).toMatch(/^(abcdef\n?123456|123456\n?abcdef)\n?$/)
    await settled(room)
  },

  async 'a paste of 100 KB arrives, and is one undo step'(room) {
    const text = Array.from({ length: 200 }, (_, i) => `${'some words '.repeat(46)}${i}`).join('\n')
    await room.alice.select(0)
    await room.alice.paste(text)
    await settled(room, text)
    await room.alice.press(undo)
    await settled(room, '')
  },

  async 'pasted and typed line breaks are line feeds'(room) {
    await room.alice.select(0)
    await room.alice.paste('one\r\ntwo\r\nthree')
    await settled(room, 'one\ntwo\nthree')
    await room.bob.select(10)
    await room.bob.type('\nx')
    await settled(room, 'one\ntwo\nth\nxree')
  },

  async 'emoji, combining characters and right-to-left text'(room) {
    const { alice, bob } = room
    const rest = '👩‍👩‍👧e\u0301שלוםمرحبا'
    await alice.select(0)
    await alice.type(`😀${rest}`)
    await settled(room, `😀${rest}`)
    // These emoji share their first UTF-16 unit.
    await bob.select(0, 2)
    await bob.commit('😁')
    await bob.select(0)
    await bob.commit('😂')
    await settled(room, `😂😁${rest}`)
    await bob.press('Backspace')
    await alice.press('Backspace')
    await settled(room, `😁${rest.slice(0, -1)}`)
  },

  async 'a composition is sent, while typing at the same position waits'(room) {
    const { alice, bob } = room
    await given(room, 'ab')
    await Promise.all([alice.select(1), bob.select(1)])
    await alice.compose('に')
    await eventually(bob.text).toBe('aにb')
    await bob.type('12')
    await eventually(alice.stored).toBe('a12にb')
    expect(await alice.text()).toBe('aにb')
    await alice.compose('にほ')
    await eventually(bob.text).toBe('a12にほb')
    expect(await alice.text()).toBe('aにほb')
    await alice.commit('日本')
    await settled(room, 'a12日本b')
    await eventually(alice.selection).toEqual([5, 5])
    await alice.press(undo)
    await settled(room, 'a12b')
  },

  async 'a word is composed at the caret of another user'(room) {
    const { alice, bob } = room
    await given(room, 'ab')
    let text = 'ab'
    // The middle, start and end of the line, and the end of a selection.
    for (const [anchor, at] of [
      [1, 1],
      [0, 0],
      [6, 6],
      [2, 3],
    ] as const) {
      const showing = (word: string): string => text.slice(0, at) + word + text.slice(at)
      await bob.reload()
      await eventually(alice.carets).toEqual([])
      await settled(room, text)
      await Promise.all([alice.select(at), bob.select(anchor, at)])
      await eventually(alice.carets).toHaveLength(1)
      for (const word of ['に', 'にほ']) {
        await alice.compose(word)
        await eventually(bob.text).toBe(showing(word))
      }
      await alice.commit('日本')
      text = showing('日本')
      await settled(room, text)
    }
  },

  async 'a cancelled composition leaves nothing, and shows what waited'(room) {
    await given(room, 'ab')
    await room.alice.select(1)
    await room.alice.compose('に')
    await settled(room, 'aにb')
    room.write(0, '1')
    await eventually(room.alice.stored).toBe('1aにb')
    await room.alice.compose('')
    await settled(room, '1ab')
  },

  'undo and redo by keyboard': undoing((user, command) => user.press(command === 'undo' ? undo : redo)),

  'undo and redo by menu': undoing((user, command) => user.menu(command)),

  async 'a selection stays on its characters'(room) {
    await given(room, 'green tea')
    await room.alice.select(6, 9)
    await eventually(room.bob.carets).toEqual(['Alice'])
    room.write(9, 'pot')
    room.write(6, 'hot ')
    await settled(room, 'green hot teapot')
    await room.alice.type('s')
    await settled(room, 'green hot spot')
  },

  async 'offline, reload, reconnect, undo'(room) {
    const { alice, bob } = room
    await given(room, 'tea')
    await alice.setOnline(false)
    await Promise.all([alice.select(0), bob.select(3)])
    await Promise.all([alice.commit('green'), bob.type('pot')])
    await eventually(alice.stored).toBe('greentea')
    await eventually(alice.isSaved).toBe(true)
    await alice.reload()
    await eventually(alice.text).toBe('greentea')
    expect(await bob.text()).toBe('teapot')
    await alice.setOnline(true)
    await settled(room, 'greenteapot')
    await alice.select(0)
    await alice.press(undo)
    await settled(room, 'teapot')
  },

  async 'carets have names, and vanish with the tab'(room) {
    const { alice, bob } = room
    await given(room, 'green tea')
    await Promise.all([alice.select(2), bob.select(6, 9)])
    await eventually(bob.carets).toEqual(['Alice'])
    await eventually(alice.carets).toEqual(['<b>Bob</b>'])
    await settled(room, 'green tea')
    await bob.reload()
    await eventually(alice.carets).toEqual([])
  },

  async 'the editor is read-only while the server says so'(room) {
    const { alice, bob, server } = room
    const status = () => bob.page.evaluate(() => tab.store.status())
    const { replica } = await status()
    await bob.select(0)
    await bob.commit('tea')
    await settled(room, 'tea')
    await eventually(alice.carets).toHaveLength(1)
    server.permit(replica, { write: ['carets'] })
    await eventually(alice.carets).toEqual([])
    await bob.type('x')
    await bob.press(undo)
    await alice.select(3)
    await alice.type('m')
    await settled(room, 'team')
    await eventually(bob.carets).toEqual(['Alice'])
    server.permit(replica, true)
    await eventually(status).toMatchObject({ readOnly: [] })
    await bob.select(0)
    await bob.type('s')
    await settled(room, 'steam')
  },

  async 'destroy stops syncing, and a new binding has the undo history'(room) {
    const { alice, bob } = room
    await given(room, 'tea')
    await alice.select(3)
    await alice.type('m')
    await settled(room, 'team')
    await bob.select(0)
    for (const user of [alice, bob]) await eventually(user.carets).toHaveLength(1)
    const stays = await alice.page.evaluate(() => !!tab.editor.unbind)
    await alice.page.evaluate(() => (tab.editor.unbind ? tab.editor.unbind() : tab.unmount(tab.editor)))
    for (const user of [alice, bob]) await eventually(user.carets).toEqual([])
    await bob.type('s')
    await eventually(alice.stored).toBe('steam')
    if (stays) {
      await alice.select(4)
      await alice.type('x')
      await eventually(alice.text).toBe('teamx')
      await alice.page.evaluate(() => tab.unmount(tab.editor))
    }
    await alice.page.evaluate(() => {
      // As React does in strict mode.
      tab.unmount(tab.mount())
      tab.editor = tab.mount()
    })
    await settled(room, 'steam')
    await alice.select(0)
    await alice.press(undo)
    await settled(room, 'stea')
  },

  async 'two editors on one page share a field'(room) {
    await room.alice.page.evaluate(() => void tab.mount())
    await room.alice.select(0)
    await room.alice.type('tea')
    await settled(room, 'tea')
  },
}

/** For editors that bind a key to bold. */
export const keepsChosenFormat: Scenario = async room => {
  await given(room, 'tea')
  await room.alice.select(3)
  await room.alice.press('ControlOrMeta+b')
  room.write(0, 'my ')
  await settled(room, 'my tea')
  await room.alice.type('po')
  await eventually(() => room.server.page.value.spans).toContainEqual({ text: 'po', marks: { bold: true } })
}

/**
 * The seeds of the fuzz test, from MELDKIT_SEED on. Longer searches add sessions, since one long session makes huge
 * documents.
 */
export const seeds = Array.from({ length: byDepth(1, 2, 25) }, (_, i) => Number(process.env.MELDKIT_SEED ?? 1) + i)

/** The commands follow from the seed; when the changes of the other page arrive does not. */
export async function fuzz(room: Room, seed: number): Promise<void> {
  const { alice, bob, server, field } = room
  const dice = seededDice(seed)
  const users = [alice, bob]
  let changes = 0
  server[field].subscribe(() => changes++)
  for (let round = 1; round <= 12; round++) {
    for (const user of users) await user.setOnline(dice.below(3) > 0)
    await Promise.all(users.map(({ page }) => page.evaluate(seed => tab.fuzz(seed, 10), dice.below(2 ** 31))))
    if (round % 3 > 0) continue
    for (const user of users) await user.setOnline(true)
    await settled(room)
  }
  expect(changes).toBeGreaterThan(3)
  const { value } = server[field]
  await alice.page.evaluate(() => void tab.mount())
  await settled(room)
  expect(server[field].value, 'binding writes nothing').toEqual(value)
}
