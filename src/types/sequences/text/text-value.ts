/**
 * The value of a text. Each node of the tree caches its string, so after an edit only one path is joined again.
 *
 * Engines join long strings without copying them, until their characters are read.
 */
import { memoByIdentity } from '../../../core/base/memo'
import { isWellFormed } from '../../../core/clock/replica-id'
import { eachSpan, type Node } from '../span-tree'
import type { SequenceState } from '../state'
import { wellFormed } from './unicode'

/** Returns the text that a state shows. O(log n) after an edit. */
export function viewText({ root }: SequenceState<string>): string {
  return textBelow(root) ?? repairedText(root)
}

/** Null if a leaf has half of a surrogate pair. */
const textBelow: (node: Node<string>) => string | null = /* @__PURE__ */ memoByIdentity((node: Node<string>) => {
  let shown = node.height === 0 ? joinedSpans(node) : ''
  if (!isWellFormed(shown)) return null
  for (const kid of node.kids) {
    const part = textBelow(kid)
    if (part === null) return null
    shown += part
  }
  return shown
})

/** Only foreign operations can have cut a pair. */
const repairedText = /* @__PURE__ */ memoByIdentity((root: Node<string>) => wellFormed(joinedSpans(root)))

function joinedSpans(node: Node<string>): string {
  let shown = ''
  eachSpan(node, ({ isLive, content }) => {
    if (isLive) shown += content
  })
  return shown
}
