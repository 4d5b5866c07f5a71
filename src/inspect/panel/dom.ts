/**
 * Updates elements in place from a description, so that focus, selection and scrolling survive.
 *
 * Strings only ever become text nodes and attribute values. No markup is parsed.
 */

/** Attributes and listeners. An element with another `key` is replaced. */
type Props = Readonly<Record<string, string | boolean | undefined | ((event: never) => void)>>

export interface Tag {
  readonly name: string
  readonly props: Props
  readonly children: readonly Child[]
}

/** An absent child keeps its position, so the elements after it stay. */
export type Child = Tag | string | false | undefined

export const tag = (name: string, props: Props, ...children: readonly Child[]): Tag => ({ name, props, children })

const drawn = /* @__PURE__ */ new WeakMap<Node, Tag>()

export function drawChildren(parent: Node, children: readonly Child[]): void {
  const old = Array.from(parent.childNodes)
  for (const [i, child] of children.entries()) {
    const node = typeof child === 'object' ? drawTag(old[i], child) : drawText(old[i], child || '')
    if (i >= old.length) parent.appendChild(node)
    else if (node !== old[i]) old[i]?.replaceWith(node)
  }
  for (const node of old.slice(children.length)) node.remove()
}

function drawText(old: Node | undefined, text: string): Node {
  if (old === undefined || drawn.has(old)) return document.createTextNode(text)
  if (old.nodeValue !== text) old.nodeValue = text
  return old
}

function drawTag(old: Node | undefined, next: Tag): Node {
  const last = old && drawn.get(old)
  const isKept = last?.name === next.name && last.props.key === next.props.key
  const element = isKept ? (old as Element) : document.createElement(next.name)
  const before = isKept ? last.props : {}
  // The value of a select needs its options.
  drawChildren(element, next.children)
  for (const name of Object.keys({ ...before, ...next.props })) {
    const value = next.props[name]
    if (name === 'key') continue
    if (/^(on|value$|checked$)/.test(name)) {
      if (Reflect.get(element, name) !== value) Reflect.set(element, name, value ?? null)
    } else if (value === undefined || value === false) element.removeAttribute(name)
    else if (value !== before[name]) element.setAttribute(name, value === true ? '' : String(value))
  }
  drawn.set(element, next)
  return element
}
