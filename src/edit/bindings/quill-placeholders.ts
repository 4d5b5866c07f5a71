/** Quill nodes (blots) that stand in for stored content that Quill cannot display. */

import type Quill from 'quill'
import type { Parchment } from 'quill'
import { objectUnit, type Shape } from '../blocks'

/** The blot for line breaks and unknown inline objects. */
export const inlinePlaceholder = 'meldkit-embed'

/** The blot for rules, and for images that are blocks. */
export const blockPlaceholder = 'meldkit-block'

/**
 * Registers blots for content that Quill has no format for. Their value holds the stored type and attributes, so those
 * survive cut and paste.
 */
export function registerPlaceholders(quill: Quill): void {
  const library = quill.constructor as typeof Quill
  for (const [name, tag, base] of [
    [inlinePlaceholder, 'SPAN', library.import('parchment').EmbedBlot],
    [blockPlaceholder, 'DIV', library.import('blots/block/embed')],
  ] as [string, string, typeof Parchment.EmbedBlot][]) {
    if (quill.scroll.query(name)) continue
    class Placeholder extends base {
      static override create(shape: Shape): Node {
        const node = document.createElement(tag)
        node.className = name
        node.contentEditable = 'false'
        node.dataset.shape = JSON.stringify(shape)
        if (tag === 'SPAN') node.append(shape.type === 'hardBreak' ? '\n' : objectUnit)
        else if (shape.type !== 'image') node.append(document.createElement('hr'))
        else node.append((library.import('formats/image') as typeof base).create(shape.attrs?.src))
        return node
      }

      static override value(node: HTMLElement): unknown {
        try {
          return JSON.parse(node.dataset.shape ?? '')
        } catch {
          // Pasted HTML can hold anything.
          return {}
        }
      }
    }
    quill.options.registry.register(Object.assign(Placeholder, { blotName: name, className: name }))
  }
}
