// Scenarios for the controls of every editor: the scope of undo, changing options, carets and anchors.

import type { BindingControls, EditorOptions, LiveOptions } from 'meldkit/edit'
import { expect } from 'vitest'
import { eventually, given, settled } from './checks'
import type { Scenario } from './scenarios'
import type { Room } from './stage'
import type { User } from './user'

type Direction = 'undo' | 'redo'

const keys = { undo: 'ControlOrMeta+z', redo: 'ControlOrMeta+Shift+Z' }

/** Adds an element to the page until the test is over, and focuses it. */
async function withFocused(user: User, tag: string, run: () => Promise<void>): Promise<void> {
  await user.page.evaluate(tag => {
    document.body.appendChild(Object.assign(document.createElement(tag), { id: 'outside' })).focus()
  }, tag)
  await run().finally(() => user.page.evaluate(() => document.querySelector('#outside')?.remove()))
}

const frames = ({ page }: User) =>
  page.evaluate(() => new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve))))

/** The user moves the caret away before each command, and a peer shifts the text. */
const restoring =
  (run: (room: Room, direction: Direction) => Promise<unknown>): Scenario =>
  async room => {
    const { alice } = room
    let start = 'one\n'
    await given(room, `${start}a cat sat`)
    for (const range of [
      [2, 5],
      [5, 2],
      [5, 5],
      [0, 9],
    ] as const) {
      const [from, to] = [Math.min(...range), Math.max(...range)]
      const edited = `${'a cat sat'.slice(0, from)}fish${'a cat sat'.slice(to)}`
      const shifted = (ends: readonly number[]) => ends.map(at => at + start.length)
      await alice.select(start.length + range[0], start.length + range[1])
      await frames(alice)
      await alice.commit('fish')
      await settled(room, start + edited)
      for (const direction of ['undo', 'redo', 'undo'] as const) {
        await alice.select(1)
        room.write(0, 'o')
        start = `o${start}`
        await settled(room, start + (direction === 'undo' ? edited : 'a cat sat'))
        await run(room, direction)
        await settled(room, start + (direction === 'undo' ? 'a cat sat' : edited))
        const expected = shifted(direction === 'undo' ? range : [from + 4, from + 4])
        await eventually(async () => [direction, await alice.selection()]).toEqual([direction, expected])
      }
    }
  }

const fromBinding = ({ alice }: Room, direction: Direction) =>
  alice.page.evaluate(direction => tab.editor.binding?.[direction](), direction)

const setOptions = (user: User, options: LiveOptions) =>
  user.page.evaluate(options => tab.editor.binding?.setOptions(options), options)

/** Returns the screen position of each character. */
const layout = ({ page }: User) =>
  page.evaluate(() => {
    const walker = document.createTreeWalker(document.querySelector('section') as Node, NodeFilter.SHOW_TEXT)
    const range = document.createRange()
    const boxes: number[][] = []
    while (walker.nextNode()) {
      const node = walker.currentNode as Text
      if (node.parentElement?.closest('[aria-hidden]:not(.view-lines),style')) continue
      for (const { index } of node.data.matchAll(/\w/g)) {
        range.setStart(node, index)
        range.setEnd(node, index + 1)
        const { x, y } = range.getBoundingClientRect()
        boxes.push([x, y])
      }
    }
    return boxes
  })

/** Checks that no character moves by a pixel or more for any selection of the other user. */
export async function keepsLayout(viewer: User, selections: readonly (() => Promise<unknown>)[]): Promise<void> {
  await frames(viewer)
  const before = await layout(viewer)
  const published = () => viewer.page.evaluate(() => JSON.stringify([...tab.store.carets.value.values()]))
  for (const [step, select] of selections.entries()) {
    const last = await published()
    await select()
    await eventually(published).not.toBe(last)
    await eventually(viewer.carets).toHaveLength(1)
    await frames(viewer)
    const after = await layout(viewer)
    const moved = after.filter((box, i) => box.some((at, axis) => Math.abs(at - (before[i]?.[axis] ?? -1)) >= 1))
    expect([after.length, moved], `selection ${step}`).toEqual([before.length, []])
  }
}

export const controlScenarios: Record<string, Scenario> = {
  'undo and redo by keyboard restore the selection': restoring(({ alice }, direction) => alice.press(keys[direction])),

  'undo and redo of the binding restore the selection': restoring(fromBinding),

  'undo and redo of undoOf restore the selection': restoring(({ alice, field }, direction) =>
    alice.page.evaluate(([field, direction]) => void meldkitEdit.undoOf(tab.store, [field])[direction](), [
      field,
      direction,
    ] as const),
  ),

  async 'undo by keyboard changes only the row of the editor, unless it has an undoHistory'({ alice, field }) {
    const show = (row: string, isWide = false) =>
      alice.page.evaluate(
        ([path, isWide]) => {
          const undoHistory = meldkitEdit.undoOf(tab.store, ['rows'])
          tab.unmount(tab.editor)
          tab.editor = tab.mount({ path, ...(isWide && { undoHistory }) })
        },
        [[row, field], isWide] as const,
      )
    const rows = () =>
      alice.page.evaluate(
        field =>
          [...tab.store.rows.value]
            .map(([key, row]) => `${key}:${Object(row[field]).text ?? row[field]}`.trim())
            .sort(),
        field,
      )
    const pressOften = async (key: string) => {
      await alice.select(0)
      for (let i = 0; i < 4; i++) await alice.press(key)
    }
    for (const row of ['a', 'b']) {
      await show(row)
      await alice.select(0)
      await alice.commit('tea')
      await eventually(rows).toContain(`${row}:tea`)
    }
    await pressOften(keys.undo)
    await eventually(rows).toEqual(['a:tea', 'b:'])
    await pressOften(keys.redo)
    await eventually(rows).toEqual(['a:tea', 'b:tea'])
    await show('b', true)
    await pressOften(keys.undo)
    await eventually(rows).toEqual([])
  },

  async 'undo from a button that has the focus restores the selection'(room) {
    const { alice } = room
    await given(room, 'a cat')
    await alice.select(2, 5)
    await alice.commit('dog')
    await settled(room, 'a dog')
    await alice.select(0)
    await withFocused(alice, 'button', async () => {
      await frames(alice)
      await fromBinding(room, 'undo')
      await settled(room, 'a cat')
      await eventually(alice.selection).toEqual([2, 5])
    })
  },

  async 'undo in another text field of the page leaves the document alone'(room) {
    const { alice } = room
    await given(room, 'tea')
    await alice.select(3)
    await alice.type('m')
    await settled(room, 'team')
    await withFocused(alice, 'input', async () => {
      await alice.type('x')
      for (let i = 0; i < 4; i++) await alice.press(keys.undo)
      expect(await alice.page.evaluate(() => document.querySelector<HTMLInputElement>('#outside')?.value)).toBe('')
      expect(await alice.stored()).toBe('team')
    })
    await settled(room, 'team')
  },

  async 'undo does nothing while the application has made the editor read-only'(room) {
    const { alice } = room
    await given(room, 'tea')
    await alice.select(3)
    await alice.type('m')
    await settled(room, 'team')
    await alice.page.evaluate(() => tab.editor.setEditable(false))
    await alice.press(keys.undo)
    await alice.menu('undo')
    expect([await fromBinding(room, 'undo'), await alice.stored()]).toEqual([false, 'team'])
    await alice.page.evaluate(() => tab.editor.setEditable(true))
    await alice.select(0)
    await alice.press(keys.undo)
    await settled(room, 'tea')
  },

  async 'user and readOnly change after binding'(room) {
    const { alice, bob } = room
    await given(room, 'tea')
    await alice.select(3)
    await eventually(bob.carets).toEqual(['Alice'])
    await setOptions(alice, { user: { name: 'Alicia', color: undefined } })
    await eventually(bob.carets).toEqual(['Alicia'])
    await setOptions(alice, { readOnly: true })
    await eventually(bob.carets).toEqual([])
    await alice.type('x')
    await settled(room, 'tea')
    await setOptions(alice, { readOnly: false })
    await alice.select(3)
    await alice.type('m')
    await settled(room, 'team')
    await eventually(bob.carets).toEqual(['Alicia'])
  },

  async 'the application renders carets, which take no room'(room) {
    const { alice, bob } = room
    await bob.page.evaluate(() => {
      const options: EditorOptions = {
        renderCaret: ({ name }) => Object.assign(document.createElement('h1'), { textContent: `${name} is here` }),
      }
      tab.unmount(tab.editor)
      tab.editor = tab.mount(options as object)
    })
    await given(room, 'green\ntea')
    await keepsLayout(bob, [() => alice.select(2)])
    expect(await bob.carets()).toEqual(['Alice is here'])
  },

  async 'a caret moves no character, also in a word at the end of a row'(room) {
    const { alice, bob } = room
    const word = 'w'.repeat(50)
    await given(room, `${word} ${word} ${word}\n\nend`)
    const ranges = [[0], [55], [106], [50], [51], [152], [153], [157], [53, 155]] as const
    await keepsLayout(
      bob,
      ranges.map(
        ([anchor, head]) =>
          () =>
            alice.select(anchor, head),
      ),
    )
  },

  async 'an anchor follows its text in the positions of each editor'(room) {
    const { alice, bob } = room
    await given(room, 'one\ngreen tea')
    const anchor = await alice.page.evaluate(() => {
      const { binding, position = (at: number) => at } = tab.editor
      return JSON.stringify(meldkitEdit.anchorAt(binding as BindingControls<unknown>, position(13), position(10)))
    })
    room.write(13, 'pot')
    room.write(11, '-')
    room.write(10, 'hot ')
    room.write(0, 'zero\n')
    await settled(room, 'zero\none\ngreen hot t-eapot')
    const [found, expected] = await bob.page.evaluate(anchor => {
      const { binding, position = (at: number) => at } = tab.editor
      const range = meldkitEdit.rangeOfAnchor(binding as BindingControls<unknown>, JSON.parse(anchor))
      return [range, { from: position(19), to: position(23) }]
    }, anchor)
    expect(found).toEqual(expected)
  },
}
