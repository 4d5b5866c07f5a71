/**
 * Reads list items, and nests them. Many editors write their items side by side, each with a level.
 */

import { paragraph } from '../blocks'
import { lineOf } from '../blocks-lines'
import type { Tree } from '../blocks-tree'
import { noteTagOf } from './html-checkboxes'
import { type Drop, solidChildren, type Visible } from './html-visible'
import { itemNumberMax } from './markup'

/** The position of an item among lists. */
export interface Listing {
  /** From 0. */
  readonly level: number
  /** Undefined for a bullet. */
  readonly number: number | undefined
  readonly checked?: boolean | undefined
  /** Items of different elements never share a list. Undefined for editors that write one list as many elements. */
  readonly owner?: Visible | undefined
}

/** An item that is not in its list yet. */
export interface Item extends Listing {
  readonly content: (Tree | Item)[]
}

/** A list element whose items are being read. */
export interface OpenList {
  readonly element: Visible
  readonly level: number
  /** The last number at each level. */
  readonly numbers: number[]
}

/** Reads an integer as browsers do, so `2px` is 2. */
export function integerOf(text: string | undefined): number | undefined {
  const number = Number.parseInt(text ?? '', 10)
  return Number.isNaN(number) ? undefined : number
}

/** Returns the level that Quill, Google Docs, Word or Word online gives to an item. */
function statedLevel({ attrs, style }: Visible, list: Visible | undefined): number | undefined {
  const indent =
    /\bql-indent-(\d+)/.exec(attrs.class ?? '') ??
    /(?:^| )lst-kix_\w+-(\d+)/.exec(list?.attrs.class?.slice(0, 200) ?? '')
  const level = attrs['data-aria-level'] ?? attrs['aria-level'] ?? /level(\d+)/.exec(style['mso-list'] ?? '')?.[1]
  const stated = indent ? Number(indent[1]) : Number(level) - 1
  return Number.isInteger(stated) && stated >= 0 ? Math.min(stated, 100) : undefined
}

const listHasClass = (list: Visible | undefined, name: string): boolean =>
  !!list?.attrs.class?.slice(0, 200).split(' ').includes(name)

function checkedOf({ attrs, style, checked }: Visible, list: Visible | undefined): boolean | undefined {
  if (attrs['data-list']?.endsWith('checked')) return attrs['data-list'] === 'checked'
  if (attrs['aria-checked']) return attrs['aria-checked'] === 'true'
  const stated = attrs['data-checked'] ?? list?.attrs['data-checked']
  if (stated !== undefined) return stated !== 'false'
  // Evernote marks the list, and may omit the state of an open task.
  const isTodo = (list?.style['-en-todo'] ?? list?.attrs['data-todo']) === 'true' || listHasClass(list, 'en-todolist')
  return isTodo ? (checked ?? style['-en-checked'] === 'true') : (checked ?? noteTagOf(list?.attrs))
}

/** Notion copies a task as text, such as `[x]  Pay`. Returns such an item with that state, and without the brackets. */
export function withTypedBox(item: Visible): Visible {
  const [first, second, ...rest] = item.children
  // Text in a paragraph of `getHtml` stays as it is. Notion has a line break before its paragraphs.
  if (first === '\n' && typeof second === 'object' && second.tag === 'p') {
    const { checked, ...inner } = withTypedBox(second)
    return checked === undefined ? item : { ...item, checked, children: [inner, ...rest] }
  }
  const box = typeof first === 'string' && item.checked === undefined && /^\[([ x])\]( {2}| ?$)/.exec(first)
  if (!box || (box[2] !== '  ' && second !== undefined)) return item
  return { ...item, checked: box[1] === 'x', children: [first.slice(box[0].length), ...item.children.slice(1)] }
}

function markerOf({ attrs, style }: Visible): 'bullet' | 'digits' | 'letters' | undefined {
  const type = (attrs['data-list'] ?? style['list-style-type'] ?? attrs.type ?? '').slice(0, 50)
  if (/\b(bullet|(un)?checked|disc|circle|square)\b/.test(type)) return 'bullet'
  if (/\b(ordered|decimal)\b/.test(type)) return 'digits'
  return /^[ai]$|\b(lower|upper|cjk)-/i.test(type) ? 'letters' : undefined
}

/** Returns the number of a list's first item. */
function startOf(list: Visible, first: Visible): number {
  const tags = solidChildren(list).map(child => Object(child).tag)
  const usual = 'reversed' in list.attrs ? tags.filter(tag => tag === 'li').length : 1
  // If Word resumes a list with nested items, `start` is the number of their parent.
  const isResumed = first.style['mso-list'] && (tags[0] === 'ol' || tags[0] === 'ul')
  return (integerOf(list.attrs.start ?? first.attrs['data-aria-posinset']) ?? usual) + (isResumed ? 1 : 0)
}

/** Returns the position of an `<li>`, and counts it in its list. */
export function listingOf(item: Visible, list: OpenList | undefined, drop?: Drop): Listing {
  const { element, numbers = [] } = list ?? {}
  const attrs = element?.attrs ?? {}
  const stated = statedLevel(item, element)
  const level = stated ?? list?.level ?? 0
  const isSplit = stated !== undefined || !!attrs['data-checked'] || listHasClass(element, 'to-do-list')
  const owner = isSplit ? undefined : element
  const checked = checkedOf(item, element)
  const marker = markerOf(item) ?? (element && markerOf(element)) ?? (element?.tag === 'ol' ? 'digits' : 'bullet')
  const isFirst = numbers.length === 0
  numbers.length = level + 1
  if (marker === 'bullet') return { level, owner, checked, number: undefined }

  const step = 'reversed' in attrs ? -1 : 1
  const start = isFirst && element ? startOf(element, item) : undefined
  const last = numbers[level]
  const number = integerOf(item.attrs.value) ?? start ?? (last === undefined ? 1 : last + step)
  numbers[level] = number
  if (marker === 'letters' || number < 0 || number > itemNumberMax) drop?.('numbering', (element ?? item).offset)
  return { level, owner, checked, number }
}

/** Returns the content of a container, which needs at least one block. */
export function orEmpty(trees: Tree[]): Tree[] {
  return trees.length > 0 ? trees : [{ ...paragraph, lines: [lineOf([], paragraph)] }]
}

/** Puts items into lists. A list has one type and counts up by one, so any other item starts a new list. */
export function nestedLists(entries: readonly (Tree | Item)[]): Tree[] {
  const roots: Tree[] = []
  const open: { readonly list: Tree; readonly last: Item; readonly children: Tree[] }[] = []
  for (const entry of entries) {
    if (!('content' in entry)) {
      roots.push(entry)
      open.length = 0
      continue
    }
    const { level, number, checked, owner } = entry
    const type = checked !== undefined ? 'taskList' : number === undefined ? 'bulletList' : 'orderedList'
    let before: (typeof open)[number] | undefined
    while ((open.at(-1)?.last.level ?? -1) >= level) before = open.pop()
    const isNext = type !== 'orderedList' || before?.last.number === (number as number) - 1
    let list = isNext && before?.list.type === type && before.last.owner === owner ? before.list : undefined
    if (!list) {
      list = { type, attrs: { start: number ?? 1 }, children: [] }
      const siblings = open.at(-1)?.children ?? roots
      siblings.push(list)
    }
    const children = orEmpty(nestedLists(entry.content))
    const shape = checked === undefined ? { type: 'listItem' } : { type: 'taskItem', attrs: { checked } }
    list.children?.push({ ...shape, children })
    open.push({ list, last: entry, children })
  }
  return roots
}
