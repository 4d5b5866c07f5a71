// Runs a case of a law in two editors.

import StarterKit from '@tiptap/starter-kit'
import { causal, richDocument } from 'meldkit'
import { open } from 'meldkit/store'
import type { Node } from 'prosemirror-model'
import { onTestFinished } from 'vitest'
import { systemClock } from '../../../src/runtime/platform'
import { type Commands, type Driver, drivers, tiptapOn } from './intent-editors'
import type { Case, Edit } from './intent-laws'

export type Page = ReturnType<typeof richDocument>

let nowMs = 0

/** Lets updates reach the editors, and ends the undo step. */
function tick(): Promise<void> {
  nowMs += 2000
  return new Promise(setImmediate)
}

/** Returns a document in short: lines are separated by `/`, cells by `|`, and the lines of a cell by a comma. */
function outline(node: Node, prefix: readonly unknown[] = []): string {
  const { checked, tone, textAlign, alt, title, language } = node.attrs
  const name = node.type.name
  const signs = { heading: '#', blockquote: '>', orderedList: '1.', bulletList: '-', taskItem: checked ? '[x]' : '[ ]' }
  const own = [...prefix, Object(signs)[name], tone, textAlign, alt, title, language]
  const values = node.marks.flatMap(({ attrs }) =>
    [attrs.ids, attrs.color, attrs.fontSize, attrs.href, attrs.title].flat(),
  )
  if (node.isText) return node.text + (node.marks.length > 0 ? `{${values.filter(Boolean).sort().join(' ')}}` : '')
  const parts = node.children.map(child => outline(child, own))
  if (node.isTextblock || node.isLeaf) return [...own, parts.join('')].filter(Boolean).join(' ')
  return parts.join(name === 'tableRow' ? ' | ' : name === 'tableCell' ? ', ' : ' / ')
}

/** Opens a document for two users. Without a name of an editor, both have Tiptap. */
export async function users(
  html: string,
  editor: keyof typeof drivers = 'tiptap',
  names = 'ab',
  type = richDocument(),
) {
  const clock = { ...systemClock, wallMs: () => 1e12 + nowMs, monotonicMs: () => nowMs }
  const stores = await Promise.all([...names, 'm'].map(replica => open({ page: causal(type) }, { replica, clock })))
  const [a, b, reader] = stores as [(typeof stores)[0], (typeof stores)[0], (typeof stores)[0]]
  const view = tiptapOn(reader.page, StarterKit.configure({ trailingNode: false }))
  view.commands.setContent(html)
  async function exchange(): Promise<string> {
    await tick()
    for (const bytes of stores.map(store => store.export())) for (const store of stores) store.import(bytes)
    await tick()
    return outline(view.state.doc).replace(/ +/g, ' ').trim()
  }
  await exchange()
  const [ann, bob] = [a, b].map(store => drivers[editor](store.page)) as [Required<Driver>, Required<Driver>]
  await tick()
  async function close(): Promise<void> {
    for (const each of [ann, bob, view]) each.destroy()
    for (const store of stores.splice(0)) await store.close()
  }
  onTestFinished(async () => void (stores.length > 0 && (await close())))
  /** Types in the first empty block, as a third user. Returns false if there is none. */
  function fill(text: string): boolean {
    const found: number[] = []
    view.state.doc.descendants((node, at) => void (node.isTextblock && !node.content.size && found.push(at + 1)))
    if (found.length > 0) view.view.dispatch(view.state.tr.insertText(text, found[0]))
    return found.length > 0
  }
  return { fill, a, b, ann, bob, view, exchange, close }
}

/** Returns the commands that an edit uses. */
function commandsOf(edit: Edit): string[] {
  const names: string[] = []
  edit(new Proxy({} as Required<Commands>, { get: (_, name: string) => () => names.push(name) }))
  return names
}

/** Returns what is wrong after a case, or undefined if the editor lacks one of its commands. */
export async function faultsOf(
  [, html, one, two, ...results]: Case,
  editor: keyof typeof drivers,
  names: string,
  type?: Page,
): Promise<string[] | undefined> {
  const { a, b, ann, bob, view, exchange, close } = await users(html, editor, names, type)
  const needed = [one, two].flatMap(commandsOf).concat(html.includes('<table') ? 'addRow' : [])
  if (!needed.every(name => name in ann)) return void (await close())
  // Either change may have the later timestamp.
  for (const name of 'ab') {
    if (name === names[0]) one(ann)
    else two(bob)
    await tick()
  }
  const result = await exchange()
  const shown = view.state.doc.textBetween(0, view.state.doc.content.size, '\n', '').split('\n').filter(Boolean)
  const faults = [
    !results.includes(result) && `the document is "${result}"`,
    ...[ann, bob].map(each => `${each.lines()}` !== `${shown}` && `an editor shows ${each.lines()}`),
    JSON.stringify(a.page.value) !== JSON.stringify(b.page.value) && 'an editor wrote a repair',
  ]
  // The next edit stores what the editors showed.
  ann.type((shown.at(-1) as string).charAt(0), 0, '~')
  const later = (await exchange()).replace('~', '')
  await close()
  return [...faults, later !== result && `an edit makes it "${later}"`].filter(fault => fault !== false)
}
