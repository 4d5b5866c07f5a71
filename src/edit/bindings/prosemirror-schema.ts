/**
 * Translates the nodes, marks and attributes of a ProseMirror schema to the shared format, and back.
 */

import { DOMSerializer, Fragment, Mark, type MarkType, type Node, type NodeType, type Schema } from 'prosemirror-model'
import { isPlainObject, type Json, valuesEqual } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import { asSet, compact, isScriptUrl, objectUnit, readShape, type Shape, type Values } from '../blocks'
import type { Span } from '../blocks-lines'

/** Stored content that the editor's schema cannot display. It is kept in the document. */
export interface UnknownContent {
  readonly kind: 'block' | 'embed' | 'mark' | 'attribute'
  /** The stored name, such as `callout` or `heading.textAlign`. */
  readonly name: string
}

/** One schema in terms of the shared format. */
export interface Translator {
  readonly nodes: ReadonlyMap<string, NodeType>
  readonly report: (kind: UnknownContent['kind'], name: string) => undefined
  readonly knowsMark: (name: string) => boolean
  readonly canOverlap: (name: string) => boolean
  readonly isCode: (name: string) => boolean
  readonly shapeOf: (node: Node) => Shape
  readonly spansOf: (content: Fragment) => Span[]
  /** Returns a node without content, or undefined if the schema has no such node. */
  readonly nodeOf: (shape: Shape, parent: NodeType) => Node | undefined
  /** Returns inline content with one character or node for each stored character. */
  readonly inlineOf: (spans: readonly Span[], parent: NodeType) => Fragment
}

const none: Values = /* @__PURE__ */ Object.freeze({})

const usualNames: Readonly<Record<string, string>> = {
  strong: 'bold',
  em: 'italic',
  strikethrough: 'strike',
  'orderedList.order': 'start',
}

/**
 * `names` overrides the stored names. `document` must be inert: attributes are tried out in it. Without one, all pass.
 */
export function translator(
  schema: Schema,
  names: Readonly<Record<string, string>> | undefined,
  document: Document | undefined,
  report: Translator['report'],
): Translator {
  const plain = schema.nodes.paragraph ?? Object.values(schema.nodes).find(type => type.isTextblock)
  const renamed = new Map(Object.entries({ ...usualNames, [`${plain?.name}`]: 'paragraph', ...names }))
  const nameOf = memoByIdentity(
    ({ name }: NodeType | MarkType): string =>
      renamed.get(name) ?? name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()),
  )
  const byName = <T extends NodeType | MarkType>(types: Record<string, T>): Map<string, T> =>
    new Map(Object.values(types).map(type => [nameOf(type), type]))
  const nodes = byName(schema.nodes)
  const marks = byName(schema.marks)
  const attrNames = memoByIdentity((type: NodeType | MarkType): [stored: string, own: string][] =>
    Object.keys(type.spec.attrs ?? {}).map(name => [renamed.get(`${nameOf(type)}.${name}`) ?? name, name]),
  )
  const made = new Map<string, Node | Mark | undefined>()

  function attrsOf({ type, attrs }: Node | Mark): Values {
    const set = attrNames(type).filter(([, own]) => !valuesEqual(type.spec.attrs?.[own]?.default, attrs[own]))
    return set.length > 0
      ? JSON.parse(JSON.stringify(Object.fromEntries(set.sort().map(([name, own]) => [name, attrs[own]]))))
      : {}
  }

  function renders(part: Node | Mark): boolean {
    try {
      const filled = part instanceof Mark ? part : part.type.createAndFill(part.attrs)
      const spec = part.type.spec.toDOM?.(filled as Node & Mark, true)
      return !Array.isArray(spec) || !!DOMSerializer.renderSpec(document as Document, spec)
    } catch {
      return false
    }
  }

  /** Returns undefined if the attributes are unsafe, or make the schema throw. */
  function attempt(type: NodeType | MarkType, entries: readonly (readonly [string, Json])[]): Node | Mark | undefined {
    try {
      if (entries.some(([name, value]) => /(href|src|url|link)$/i.test(name) && isScriptUrl(`${value}`)))
        return undefined
      const json = { type: type.name, attrs: Object.fromEntries(entries) }
      const result = 'isBlock' in type ? schema.nodeFromJSON(json) : schema.markFromJSON(json)
      // A node that also fails with its default attributes lacks only content.
      return document && entries[0] && !renders(result) && renders(type.create({})) ? undefined : result
    } catch {
      return undefined
    }
  }

  function create(type: NodeType | MarkType, attrs: Values): Node | Mark | undefined {
    const key = attrs === none ? type.name : type.name + JSON.stringify(attrs)
    if (made.has(key)) return made.get(key)
    const own = new Map(attrNames(type))
    const known = Object.entries(attrs).flatMap(([name, value]) => {
      const found = own.get(name) ?? report('attribute', `${nameOf(type)}.${name}`)
      return found ? [[found, value] as const] : []
    })
    let result = attempt(type, known)
    // A node is worth showing without a bad attribute; a link without its address is not.
    if ('isBlock' in type) {
      for (const bad of known)
        result ??= attempt(
          type,
          known.filter(entry => entry !== bad),
        )
      result ??= attempt(type, [])
    }
    if (made.size > 5000) made.clear()
    made.set(key, result)
    return result
  }

  function valuesOf(set: readonly Mark[]): Values {
    if (set.length === 0) return none
    const values: Record<string, Json> = {}
    for (const mark of set) {
      const name = nameOf(mark.type)
      const attrs = attrsOf(mark)
      const keys = Object.keys(attrs).join()
      const value = (name === 'link' && keys === 'href' && attrs.href) || !keys || attrs
      values[name] = Object.hasOwn(values, name) ? asSet([values[name] as Json, value].flat()) : value
    }
    return values
  }

  function marksOf(values: Values, parent: NodeType): readonly Mark[] {
    let set = Mark.none
    marks.forEach((type, name) => {
      const stored = values[name]
      if (!stored || !parent.allowsMarkType(type)) return
      for (const value of Array.isArray(stored) ? stored : [stored]) {
        const first = name === 'link' ? 'href' : attrNames(type)[0]?.[0]
        const attrs = isPlainObject(value) ? (value as Values) : first && value !== true ? { [first]: value } : none
        set = ((create(type, attrs) ?? report('mark', name)) as Mark | undefined)?.addToSet(set) ?? set
      }
    })
    return set
  }

  function shapeOf(node: Node): Shape {
    if (node.isBlock && node.marks.length + attrNames(node.type).length === 0) return { type: nameOf(node.type) }
    const extra = node.isInline ? { $content: spansOf(node.content) as never } : { $marks: valuesOf(node.marks) }
    return compact<Shape>({ type: nameOf(node.type), attrs: { ...attrsOf(node), ...compact<Values>(extra) } })
  }

  function spansOf({ content }: Fragment): Span[] {
    return content.map(node => ({
      text: node.text ?? objectUnit,
      marks: node.isText ? valuesOf(node.marks) : { ...valuesOf(node.marks), embed: shapeOf(node) },
    }))
  }

  function nodeOf(shape: Shape, parent: NodeType): Node | undefined {
    const type = nodes.get(shape.type)
    if (type?.isBlock && !shape.attrs) return create(type, none) as Node | undefined
    const { $content, $marks, ...attrs } = shape.attrs ?? none
    const node = type && (create(type, attrs) as Node | undefined)
    if (!node?.isInline) return node?.mark(marksOf(Object($marks), parent))
    const spans = [$content]
      .flat()
      .map(Object)
      .filter(span => span.text && typeof span.text === 'string' && span.marks)
    const content = inlineOf(spans, node.type)
    return node.type.validContent(content) ? node.copy(content) : undefined
  }

  function inlineOf(spans: readonly Span[], parent: NodeType): Fragment {
    const content: Node[] = []
    for (const { text, marks: values } of spans) {
      const set = marksOf(values, parent)
      const shape = values.embed ? readShape(values.embed) : undefined
      const node = shape && nodeOf(shape, parent)
      if (node?.isInline && parent.contentMatch.matchType(node.type))
        for (const unit of text) content.push(unit === objectUnit ? node.mark(set) : schema.text(unit, set))
      else {
        if (shape) report('embed', shape.type)
        content.push(schema.text(text, set))
      }
    }
    // `slice` drops the spare capacity.
    return Fragment.from(content.slice())
  }

  return {
    nodes,
    report,
    knowsMark: name => name === 'block' || name === 'embed' || marks.has(name) || !!report('mark', name),
    canOverlap: name => marks.get(name)?.excludes(marks.get(name) as MarkType) === false,
    isCode: name => nodes.get(name)?.whitespace === 'pre',
    shapeOf,
    spansOf,
    nodeOf,
    inlineOf,
  }
}
