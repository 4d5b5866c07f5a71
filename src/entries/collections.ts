/**
 * Persistent collections: a hash map, a measured B-tree and a shared log.
 *
 * @packageDocumentation
 */

export {
  type BTree,
  type BTreeReading,
  bTree,
  bTreeGet,
  bTreeInsert,
  bTreeRemove,
  bTreeReplace,
  bTreeSize,
  bTreeSplice,
} from '../collections/b-tree'
export { bTreeConcat, bTreeSlice } from '../collections/b-tree-concat'
export { type BTreeChange, bTreeDiff } from '../collections/b-tree-diff'
export { type BTreeEditor, bTreeEditor } from '../collections/b-tree-editor'
export type { BTreeNode, Measure } from '../collections/b-tree-node'
export {
  bTreeBisect,
  bTreeItems,
  bTreeItemsBackward,
  bTreeSearch,
  bTreeSum,
  type Found,
} from '../collections/b-tree-search'
export {
  type Champ,
  champDelete,
  champEach,
  champEntries,
  champGet,
  champOf,
  champSet,
  champUpdate,
  emptyChamp,
} from '../collections/champ'
export { eachDifference } from '../collections/champ-diff'
export { champsEqual, type JoinCases, joinChamps } from '../collections/champ-join'
export { emptyLog, type Log, logDropFirst, logFindLast, logFrom, logGet, logItems, logPush } from '../collections/log'
