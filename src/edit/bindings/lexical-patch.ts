/** Patches nodes. */

import { $isElementNode, $isTextNode, type ElementNode, type LexicalNode } from 'lexical'
import { commonItems, differingRange } from '../blocks-match'
import { $propertiesOf, $typeOf } from './lexical-shapes'

type Described = { readonly node: LexicalNode; readonly kind: string; readonly text: string }

function $describe(node: LexicalNode): Described {
  return { node, kind: node.getType() + JSON.stringify($propertiesOf(node)), text: node.getTextContent() }
}

/**
 * Makes the children `older`, which follow the child `after` or come first, equal to `newer`. Matching nodes stay, with
 * their keys, DOM and components.
 */
export function $patch(
  parent: ElementNode,
  after: LexicalNode | null,
  older: LexicalNode[],
  newer: LexicalNode[],
): void {
  const [a, b] = [older.map($describe), newer.map($describe)]
  const result = [...newer]
  const $keep = (from: number, to: number): void => {
    const [{ node, text }, wanted] = [a[from], b[to]] as [Described, Described]
    if ($isElementNode(node)) $patch(node, null, node.getChildren(), (wanted.node as ElementNode).getChildren())
    else if ($isTextNode(node) && text !== wanted.text) node.setTextContent(wanted.text)
    result[to] = node
  }
  let [i, j] = [0, 0]
  for (const [from, to] of [
    ...commonItems(a, b, (x, y) => x.kind === y.kind && x.text === y.text),
    [a.length, b.length] as const,
  ]) {
    for (const [x, y] of commonItems(a.slice(i, from), b.slice(j, to), (x, y) => x.kind === y.kind)) $keep(i + x, j + y)
    if (from < a.length) $keep(from, to)
    i = from + 1
    j = to + 1
  }
  const grown = result.length - older.length
  const [start, end] = differingRange(older.length, grown, (i, j) => older[i] === result[j])
  if (start < end || grown > 0)
    parent.splice((after?.getIndexWithinParent() ?? -1) + 1 + start, end - start, result.slice(start, end + grown))
  $number(parent)
}

/** Numbers the items of a list, which a transform does for local edits. */
export function $number(list: ElementNode): ElementNode {
  if ($typeOf(list) !== 'list') return list
  let value = Number($propertiesOf(list).start)
  for (const item of list.getChildren() as (ElementNode & { getValue(): number; setValue(value: number): void })[]) {
    if (item.getValue() !== value) item.setValue(value)
    if (item.getFirstChild()?.getType() !== list.getType()) value++
  }
  return list
}
