/**
 * The code of `text`, and the modules of the other sequences. They are loaded from here, so they share its code instead
 * of copying it.
 */

import { type Lazy, lazyTable } from '../store/lazy'
import type { TypeModules } from '../types/versions/catalog'

export { text } from '../types/sequences/text/text'

/** The tags of the sequences in `sequenceCode`, and of `text`. */
export type SequenceTag = 'list' | 'movableList' | 'richDocument' | 'richText' | 'text' | 'tree'

const lists = () => import('../types/versions/list-types').then(code => code.lists)
const richTypes = () => import('../types/versions/rich-types').then(code => code.richTypes)

/** The modules by tag. */
export const sequenceCode: { readonly [Tag in Exclude<SequenceTag, 'text'>]: Lazy<TypeModules[Tag]> } =
  /* @__PURE__ */ lazyTable({
    list: lists,
    movableList: lists,
    richDocument: richTypes,
    richText: richTypes,
    tree: () => import('../types/sequences/tree/tree'),
  })
