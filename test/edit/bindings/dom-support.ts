// Helpers for the tests of editor bindings in a DOM without layout.

import { type Caret, editing } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { onTestFinished, vi } from 'vitest'
import type { Values } from '../../../src/edit/blocks'
import { holding, type Spans } from '../../system/editors/support/documents'
import { schema } from '../../system/editors/support/schema'

export const tick = () => new Promise(setImmediate)

/** Adds an element to the page, inside a parent that is removed after the test. */
export function mounted<Tag extends keyof HTMLElementTagNameMap>(tag: Tag) {
  const parent = document.body.appendChild(document.createElement('div'))
  onTestFinished(() => parent.remove())
  return parent.appendChild(document.createElement(tag))
}

/** Holds back animation frames. Returns a function that runs the pending ones and counts them. */
export function manualFrames(): () => number {
  const frames = new Map<number, () => void>()
  let last = 0
  vi.stubGlobal('requestAnimationFrame', (run: () => void) => {
    frames.set(++last, run)
    return last
  })
  vi.stubGlobal('cancelAnimationFrame', (id: number) => frames.delete(id))
  onTestFinished(() => void vi.unstubAllGlobals())
  return () => {
    const due = [...frames.values()]
    frames.clear()
    for (const run of due) run()
    return due.length
  }
}

/** Opens a store whose field `page` has this content. */
export async function storeWith(content: Spans = []) {
  const store = await open(schema)
  onTestFinished(() => store.close())
  store.page.change(holding(content))
  const spans = () =>
    store.page.value.spans.map(({ text, marks }) => (Object.keys(marks).length ? [text, marks] : [text]))
  return { store, spans }
}

/** Opens a store with a text in `note`. `options` has a stand-in for the carets field, so no transport is needed. */
export async function sharedNote(text: string) {
  const [{ store }, { store: other }] = [await storeWith(), await storeWith()]
  const note = editing(store.note)
  const [value, listeners] = [new Map<string, Caret>(), new Set<() => void>()]
  const own = () => [...store.carets.value.values()]
  function subscribe(listener: () => void) {
    listeners.add(listener)
    return () => listeners.delete(listener)
  }
  function receive(at: number, insert: string) {
    other.import(store.export())
    other.note.change(edit => edit.insert(at, insert))
    store.import(other.export())
    return tick()
  }
  await receive(0, text)
  return {
    note,
    receive,
    options: { carets: { ...store.carets, value, subscribe } as unknown as typeof store.carets },
    /** Resolves to the anchor and head that other users see, or to nothing. */
    published: () =>
      tick().then(() => own().flatMap(({ anchor, head }) => [anchor, head].map(end => note.indexOfCursor(end)))),
    selectAsBob(anchor: number, head: number) {
      value.set('bob', { text: '["note"]', name: 'Bob', anchor: note.cursorAt(anchor), head: note.cursorAt(head) })
      for (const listener of listeners) listener()
    },
  }
}

/** Returns the line feed that ends a block. */
export const end = (type: string, attrs?: Values, more?: Values) =>
  ['\n', { block: { type, ...(attrs && { attrs }), ...more } }] as const

export const embed = (type: string, attrs?: Values) => ['\ufffc', { embed: { type, ...(attrs && { attrs }) } }] as const

/** Makes the browser report that Undo and Redo are disabled. Returns the log of its editing commands. */
export function fakeEditMenu(): string[] {
  const commands: string[] = []
  const methods = { queryCommandEnabled: () => false, execCommand: (name: string) => commands.push(name) }
  Object.assign(document, methods)
  onTestFinished(() => {
    for (const name in methods) Reflect.deleteProperty(document, name)
  })
  return commands
}
