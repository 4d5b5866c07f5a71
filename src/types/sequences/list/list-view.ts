/**
 * The value of a list: a readonly array that is made in O(1), see `lazy-array.ts`.
 */

import { dotText } from '../../../clocks/dot'
import { type Attached, attached } from '../../../core/base/attached'
import { memoByIdentity } from '../../../core/base/memo'
import { lazyArray, tagKey } from '../../../core/collections/lazy-array'
import type { AnyCrdt } from '../../contract'
import { eachLiveSpan, itemAtPath, mapVisible, type Node, pathAt } from '../span-tree'

/** The contents of a list's elements. */
export type Items = readonly unknown[]

/** Returns the content of the element at an index. O(log n). */
export function itemAtIndex(root: Node<Items>, index: number): unknown {
  return itemAtPath(pathAt(root, index))
}

/** For the value of a movable list, a function that returns the keys of its elements. */
export const keysOfValue: Attached<Items, () => readonly string[]> = /* @__PURE__ */ attached()

/** Returns the ids of the elements if an array is the value of a list, in any version or replica. O(n). */
export function idsOf(value: Items): readonly string[] | undefined {
  const root = (value as { [tagKey]?: Node<Items> })[tagKey]
  return root ? mapVisible(root, dotText) : keysOfValue.get(value)?.()
}

/**
 * Creates the cached `view` function of a list type.
 *
 * @param itemOf what shows of what an element holds, and `itemsOf` the same of several; the same reference for the
 * same.
 */
export function listView(
  itemOf: (held: unknown) => unknown,
  itemsOf: (held: Items) => Items,
): (root: Node<Items>) => Items {
  const views = attached<Node<Items>, Items>()
  return root => {
    const known = views.get(root)
    if (known !== undefined) return known
    const view = lazyArray<unknown>(
      {
        length: root.visible,
        at: index => itemOf(itemAtIndex(root, index)),
        chunks: visit => eachLiveSpan(root, ({ content }) => visit(itemsOf(content as Items))),
      },
      root,
    )
    views.set(root, view)
    return view
  }
}

/** Creates the `view` function for lists of nested CRDTs. The values of unchanged children keep their identity. */
export function viewOfChildren(child: AnyCrdt): (root: Node<Items>) => Items {
  const viewOf = (state: unknown): unknown => child.view(state) as unknown
  return listView(
    viewOf,
    // Cached for each span, because a change replaces only one.
    memoByIdentity((states: Items): Items => states.map(viewOf)),
  )
}
