/**
 * Parses CSS in one pass. Like a browser, it skips what is malformed and never throws.
 */

/** A whole style sheet, a `style` attribute, or the braces after a selector or an at-rule. */
export interface CssBlock {
  /** The text before the opening brace. */
  readonly prelude: string
  /** Declarations, and at-rules without braces. */
  readonly statements: string[]
  readonly blocks: CssBlock[]
}

/** Returns the last offset of the string, escape or single character at an offset. */
function tokenEnd(css: string, start: number): number {
  const first = css[start]
  if (first === '\\') return start + 1
  if (first !== '"' && first !== "'") return start
  let end = start + 1
  while (end < css.length && css[end] !== first && css[end] !== '\n') end += css[end] === '\\' ? 2 : 1
  return end
}

function depthAfter(character: string | undefined, depth: number): number {
  if (character === '(' || character === '[') return depth + 1
  return depth > 0 && (character === ')' || character === ']') ? depth - 1 : depth
}

/** Returns the blocks and statements of CSS, without comments. */
export function parseCss(css: string): CssBlock {
  const root: CssBlock = { prelude: '', statements: [], blocks: [] }
  const open: CssBlock[] = []
  let pending = ''
  let from = 0
  let depth = 0
  const endAt = (to: number): void => {
    const block = open.at(-1) ?? root
    // Word wraps its style sheets in an HTML comment.
    const text = (pending + css.slice(from, to)).replace(/<!--|-->/g, '').trim()
    if (css[to] === '{') {
      const inner = { prelude: text, statements: [], blocks: [] }
      block.blocks.push(inner)
      open.push(inner)
    } else if (text) block.statements.push(text)
    if (css[to] === '}') open.pop()
    pending = ''
    from = to + 1
  }
  for (let i = 0; i < css.length; i++) {
    const character = css[i]
    depth = depthAfter(character, depth)
    if (character === '/' && css[i + 1] === '*') {
      pending += css.slice(from, i)
      const end = css.indexOf('*/', i + 2)
      i = end < 0 ? css.length : end + 1
      from = i + 1
    } else if (depth === 0 && (character === ';' || character === '{' || character === '}')) endAt(i)
    else i = tokenEnd(css, i)
  }
  endAt(css.length)
  return root
}

/** Splits a text before each of the given characters, unless it is escaped, quoted or in brackets. */
export function splitBefore(characters: string, text: string): string[] {
  const parts: string[] = []
  let from = 0
  let depth = 0
  for (let i = 0; i < text.length; i = tokenEnd(text, i) + 1) {
    if (depth === 0 && i > from && characters.includes(text[i] as string)) {
      parts.push(text.slice(from, i))
      from = i
    }
    depth = depthAfter(text[i], depth)
    // A space ends a hexadecimal escape, and is part of it.
    const hex = text[i] === '\\' && /^[\da-f]{1,6} ?/i.exec(text.slice(i + 1, i + 8))
    if (hex) i += hex[0].length
  }
  parts.push(text.slice(from))
  return parts
}

/** Resolves escapes such as `\:` and `\31 `. */
export function unescaped(text: string): string {
  return text.replace(/\\(?:([\da-f]{1,6}) ?|(.))/gi, (_, hex: string, character?: string) => {
    return character ?? String.fromCodePoint(Math.min(Number.parseInt(hex, 16), 0x10ffff))
  })
}

/** Returns a length in pixels, for a font of 16 pixels. Returns NaN for any other value. */
export function pixels(length: string | undefined): number {
  if (!length) return Number.NaN
  const [, number, unit = 'px'] = /^([+-]?[\d.]+)(px|pt|r?em|ex|in|cm|mm|%)?$/.exec(length) ?? []
  const sizes = { px: 1, pt: 4 / 3, em: 16, rem: 16, ex: 8, in: 96, cm: 37.8, mm: 3.78, '%': 0.16 }
  return Number(number) * sizes[unit as keyof typeof sizes]
}
