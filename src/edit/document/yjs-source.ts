/** Loads a private copy of a Yjs document, and finds the classes of its top-level types. */

import {
  applyUpdate,
  applyUpdateV2,
  ContentAny,
  ContentEmbed,
  ContentFormat,
  ContentString,
  ContentType,
  createID,
  Doc,
  encodeStateAsUpdateV2,
  getItem,
  Item,
  XmlElement,
  XmlText,
} from 'yjs'
import { InvariantError, invariant, kindOf } from '../../core/base/error'

/** The limit of `store.import` too. */
const updateBytesMax = 64 * 1024 * 1024

/** Reading a top-level type fixes its class, so the application's document is never read directly. */
export function copyOf(source: Doc | Uint8Array): { readonly doc: Doc; readonly bytes: number } {
  const doc = new Doc()
  const isUpdate = ArrayBuffer.isView(source)
  // V1 writes formats and embeds with `JSON.stringify`, which throws for a bigint.
  const update = isUpdate ? source : reading(source, () => encodeStateAsUpdateV2(source))
  invariant(update.byteLength <= updateBytesMax, 'argument', () => {
    return `importYjs: the document has ${update.byteLength} bytes, and the limit is 64 MiB. Split it.`
  })
  // A V2 update starts with 0. In V1, that means no content, so it would be read as an empty document.
  const apply = update[0] === 0 && update.length > 2 ? applyUpdateV2 : applyUpdate
  reading(source, () => apply(doc, update))
  invariant(!doc.store.pendingStructs && !doc.store.pendingDs, 'argument', () => {
    return 'importYjs: the document depends on updates that are missing. Apply all of them to one Y.Doc first.'
  })
  if (!isUpdate) shareValues(source, doc)
  return { doc, bytes: update.byteLength }
}

function reading<Result>(source: unknown, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    const message = /call stack|recursion/.test(`${error}`)
      ? 'importYjs: a value has a cycle or is nested too deeply. Use at most 64 levels.'
      : `importYjs: expected a Y.Doc or the bytes of Y.encodeStateAsUpdate, got ${kindOf(source)} that Yjs cannot read.`
    throw new InvariantError('argument', message, error)
  }
}

/** Gives the copy the plain values of the original, because an update loses dates and most `__proto__` keys. */
function shareValues(original: Doc, copy: Doc): void {
  for (const item of [...copy.store.clients.values()].flat()) {
    if (!(item instanceof Item) || item.deleted) continue
    const { content, id } = item
    if (content instanceof ContentFormat || content instanceof ContentEmbed)
      Object.assign(content, getItem(original.store, id).content)
    else if (content instanceof ContentAny)
      content.arr = content.arr.map((_, i) => {
        const own = getItem(original.store, createID(id.client, id.clock + i))
        return own.content.getContent()[id.clock + i - own.id.clock]
      })
  }
}

/**
 * Returns a top-level type, or undefined if it is empty. Updates do not name its class, so that follows from its
 * content.
 */
export function rootOf(doc: Doc, name: string): object | undefined {
  const { _start: start, _map: entries } = doc.get(name)
  let item = start
  while (item?.deleted) item = item.right
  if (!item) return [...entries.values()].some(entry => !entry.deleted) ? doc.getMap(name) : undefined
  const { content } = item
  const inner = content instanceof ContentType && content.type
  if ([ContentString, ContentEmbed, ContentFormat].some(kind => content instanceof kind)) return doc.getText(name)
  // Only Lexical and Slate give a text attributes.
  if (inner instanceof XmlText && Object.keys(inner.getAttributes()).length > 0) return doc.getText(name)
  return inner instanceof XmlElement || inner instanceof XmlText ? doc.getXmlFragment(name) : doc.getArray(name)
}
