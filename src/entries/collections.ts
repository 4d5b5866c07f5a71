/**
 * Persistent collections: a hash map, a measured B-tree and a shared log.
 *
 * @packageDocumentation
 */

export {
  type BTree,
  type BTreeEditor,
  type BTreeReading,
  bTree,
  bTreeConcat,
  bTreeEditor,
  bTreeGet,
  bTreeInsert,
  bTreeRemove,
  bTreeReplace,
  bTreeSize,
  bTreeSlice,
  bTreeSplice,
} from '../core/collections/b-tree'
export { type BTreeChange, bTreeDiff } from '../core/collections/b-tree-diff'
export type { BTreeNode, Measure } from '../core/collections/b-tree-node'
export {
  bTreeBisect,
  bTreeItems,
  bTreeItemsBackward,
  bTreeSearch,
  bTreeSum,
  type Found,
} from '../core/collections/b-tree-search'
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
} from '../core/collections/champ'
export { eachDifference } from '../core/collections/champ-diff'
export { champsEqual, type JoinCases, joinChamps } from '../core/collections/champ-join'
export {
  emptyLog,
  type Log,
  logDropFirst,
  logFindLast,
  logFrom,
  logGet,
  logItems,
  logPush,
} from '../core/collections/log'
