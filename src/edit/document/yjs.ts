/**
 * Copies a Yjs document into a store. See docs/migrating/yjs.md.
 *
 * @packageDocumentation
 */

import {
  AbstractType,
  applyUpdate,
  applyUpdateV2,
  ContentType,
  Doc,
  encodeStateAsUpdate,
  XmlElement,
  XmlFragment,
  XmlText,
  Array as YArray,
  Map as YMap,
  Text as YText,
} from 'yjs'
import { isPlainObject, type Json } from '../../codec/value'
import { InvariantError, invariant, named, pathText, show } from '../../core/base/error'
import { fieldBehind, type StoreField } from '../../guarantees/eventual/handle'
import { shownOf } from '../../node/outbox/context'
import { importHints, reconcileIn } from '../../replica/reconcile'
import type { Receipt } from '../../store/receipt'
import { receiptFor } from '../../store/receipts'
import { type AnyCrdt, shownType } from '../../types/contract'
import { partScope } from '../../types/product'
import { isStruct } from '../../types/shape'
import type { StructState } from '../../types/struct'
import { asSet, type Block, compact, objectUnit, type Parent, paragraph, type Shape, type Values } from '../blocks'
import { type Line, lineOf, type Span } from '../blocks-lines'
import { type Tree, treesOf } from '../blocks-tree'
import { classScope, classState, partAt } from '../field'
import { withLineFeeds } from '../line-endings'
import { hasMarks } from '../text-model'
import { checkDepth, documentIn } from './access'
import { storedNode, treeOf, withoutNulls } from './block-operations'
import { difference } from './difference'

// Converts a `Y.XmlFragment` of ProseMirror or Tiptap, or a `Y.Text` of Quill, to blocks.

type Op = { readonly insert: unknown; readonly attributes?: Values }

/** Returns the operations of a text. Lexical and Slate nest shared types in theirs, in layouts of their own. */
function opsOf(name: string, text: YText): Op[] {
  const ops: Op[] = text.toDelta()
  invariant(!ops.some(op => op.insert instanceof AbstractType), 'argument', () => {
    return `${name}: cannot import a Y.Text that embeds shared types, as Lexical and Slate write it. \
Copy it with the editor.`
  })
  return ops
}

/** Splits spans at their line feeds. */
function linesFor(spans: readonly Span[]): Line[] {
  const lines: Span[][] = [[]]
  for (const { text, marks } of spans)
    for (const [i, part] of withLineFeeds(text).split('\n').entries()) {
      if (i > 0) lines.push([])
      if (part) lines.at(-1)?.push({ text: part, marks })
    }
  return lines.map(own => lineOf(own, paragraph))
}

/** Returns the blocks of a fragment. `names` is the option of the editor binding. */
function fragmentTrees(name: string, fragment: XmlFragment, names: Readonly<Record<string, string>> = {}): Tree[] {
  const usual = { strong: 'bold', em: 'italic', strikethrough: 'strike', 'orderedList.order': 'start' }
  const renamed = new Map(Object.entries({ ...usual, ...names }))
  const nameOf = (own: string): string => renamed.get(own) ?? own.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
  const attrsOf = (type: string, attrs: object): Values =>
    withoutNulls(
      Object.fromEntries(Object.entries(attrs).map(([key, value]) => [renamed.get(`${type}.${key}`) ?? key, value])),
    )
  const elementsIn = (parent: XmlFragment): XmlElement[] => parent.toArray().filter(node => node instanceof XmlElement)

  // Without the schema, an element holds inline content if any element of its type holds text.
  const textTypes = new Set(['paragraph', 'heading', 'codeBlock'])
  const findText = (parent: XmlFragment, depth: number): void => {
    checkDepth(name, depth)
    for (const element of elementsIn(parent)) {
      if (element.toArray().some(node => node instanceof XmlText)) textTypes.add(nameOf(element.nodeName))
      findText(element, depth + 1)
    }
  }
  findText(fragment, 0)

  function marksOf(attributes: Values = {}): Values {
    const marks = new Map<string, Json>()
    for (const [key, given] of Object.entries(attributes)) {
      // Marks that may overlap have a hash of their attributes in their name.
      const type = nameOf(key.replace(/--[a-zA-Z0-9+/=]{8}$/, ''))
      const attrs = isPlainObject(given) ? attrsOf(type, given as Values) : undefined
      const keys = Object.keys(attrs ?? {}).join()
      const value = attrs ? (type === 'link' && keys === 'href' && attrs.href) || !keys || attrs : given
      marks.set(type, marks.has(type) ? asSet([marks.get(type) as Json, value].flat()) : value)
    }
    return Object.fromEntries(marks)
  }

  function shapeOf(element: XmlElement, extra?: Values): Shape {
    const type = nameOf(element.nodeName)
    return compact<Shape>({
      type,
      attrs: { ...attrsOf(type, element.getAttributes()), ...compact<Values>({ ...extra }) },
    })
  }

  const spansIn = (parent: XmlFragment): Span[] =>
    parent.toArray().flatMap<Span>(node => {
      if (node instanceof XmlElement)
        return { text: objectUnit, marks: { embed: shapeOf(node, { $content: spansIn(node) as never }) } }
      invariant(node instanceof XmlText, 'argument', () => `${name}: cannot import a Y.XmlHook. Remove it first.`)
      return opsOf(name, node).map(op => ({ text: `${op.insert}`, marks: marksOf(op.attributes) }))
    })

  function treeOf(element: XmlElement): Tree {
    const shape = shapeOf(element)
    return textTypes.has(shape.type) || element.length === 0
      ? { ...shape, lines: linesFor(spansIn(element)) }
      : { ...shape, children: elementsIn(element).map(treeOf) }
  }

  const elements = elementsIn(fragment)
  const hasBlocks = elements.length > 0 && elements.length === fragment.length
  return hasBlocks ? elements.map(treeOf) : [{ ...paragraph, lines: linesFor(spansIn(fragment)) }]
}

/** Returns the blocks of a text, which may have the formats and embeds of Quill. */
function textTrees(name: string, text: YText): Tree[] {
  const lines: Line[] = []
  let spans: Span[] = []
  let row: Json | undefined
  const endLine = (formats: Values, embed?: Shape): void => {
    const block = quillBlock(formats, lines.at(-1)?.block.parents ?? [], formats.table === row)
    lines.push(lineOf(spans, embed ? { ...embed, attrs: { ...embed.attrs, ...block.attrs } } : block))
    ;[spans, row] = [[], formats.table]
  }
  for (const { insert, attributes = {} } of opsOf(name, text)) {
    const { header, blockquote, list, table, align, indent, direction, 'code-block': code, ...marks } = attributes
    if (typeof insert === 'string')
      linesFor([{ text: insert, marks }]).forEach((line, i) => {
        if (i > 0) endLine(attributes)
        spans.push(...line.spans)
      })
    else {
      const [type = 'embed', value] = Object.entries(Object(insert) as Values)[0] ?? []
      const { alt, width, height, ...others } = marks
      const own = { [type === 'image' || type === 'video' ? 'src' : 'value']: value === true ? null : value }
      const embed = compact<Shape>({ type, attrs: withoutNulls({ ...own, alt, width, height }) })
      if (type !== 'video') spans.push({ text: objectUnit, marks: { ...others, embed } })
      else {
        if (spans.length > 0) endLine({})
        endLine(attributes, embed)
      }
    }
  }
  if (spans.length > 0 || lines.length === 0) endLine({})
  return treesOf(lines)
}

/** Quill has no nesting, so the containers of a line follow from those `before` it. */
function quillBlock(formats: Values, before: readonly Parent[], isSameRow: boolean): Block {
  const { header, blockquote, list, table, align, indent, direction, 'code-block': code } = formats
  const attrs = compact<Values>({
    textAlign: align,
    direction,
    indent: !list && indent,
    level: header !== 1 && header,
    language: code !== true && code !== 'plain' && code,
  })
  const shape = { type: header ? 'heading' : code ? 'codeBlock' : 'paragraph', attrs }
  if (table) {
    const parents = ['table', 'tableRow', 'tableCell'].map(type => ({ type }))
    return { ...shape, parents, opens: isSameRow ? 1 : 2 }
  }
  if (!list) return compact<Block>({ ...shape, parents: blockquote ? [{ type: 'blockquote' }] : [] })
  const depth = 2 * Math.min(Math.max(Number(indent) || 0, 0), 8)
  const isTask = list === 'checked' || list === 'unchecked'
  const parents = before[0]?.type.endsWith('List') ? before.slice(0, depth) : []
  const shared = parents.length
  while (parents.length <= depth)
    parents.push(
      { type: isTask ? 'taskList' : list === 'ordered' ? 'orderedList' : 'bulletList' },
      { type: isTask ? 'taskItem' : 'listItem', ...(list === 'checked' && { attrs: { checked: true } }) },
    )
  return { ...shape, parents, opens: parents.length - shared - 1 }
}

/** The options of `importYjs`. */
export interface YjsImportOptions {
  /**
   * The field for each top-level Yjs type, such as `{ default: 'page' }`, or false to leave it out. Default: the field
   * of the same name.
   */
  readonly fields?: Readonly<Record<string, string | false>> | undefined
  /**
   * The names under which ProseMirror nodes, marks and attributes are stored. Pass the same as to the editor binding.
   */
  readonly names?: Readonly<Record<string, string>> | undefined
}

/** The result of `importYjs`. */
export interface YjsImport {
  /** The names of the fields that were written. */
  readonly imported: readonly string[]
  /** The names of the fields that were left alone, because they had been written before. */
  readonly skipped: readonly string[]
  /** One receipt for the eventual fields and one for the causal fields, if any were written. */
  readonly receipts: readonly Receipt[]
}

type Path = readonly (string | number)[]

/**
 * Copies the content of a Yjs document into the fields of a store. Fields that were written before are skipped.
 *
 * @param source A `Y.Doc`, or the bytes of `Y.encodeStateAsUpdate` or `Y.encodeStateAsUpdateV2`.
 * @throws InvariantError if part of the document has no field or does not fit it. Nothing is written then.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { importYjs } from 'meldkit/import/yjs'
 * import { open } from 'meldkit/store'
 * import * as Y from 'yjs'
 *
 * const doc = new Y.Doc()
 * doc.getText('note').insert(0, 'tea')
 * const store = await open({ note: causal(text()) })
 * importYjs(store, doc).imported // => ['note']
 * ```
 *
 * @see docs/migrating/yjs.md
 */
export function importYjs(
  store: object,
  source: Doc | Uint8Array,
  { fields = {}, names }: YjsImportOptions = {},
): YjsImport {
  invariant(typeof Object(store).transaction === 'function', 'argument', () => {
    return `importYjs: expected an open store, got ${show(store)}.`
  })
  const doc = copyOf(source)
  const targets = [...doc.share.keys()].flatMap(root => {
    const label = Object.hasOwn(fields, root) ? fields[root] : root
    const value = label !== false && rootOf(doc, root)
    if (!value) return []
    const field = fieldBehind(Object(store)[label ?? root])
    invariant(field !== undefined, 'argument', () => {
      return `importYjs: the store has no eventual or causal field ${show(label)}. \
Name one for ${show(root)} in the option fields, or pass false there.`
    })
    return { field, recipe: recipeFor(field, value, names) }
  })
  const labelsOf = (list: typeof targets): string[] => list.map(({ field }) => field.place.label)
  invariant(new Set(labelsOf(targets)).size === targets.length, 'argument', () => {
    return `importYjs: two Yjs types have the same field in ${show(labelsOf(targets))}. Correct the option fields.`
  })
  const fresh = targets.filter(({ field }) => isUnwritten(field))
  const context = fresh[0]?.field.context
  context?.rights.check(labelsOf(fresh))
  const changes = (['eventual', 'causal'] as const).flatMap(of => {
    const own = fresh.filter(({ field }) => field.place.of === of)
    const recipe = (edit: object): void => {
      for (const target of own) target.recipe(edit)
    }
    return context && own.length > 0 ? { context, of, recipe } : []
  })
  // Eventual and causal fields need separate changes. The causal one gets a dry run first, so that an error in it does
  // not leave half an import.
  const cancelled = new Error()
  try {
    changes[1]?.context.change('causal', (edit: object) => {
      changes[1]?.recipe(edit)
      throw cancelled
    })
  } catch (error) {
    if (error !== cancelled) throw error
  }
  return {
    imported: labelsOf(fresh),
    skipped: labelsOf(targets.filter(target => !fresh.includes(target))),
    receipts: changes.map(({ context, of, recipe }) => receiptFor(context, context.change(of, recipe))),
  }
}

function isUnwritten({ context, place }: StoreField): boolean {
  return (shownOf(context.state(), place.of).state as StructState)[place.at] === context.plan[place.of].bottom[place.at]
}

/** Reading a top-level type fixes its class, so the application's document is never read directly. */
function copyOf(source: Doc | Uint8Array): Doc {
  const doc = new Doc()
  try {
    const update = ArrayBuffer.isView(source) ? source : encodeStateAsUpdate(source)
    // A Yjs V2 update starts with 0. In V1, that means no content, so it would be read as an empty document.
    const apply = update === source && update[0] === 0 && update.length > 2 ? applyUpdateV2 : applyUpdate
    apply(doc, update)
  } catch (error) {
    const message = `importYjs: expected a Y.Doc or the bytes of Y.encodeStateAsUpdate, got ${show(source)}.`
    throw new InvariantError('argument', message, error)
  }
  invariant(!doc.store.pendingStructs && !doc.store.pendingDs, 'argument', () => {
    return 'importYjs: the document depends on updates that are missing. Apply all of them to one Y.Doc first.'
  })
  return doc
}

/**
 * Returns a top-level type, or undefined if it is empty. Updates do not name its class, so that follows from its
 * content.
 */
function rootOf(doc: Doc, name: string): object | undefined {
  const { _start: start, _map: entries } = doc.get(name)
  let item = start
  while (item?.deleted) item = item.right
  if (!item) return [...entries.values()].some(entry => !entry.deleted) ? doc.getMap(name) : undefined
  const { content } = item
  const inner = content instanceof ContentType && content.type
  // The numbers that the update format has for strings, embeds and formats.
  if ([4, 5, 6].includes(content.getRef())) return doc.getText(name)
  // Only Lexical and Slate give a text attributes.
  if (inner instanceof XmlText && Object.keys(inner.getAttributes()).length > 0) return doc.getText(name)
  return inner instanceof XmlElement || inner instanceof XmlText ? doc.getXmlFragment(name) : doc.getArray(name)
}

/** Converts a top-level type, and returns a function that writes it. */
function recipeFor(field: StoreField, root: object, names: YjsImportOptions['names']): (edit: object) => void {
  const { context, place } = field
  const documents: [Path, Tree[]][] = []

  /**
   * Returns the value for `reconcile`. Documents are empty in it, and written afterwards. `type` is undefined inside a
   * JSON value.
   */
  function plain(value: unknown, type: AnyCrdt | undefined, path: Path): unknown {
    const name = pathText([place.label, ...path])
    const refuse = (kind: string, remedy: string): never => {
      throw new InvariantError('value', `${name}: cannot import ${kind} into ${type?.tag ?? 'a JSON value'}. ${remedy}`)
    }
    checkDepth(name, path.length)
    if (type && hasMarks(type) && typeof value !== 'string') {
      if (value instanceof YText) documents.push([path, textTrees(name, value)])
      else if (value instanceof XmlFragment) documents.push([path, fragmentTrees(name, value, names)])
      else refuse(value instanceof AbstractType ? 'a Y.Map or Y.Array' : show(value), 'Declare another type.')
      return ''
    }
    if (value instanceof Doc) return refuse('a subdocument', 'Remove it, and import it into a store of its own.')
    if (value instanceof XmlFragment) return refuse('a Y.XmlFragment', 'Declare a richDocument.')
    if (value instanceof YText) {
      const isPlain = value
        .toDelta()
        .every((op: { insert: unknown }) => typeof op.insert === 'string' && !('attributes' in op))
      return isPlain ? value.toString() : refuse('a Y.Text with formats or embeds', 'Declare a richDocument.')
    }
    const shown = type && shownType(type)
    const inner = (part: unknown, step: string | number): unknown =>
      plain(part, shown?.children.find(([key]) => !isStruct(shown) || key === step)?.[1], [...path, step])
    if (value instanceof YArray) return value.toArray().map(inner)
    const entries =
      value instanceof YMap ? [...value.entries()] : isPlainObject(value) && Object.entries(value as object)
    if (!entries) return value
    return Object.fromEntries(entries.flatMap(([key, part]) => (part === undefined ? [] : [[key, inner(part, key)]])))
  }

  const [type] = partAt(field, classState(field), [])
  const value = plain(root, type, [])
  return edit => {
    const scope = classScope(edit)
    const part = partScope(scope, context.plan[place.of].bottom, place.at)
    named(
      () => place.label,
      () => reconcileIn(type, part, value, importHints()),
    )
    for (const [path, trees] of documents) {
      const { lines, writeIn } = documentIn(field, scope.read(), path)
      writeIn(edit, difference(treesOf(lines).map(storedNode).map(treeOf), trees))
    }
  }
}
