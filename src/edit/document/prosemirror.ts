/**
 * Reads and sets a document as ProseMirror or Tiptap JSON, without a DOM. See docs/editors/server.md.
 *
 * @packageDocumentation
 */

import type { Node, Schema } from 'prosemirror-model'
import type { Json } from '../../codec/value'
import { InvariantError, invariant, show } from '../../core/base/error'
import type { Receipt } from '../../runtime/receipt'
import type { TextHandle } from '../adapter'
import { built } from '../bindings/prosemirror-build'
import { shownLines } from '../bindings/prosemirror-lines'
import { translator } from '../bindings/prosemirror-schema'
import { type Line, lineOf } from '../blocks-lines'
import { type Tree, treesOf } from '../blocks-tree'
import { withLineFeeds } from '../line-endings'
import { checkUrls, type DocumentOptions, documentOf } from './access'
import { difference } from './difference'
import { checkContent, checkDepth, checkLimit, counterOf, sizeOf } from './limits'
import { matched } from './match'
import { fittedTables } from './table-layout'

/** The options of `getProseMirror` and `setProseMirror`. */
export interface ProseMirrorDocumentOptions extends DocumentOptions {
  /** The names under which nodes, marks and attributes are stored. Pass the same as to the editor binding. */
  readonly names?: Readonly<Record<string, string>> | undefined
}

/** A ProseMirror node as JSON. */
export interface ProseMirrorJson {
  type: string
  attrs?: Record<string, Json>
  content?: ProseMirrorJson[]
  marks?: { type: string; attrs?: Record<string, Json> }[]
  text?: string
}

/** Builds the document that an editor with this schema would show. */
function shown(call: string, handle: TextHandle, schema: Schema, options: ProseMirrorDocumentOptions | undefined) {
  invariant(!!schema?.topNodeType, 'argument', () => {
    return `${call}: expected a ProseMirror schema, such as Tiptap's getSchema(extensions), got ${show(schema)}.`
  })
  const format = translator(schema, options?.names, undefined, () => undefined)
  const stored = documentOf(call, handle, options, format.knowsMark, format.canOverlap)
  const top = schema.topNodeType
  const { nodes, lines } = top.inlineContent
    ? { nodes: format.inlineOf(stored.lines[0]?.spans ?? [], top), lines: stored.lines }
    : built(format, stored.lines, top, top.contentMatch, true)
  return { ...stored, format, lines, doc: top.create(null, nodes) }
}

/**
 * Returns a document as the JSON that a ProseMirror or Tiptap editor with this schema would have.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { getProseMirror } from 'meldkit/document/prosemirror'
 * import { open } from 'meldkit/store'
 * import { schema } from 'prosemirror-schema-basic'
 *
 * const store = await open({ page: causal(richDocument()) })
 * getProseMirror(store.page, schema) // => { type: 'doc', content: [{ type: 'paragraph' }] }
 * ```
 *
 * @see docs/editors/server.md
 */
export function getProseMirror(
  handle: TextHandle,
  schema: Schema,
  options?: ProseMirrorDocumentOptions,
): ProseMirrorJson {
  // `toJSON` shares attributes with the schema and the stored document.
  return JSON.parse(JSON.stringify(shown('getProseMirror', handle, schema, options).doc))
}

/**
 * Sets a document from ProseMirror or Tiptap JSON by writing only the difference.
 *
 * @throws InvariantError `argument` if the JSON does not fit the schema or has a script URL, or `permission` if the
 * field is read-only.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { setProseMirror } from 'meldkit/document/prosemirror'
 * import { open } from 'meldkit/store'
 * import { schema } from 'prosemirror-schema-basic'
 *
 * const store = await open({ page: causal(richDocument()) })
 * const paragraph = { type: 'paragraph', content: [{ type: 'text', text: 'Boots' }] }
 * setProseMirror(store.page, schema, { type: 'doc', content: [paragraph] })
 * store.page.value.text // => 'Boots'
 * ```
 *
 * @see docs/editors/server.md
 */
export function setProseMirror(
  handle: TextHandle,
  schema: Schema,
  json: object,
  options?: ProseMirrorDocumentOptions,
): Receipt {
  const { name, format, lines, doc, write } = shown('setProseMirror', handle, schema, options)
  const treesIn = (node: Node, keys: readonly Line[]): Tree[] => {
    const own = shownLines(format, node.inlineContent ? [node] : node.content.content, 0)
    const all = own.map(({ content, block }, i) => ({ ...lineOf(format.spansOf(content), block), key: keys[i] }))
    return treesOf(all, format.isCode)
  }
  const next = parsed(name, schema, json)
  const newer = fittedTables(name, treesIn(next.node, []))
  checkContent(name, newer, next.length)
  checkUrls(name, next.node)
  const older = treesIn(doc, lines)
  return write(difference(older, matched(older, newer), format.isCode))
}

/** Returns the document of some JSON, and about how many characters the JSON has. */
function parsed(name: string, schema: Schema, json: object): { readonly node: Node; readonly length: number } {
  const countElements = counterOf(name, 'elements')
  const countLines = counterOf(name, 'lines')
  let length = 0
  const prepared = (part: object, depth: number): object => {
    const { content, ...own } = Object(part)
    // Lines and their inline nodes are below the last container. `checkContent` applies the exact limit.
    checkDepth(name, depth, 200)
    countElements(1)
    length += sizeOf([own.type, own.text, own.attrs, own.marks])
    checkLimit(name, 'length', length)
    if (typeof own.text !== 'string')
      return Array.isArray(content) ? { ...own, content: content.map(child => prepared(child, depth + 1)) } : part
    // A document stores no carriage returns, as when a user pastes them.
    const text = withLineFeeds(own.text)
    for (const _ of text.matchAll(/\n/g)) countLines(1)
    return { ...own, text }
  }
  try {
    const node = schema.nodeFromJSON(prepared(json, 0))
    if (node.type !== schema.topNodeType) throw new Error(`The top node must be ${schema.topNodeType.name}`)
    node.check()
    return { node, length }
  } catch (error) {
    if (Object(error).name === 'InvariantError') throw error
    throw new InvariantError(
      'argument',
      `${name}: the JSON does not fit the schema. ${(error as Error).message}.`,
      error,
    )
  }
}
