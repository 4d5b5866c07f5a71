/**
 * Reads the CSS declarations that matter to an import. Their number and length are bounded for each element.
 */

import { unescaped } from './css-syntax'

/** Values in lower case, by property. */
export type Style = Readonly<Record<string, string>>

/** The declarations of one rule or `style` attribute. */
export interface Declarations {
  readonly normal: Style
  readonly important: Style
  /** Custom properties, such as `--gap`. They are kept apart, because their number has no bound. */
  readonly variables?: Declarations
}

export const valueLengthMax = 200

/** Evernote describes its blocks in properties of its own, with one dash or two. They are not inherited. */
const evernote = /^--?(en-(todo|checked|codeblock|syntaxlanguage))$/

const properties: readonly RegExp[] = [
  /^(font(-(weight|style|size|family))?|text-(decoration(-line)?|underline|line-through|align|indent))$/,
  /^(color|background(-color)?|vertical-align|list-style(-type)?|margin(-left)?|direction)$/,
  /^(transform|(-webkit-)?background-clip)$/,
  /^(display|(content-)?visibility|opacity|overflow(-[xy])?|(max-)?(height|width)|clip(-path)?|position|left|top)$/,
  /^mso-(list|hide|element|special-character|text-raise|level-(number-format|start-at))$/,
  evernote,
]

/** An invalid value must not override one that hides an element. */
function isValid(name: string, value: string): boolean {
  // Word marks the old value of a tracked change with !msorm.
  if (!value || value.includes('!')) return false
  if (value.includes('var(')) return true
  if (name === 'visibility') return /^(visible|hidden|collapse|inherit|initial|unset|revert)$/.test(value)
  const displays =
    /^(none|block|inline|flex|grid|flow|table|list-item|contents|ruby|-webkit|initial|inherit|unset|revert)\b/
  return name !== 'display' || displays.test(value)
}

/** The shorthand resets the weight and the style, unless they come before its size. */
function fontOf(value: string): Style {
  const size =
    /(?:^| )([\d.]+(?!deg)[a-z%]+|0|(?:x+-)?(?:small|large)(?:e?r)?|medium|\w+\(.*\))(?: ?\/ ?\S+)? (.+)/.exec(value)
  if (!size) return {}
  const words = value.slice(0, size.index).split(' ')
  return {
    'font-weight': words.find(word => /^(bold|bolder|lighter|\d+)$/.test(word)) ?? 'normal',
    'font-style': words.find(word => word === 'italic' || word === 'oblique') ?? 'normal',
    'font-size': size[1] as string,
    'font-family': size[2] as string,
  }
}

function longhands(name: string, value: string): Style {
  switch (name) {
    case 'font':
      return fontOf(value)
    case 'text-decoration':
      return { 'text-decoration-line': value }
    case 'background':
      return { 'background-color': value }
    case 'list-style':
      return { 'list-style-type': value }
    case 'overflow':
      return { 'overflow-x': value, 'overflow-y': value }
    case 'margin': {
      const [top = '', right = top, , left = right] = value.split(' ')
      return { 'margin-left': left }
    }
    default:
      return { [name]: value }
  }
}

/** Returns the known declarations among statements, or undefined if there are none. */
export function declarationsOf(statements: readonly string[]): Declarations | undefined {
  const known: Declarations = { normal: {}, important: {} }
  const variables: Declarations = { normal: {}, important: {} }
  const used = new Set<Declarations>()
  for (const statement of statements) {
    const colon = statement.indexOf(':')
    const name = unescaped(statement.slice(0, colon)).trim().toLowerCase().replace(evernote, '-$1')
    const target = name.startsWith('--') ? variables : properties.some(pattern => pattern.test(name)) && known
    if (colon < 0 || !target) continue
    const written = unescaped(statement.slice(colon + 1))
      .replace(/\s+/g, ' ')
      .toLowerCase()
    const plain = written.replace(/! ?important$/, '')
    const value = plain.trim().slice(0, valueLengthMax)
    if (!isValid(name, value)) continue
    used.add(target)
    Object.assign(plain === written ? target.normal : target.important, longhands(name, value))
  }
  if (used.has(variables)) return { ...known, variables }
  return used.has(known) ? known : undefined
}
