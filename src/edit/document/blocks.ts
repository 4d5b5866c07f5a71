/**
 * Lists and edits the blocks of a document, without an editor. See docs/editors/server.md.
 *
 * @packageDocumentation
 */

import { checkFunction, refusePromise } from '../../runtime/context'
import type { Receipt } from '../../runtime/receipt'
import type { TextHandle } from '../adapter'
import { treesOf } from '../blocks-tree'
import { type DocumentOptions, documentOf } from './access'
import { type BlocksEdit, blocksEdit, type DocumentBlock, type NewBlock, storedNode, treeOf } from './block-operations'
import { difference } from './difference'

export type { BlocksEdit, DocumentBlock, DocumentOptions, NewBlock }

/**
 * Returns the blocks of a document as a tree.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { getBlocks } from 'meldkit/document'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * store.page.change(page => page.insert(0, 'Boots'))
 * getBlocks(store.page) // => [{ type: 'paragraph', attrs: {}, text: 'Boots', children: [] }]
 * ```
 *
 * @see docs/editors/server.md#edit-blocks
 */
export function getBlocks(handle: TextHandle, options?: DocumentOptions): readonly DocumentBlock[] {
  return treesOf(documentOf('getBlocks', handle, options).lines).map(storedNode)
}

/**
 * Inserts, splits, changes and removes blocks as one change. If `recipe` throws, nothing changes.
 *
 * @throws InvariantError `argument` if a block does not fit its container, or `permission` if the field is read-only.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { changeBlocks } from 'meldkit/document'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * changeBlocks(store.page, page => page.append({ type: 'taskList', children: ['Boots', 'Map'] }))
 * store.page.value.text // => 'Boots\nMap\n'
 * ```
 *
 * @see docs/editors/server.md#edit-blocks
 */
export function changeBlocks(
  handle: TextHandle,
  recipe: (edit: BlocksEdit) => unknown,
  options?: DocumentOptions,
): Receipt {
  const { name, lines, write } = documentOf('changeBlocks', handle, options)
  checkFunction('changeBlocks', recipe)
  const root = storedNode({ type: 'doc', children: treesOf(lines) })
  const older = root.children.map(treeOf)
  refusePromise(
    recipe(blocksEdit(name, root)),
    `${name}: the recipe must not be async. Await first, and pass a version.`,
  )
  return write(difference(older, root.children.map(treeOf)))
}
