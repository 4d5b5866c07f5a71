/** Lets `get` in the draft of a tree return the draft of a node. */

import type { TreeNode, TreeView } from '../types/sequences/tree/tree-view'

type Tree = TreeView<unknown>
type Node = TreeNode<unknown>

/** Returns true for the value of a tree. */
export function isTreeView(view: object): view is Tree {
  return 'roots' in view && typeof (view as Tree).get === 'function'
}

/** Finds a node along its original path. Searches the whole draft only if the recipe may have moved or added it. */
export function draftNode(view: Tree, draft: Tree, id: Node['id'], isModified: boolean): Node | undefined {
  const path: Node['id'][] = []
  for (let at = view.get(id); at; at = at.parent === null ? undefined : view.get(at.parent)) path.push(at.id)
  let found: Node | undefined
  let siblings: readonly Node[] | undefined = draft.roots
  for (const step of path.reverse()) {
    found = siblings?.find(node => node.id === step)
    siblings = found?.children
  }
  if (found !== undefined || !isModified) return found
  // The loop also visits what it adds.
  const nodes = new Set(draft.roots)
  for (const node of nodes) {
    if (node.id === id) return node
    for (const child of node.children ?? []) nodes.add(child)
  }
  return undefined
}
