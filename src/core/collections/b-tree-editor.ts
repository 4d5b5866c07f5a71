/**
 * An editor applies many changes without copying a path for each. It copies a node of the original tree on the first
 * change, and mutates its own copies until `done`. To cancel, discard the editor.
 */
import { invariant } from '../base/error'
import { type BTree, type BTreeReading, requireRange, treeOf } from './b-tree'
import { spliceRoot } from './b-tree-splice'

/** A tree that is edited in place. All reading functions accept it. Do not keep references to its nodes. */
export interface BTreeEditor<Item, Sum> extends BTreeReading<Item, Sum> {
  readonly editing: true
  /** Works like `bTreeSplice`, but in place. */
  readonly splice: (at: number, drop: number, put?: readonly Item[]) => void
  /** Closes the editor and returns the result, or the original tree if nothing changed. */
  readonly done: () => BTree<Item, Sum>
}

/**
 * Creates an editor that applies many changes to a tree efficiently. The original tree does not change.
 *
 * @throws InvariantError `editor-done` on any use after `done`.
 *
 * @example
 * ```ts
 * import { bTree, bTreeEditor, bTreeItems } from 'meldkit/collections'
 *
 * const editor = bTreeEditor(bTree({ zero: 0, of: () => 1, plus: (a, b) => a + b }, ['b']))
 * editor.splice(0, 0, ['a'])
 * editor.splice(2, 0, ['c'])
 * Array.from(bTreeItems(editor.done())) // => ['a', 'b', 'c']
 * ```
 */
export function bTreeEditor<Item, Sum>(tree: BTree<Item, Sum>): BTreeEditor<Item, Sum> {
  const { measure } = tree
  let current = tree.root
  let token: object | null = {}
  const live = (): object => {
    invariant(token !== null, 'editor-done', () => 'B+tree editor: used after done(). Start a new editor.')
    return token
  }
  return {
    editing: true,
    measure,
    get root() {
      live()
      return current
    },
    splice(at, drop, put = []) {
      const owner = live()
      requireRange(current.count, at, drop)
      if (drop > 0 || put.length > 0) current = spliceRoot(measure, current, at, drop, put, owner)
    },
    done() {
      live()
      token = null
      return current === tree.root ? tree : treeOf(measure, current)
    },
  }
}
