// Scenarios in which the page changes its own store while the keyboard composes a word, as Android's always does.
// Firefox drops WebDriver's keys after a page has ended a composition, so these use its own input code (`typeFast`).

import { expect } from 'vitest'
import { eventually, given, settled } from './checks'
import type { Scenario } from './scenarios'
import type { Room } from './stage'

/** Leaves Alice in the middle of the last word of "hello world". */
async function composing(room: Room): Promise<void> {
  await given(room, 'hello ')
  await room.alice.select(6)
  await room.alice.compose('wor')
  await room.alice.compose('world')
  await settled(room, 'hello world')
}

/** Replaces a range through Alice's store, as a button that keeps the focus in the editor does. */
const replace = ({ alice }: Room, from: number, to: number, text: string) =>
  alice.page.evaluate(
    ([from, to, text]) =>
      void (tab.handle as typeof tab.store.note).change(edit => {
        edit.delete(from, to - from)
        edit.insert(from, text)
      }),
    [from, to, text] as const,
  )

/** Delays the page's timers until `run` is over, so that the keyboard is faster than they are. */
async function beforeTimers({ alice }: Room, run: () => Promise<void>): Promise<void> {
  const resume = await alice.page.evaluateHandle(() => {
    const real = setTimeout
    const held: (() => void)[] = []
    let isHeld = true
    const { clearTimeout: clear } = globalThis
    const cleared = new Set<unknown>()
    Object.assign(globalThis, {
      setTimeout(task: () => void, ms: number) {
        const id: unknown = real(() => (isHeld ? held.push(() => cleared.has(id) || task()) : task()), ms)
        return id
      },
      clearTimeout: (id: number) => cleared.add(id) && clear(id),
    })
    return () => {
      isHeld = false
      for (const task of held) task()
      Object.assign(globalThis, { setTimeout: real, clearTimeout: clear })
    }
  })
  await run().finally(() => resume.evaluate(resume => resume()))
}

const interrupted: Record<string, Scenario> = {
  async 'Send clears the editor during a composition, and the next word starts empty'(room) {
    const { alice } = room
    await composing(room)
    const events = await alice.page.evaluateHandle(() => {
      const events: string[] = []
      for (const type of ['blur', 'focusout', 'change']) document.addEventListener(type, () => events.push(type), true)
      return events
    })
    await replace(room, 0, 11, '')
    await settled(room, '')
    expect(await events.jsonValue(), 'the page sees no loss of focus').toEqual([])
    await alice.compose('n')
    await alice.compose('ne')
    await settled(room, 'ne')
    room.write(0, '>')
    await eventually(alice.stored).toBe('>ne')
    expect(await alice.text(), 'a remote change still waits').toBe('ne')
    await alice.commit('next')
    await settled(room, '>next')
  },

  async 'an own change replaces the word in composition, and undo brings that back once'(room) {
    const { alice } = room
    await composing(room)
    // Changes within half a second are one undo step.
    await alice.page.waitForTimeout(600)
    await replace(room, 6, 11, 'there')
    await settled(room, 'hello there')
    await alice.menu('undo')
    await settled(room, 'hello world')
    await alice.menu('undo')
    await settled(room, 'hello ')
  },

  async 'an own change elsewhere keeps the word and the caret, and shows what waited'(room) {
    const { alice } = room
    await composing(room)
    room.write(5, ',')
    await eventually(alice.stored).toBe('hello, world')
    await replace(room, 0, 1, 'Oh, h')
    await settled(room, 'Oh, hello, world')
    await alice.typeFast('s')
    await settled(room, 'Oh, hello, worlds')
  },

  async 'a word that the keyboard commits right after Send does not return'(room) {
    await composing(room)
    await beforeTimers(room, async () => {
      await replace(room, 0, 11, '')
      await room.alice.commit('world')
    })
    await settled(room, '')
  },

  async 'of a word that the keyboard continues right after Send, only the new letter stays'(room) {
    await composing(room)
    await beforeTimers(room, async () => {
      await replace(room, 0, 11, '')
      await room.alice.compose('worlds')
    })
    await settled(room, 's')
    await room.alice.typeFast('o')
    await settled(room, 'so')
  },

  async 'a subscriber that corrects the word in composition is shown'(room) {
    const { alice } = room
    await given(room, 'a ')
    await alice.select(2)
    await alice.page.evaluate(() => {
      const note = tab.handle as typeof tab.store.note
      const correct = (): unknown =>
        JSON.stringify(note.value).includes('a teh') && note.change(edit => edit.delete(4, 1))
      note.subscribe(correct, { flush: 'sync' })
    })
    await alice.compose('te')
    await alice.compose('teh')
    await settled(room, 'a te')
    await alice.typeFast('a')
    await settled(room, 'a tea')
  },

  async 'an undo button removes the word in composition'(room) {
    const { alice } = room
    await composing(room)
    expect(await alice.page.evaluate(() => tab.editor.binding?.undo())).toBe(true)
    await settled(room, 'hello ')
    await alice.page.evaluate(() => tab.editor.binding?.redo())
    await settled(room, 'hello world')
  },
}

/** Firefox accepts WebDriver's keys again once the input method itself has ended a composition. */
const withCleanup =
  (run: Scenario): Scenario =>
  async room => {
    await run(room)
    await room.alice.compose('x')
    await room.alice.compose('')
  }

export const compositionScenarios: Record<string, Scenario> = Object.fromEntries(
  Object.entries(interrupted).map(([name, run]) => [name, withCleanup(run)]),
)
