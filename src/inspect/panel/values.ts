/** Shows a value as a tree. Each level shows one page, so the number of elements does not depend on the data. */

import { isDate } from '../../codec/value'
import { escapeControls } from '../../core/base/log-text'
import type { Scalar } from '../../core/collections/key'
import { isKeyed, lineOf, namesIn, preview, rowIn, shortened } from '../preview'
import { type Child, type Tag, tag } from './dom'
import { indexFor, type KeyIndex, matches } from './key-index'

/** The user's position in a list or an expanded value. */
export interface Branch {
  page: number
  query: string
  index?: KeyIndex
  /** The expanded children. */
  readonly open: Map<Scalar, Branch>
}

export const newBranch = (): Branch => ({ page: 0, query: '', open: new Map() })

export const pageRows = 50
const pageCharacters = 2000
const previewLength = 100

export const note = (text: string): Tag => tag('span', { class: 'note' }, lineOf(text))

/** Returns the range of the current page, and the controls to search and to turn pages. */
export function pageOf(branch: Branch, count: number, size: number, search: string) {
  const lastPage = Math.max(0, Math.ceil(count / size) - 1)
  const page = Math.min(branch.page, lastPage)
  const from = page * size
  const to = Math.min(count, from + size)
  // A disabled button would lose the focus.
  const turn = (label: string, sign: string, next: number): Tag => {
    const onclick = () => Object.assign(branch, { page: next })
    return tag('button', { 'aria-label': `${label} page`, 'aria-disabled': `${next === page}`, onclick }, sign)
  }
  const oninput = ({ target }: { target: HTMLInputElement }) => Object.assign(branch, { query: target.value, page: 0 })
  const [first, last, all] = [from + 1, to, count].map(number => number.toLocaleString('en'))
  const controls = tag(
    'div',
    { class: 'pager' },
    tag('input', { type: 'search', placeholder: search, 'aria-label': search, value: branch.query, oninput }),
    turn('First', '«', 0),
    turn('Previous', '‹', Math.max(0, page - 1)),
    turn('Next', '›', Math.min(lastPage, page + 1)),
    turn('Last', '»', lastPage),
    note(count === 0 ? 'No match' : `${first}–${last} of ${all}`),
  )
  return { from, to, controls }
}

const canExpand = (value: unknown): boolean =>
  typeof value === 'string'
    ? value.length > previewLength
    : typeof value === 'object' && value !== null && !isDate(value)

/** Shows the value under `key`. `facts` follow its preview. */
export function valueTag(
  parent: Branch,
  key: Scalar,
  value: unknown,
  facts?: Child,
  text = preview(value, previewLength),
): Tag {
  const branch = canExpand(value) ? parent.open.get(key) : undefined
  const onclick = () => parent.open.delete(key) || parent.open.set(key, newBranch())
  const label = [tag('b', {}, lineOf(shortened(String(key), 200))), ' ', tag('code', {}, lineOf(text))]
  const head = canExpand(value)
    ? tag('button', { class: 'value', 'aria-expanded': `${branch !== undefined}`, onclick }, ...label)
    : tag('span', { class: 'value' }, ...label)
  const content = branch && (typeof value === 'string' ? textPage(branch, value) : itemsPage(branch, value as object))
  return tag(
    'li',
    {},
    tag('div', { class: 'line' }, head, facts),
    content && tag('div', { class: 'nested' }, ...content),
  )
}

/** A search shows the text from its first match on. */
function textPage(branch: Branch, whole: string): readonly Child[] {
  const start = whole.indexOf(branch.query)
  const text = start < 0 ? '' : whole.slice(start)
  const { from, to, controls } = pageOf(branch, text.length, pageCharacters, 'Find text')
  // A page must not end inside a surrogate pair.
  const edge = (at: number): number => ((text.codePointAt(at - 1) ?? 0) > 0xffff ? at + 1 : at)
  const shown = text.slice(edge(from), edge(to)).replace(/[^\n\t]+/g, escapeControls)
  return [(whole.length > pageCharacters || branch.query !== '') && controls, tag('pre', {}, shown)]
}

function itemsPage(branch: Branch, value: object): readonly Child[] {
  const { total, count, keyAt, search } = keysIn(branch, value)
  const { from, to, controls } = pageOf(branch, count, pageRows, search)
  const items = Array.from({ length: to - from }, (_, i) => {
    const key = keyAt(from + i)
    return valueTag(branch, key, isKeyed(value) ? rowIn(value, key) : Reflect.get(value, String(key)))
  })
  return [(total > pageRows || branch.query !== '') && controls, total === 0 ? note('Empty') : tag('ul', {}, ...items)]
}

function keysIn(branch: Branch, value: object) {
  const listed = (total: number, keys: readonly Scalar[]) => {
    return { total, count: keys.length, keyAt: (i: number) => keys[i] as Scalar, search: 'Find a key' }
  }
  if (isKeyed(value)) {
    branch.index = indexFor(value, branch.query, branch.index)
    return listed(value.size, branch.index.keys)
  }
  if (Array.isArray(value) || ArrayBuffer.isView(value)) {
    const total = (value as ArrayLike<unknown>).length
    const start = /^\d*$/.test(branch.query) ? Math.min(total, Number(branch.query)) : total
    return { total, count: total - start, keyAt: (i: number) => start + i, search: 'Go to an index' }
  }
  const names = namesIn(value)
  return listed(
    names.length,
    names.filter(name => matches(name, branch.query)),
  )
}
