/**
 * The value of a text. Each node of the tree caches its string, so after an edit only one path is joined again.
 *
 * Engines join and slice long strings without copying them. So the first read makes one string, and gives each node a
 * slice of it.
 */
import { isWellFormed } from '../../../clocks/replica-id'
import { eachSpan, type Node } from '../span-tree'
import type { SequenceState } from '../state'
import { wellFormed } from './unicode'

/** The text of each node. A node that has half of a surrogate pair is left out, and so are the nodes above it. */
const texts = /* @__PURE__ */ new WeakMap<Node<string>, string>()
/** The texts with lone surrogates replaced. Only a faulty peer's edits split a pair. */
const repaired = /* @__PURE__ */ new WeakMap<Node<string>, string>()

/** Returns the text that a state shows. O(log n) after an edit. */
export function viewText({ root }: SequenceState<string>): string {
  const known = repaired.get(root) ?? textBelow(root)
  if (known === undefined) repaired.set(root, wellFormed(joinedSpans(root)))
  return known ?? (repaired.get(root) as string)
}

/** Returns true if the text of a tree has been read. */
export const wasRead = (root: Node<string>): boolean => texts.has(root)

/** `whole` is the text of the node, if its parent has computed it. */
function textBelow(node: Node<string>, whole?: string): string | undefined {
  const known = texts.get(node)
  if (known !== undefined) return known
  const children = node.kids
  const text = whole ?? (children.some(child => texts.has(child)) ? undefined : joinedSpans(node))
  if (node.height === 0 && !isWellFormed(text as string)) return undefined
  let joined = ''
  for (const child of children) {
    const part = textBelow(child, text?.slice(joined.length, joined.length + child.visible))
    if (part === undefined) return undefined
    joined += part
  }
  texts.set(node, text ?? joined)
  return text ?? joined
}

function joinedSpans(node: Node<string>): string {
  let shown = ''
  eachSpan(node, ({ isLive, content }) => {
    if (isLive) shown += content
  })
  return shown
}

/** Returns the units `from … to - 1` of the text, without reading the rest. O(log n) after an edit. */
export function textBetween(state: SequenceState<string>, from: number, to: number): string {
  return sliceBelow(state.root, from, to) ?? viewText(state).slice(from, to)
}

function sliceBelow(node: Node<string>, from: number, to: number): string | undefined {
  if (from <= 0 && to >= node.visible) return textBelow(node)
  let shown = ''
  let at = 0
  for (const { isLive, content, length } of node.spans) {
    if (isLive && at < to && at + length > from) shown += (content as string).slice(Math.max(0, from - at), to - at)
    if (isLive) at += length
  }
  if (!isWellFormed(shown)) return undefined
  for (const child of node.kids) {
    const part = at < to && at + child.visible > from ? sliceBelow(child, from - at, to - at) : ''
    if (part === undefined) return undefined
    shown += part
    at += child.visible
  }
  return shown
}
