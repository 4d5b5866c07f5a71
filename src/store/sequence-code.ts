/**
 * The code of `text`, and the modules of the other sequences. They are loaded from here, so they share its code instead
 * of copying it.
 */

import type { TypeModules } from '../types/versions/catalog'
import { type Lazy, lazy } from './lazy'

export { text } from '../types/sequences/text/text'

/** The tags of the sequences in `sequenceCode`, and of `text`. */
export type SequenceTag = 'list' | 'movableList' | 'richDocument' | 'richText' | 'text' | 'tree'

/** The modules by tag. */
export const sequenceCode: { readonly [Tag in Exclude<SequenceTag, 'text'>]: Lazy<TypeModules[Tag]> } = {
  list: /* @__PURE__ */ lazy('list', () => import('../types/versions/list-types').then(code => code.lists)),
  movableList: /* @__PURE__ */ lazy('movableList', () =>
    import('../types/versions/list-types').then(code => code.lists),
  ),
  richDocument: /* @__PURE__ */ lazy('richDocument', () =>
    import('../types/versions/rich-types').then(code => code.richTypes),
  ),
  richText: /* @__PURE__ */ lazy('richText', () => import('../types/versions/rich-types').then(code => code.richTypes)),
  tree: /* @__PURE__ */ lazy('tree', () => import('../types/sequences/tree/tree')),
}
