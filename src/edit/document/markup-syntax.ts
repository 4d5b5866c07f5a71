/**
 * The stored forms of Markdown's extensions. See docs/editors/markdown.md.
 *
 * Formulas, footnote references and alert markers are stored as their source text with the mark `markdown`. So every
 * editor shows them, and users can edit them. Edits can break that text or extend the mark, so each read checks it.
 */

import { compact, type Values } from '../blocks'
import type { Span } from '../blocks-lines'

/** The source text for each value of the mark `markdown`. Each search ends at the next possible start. */
export const syntaxes = {
  math: [
    /\$\$(?:[^$\\`\ufffc]|\\[^\ufffc]|\$(?!\$)){1,10000}\$\$/.source,
    /\$`[^`\ufffc]+`\$/.source,
    /\$(?!\s)(?:[^$\\`\ufffc]|\\[^\ufffc]){1,10000}(?<!\s)\$/.source,
  ].join('|'),
  footnoteReference: /\[\^[^\s[\]\ufffc]+\]/.source,
  alert: /^\[![\w-]+\]/.source,
} as const

/** Returns the label of `[^label]` or `[!label]`. */
export const labelOf = (source: string): string => source.slice(2, -1)

/** Returns the form in which footnote labels are compared. */
export const footnoteKey = (label: unknown): string => `${label}`.toLowerCase()

/**
 * Gives each valid piece of syntax one span, with the marks of its first character. Other text loses the mark
 * `markdown`. `footnotes` holds the keys of the defined ones.
 */
export function withSyntax(spans: readonly Span[], footnotes: ReadonlySet<string>, startsQuote: boolean): Span[] {
  const result: Span[] = []
  for (let from = 0, to = 0; from < spans.length; from = to) {
    const kind = spans[from]?.marks.markdown as keyof typeof syntaxes | undefined
    to++
    if (!kind) {
      result.push(spans[from] as Span)
      continue
    }
    while (spans[to]?.marks.markdown === kind) to++
    const run = spans.slice(from, to)
    const text = run.map(span => span.text).join('')
    const isValid = ([source]: RegExpMatchArray): boolean =>
      kind === 'alert' ? startsQuote && from === 0 : kind === 'math' || footnotes.has(footnoteKey(labelOf(source)))
    const matches = [...text.matchAll(new RegExp(`(?<!\\\\)(?:${syntaxes[kind]})`, 'g'))].filter(isValid).reverse()
    let at = 0
    let end = 0
    for (const { text: own, marks } of run) {
      const { markdown: _, ...plain } = marks
      for (end += own.length; at < end; ) {
        const next = matches.at(-1)?.index ?? end
        const span =
          next === at
            ? { text: matches.pop()?.[0] as string, marks: kind === 'alert' ? { markdown: kind } : marks }
            : { text: text.slice(at, Math.min(next, end)), marks: plain }
        result.push(span)
        at += span.text.length
      }
    }
  }
  return result
}

/** Returns the language that the text after an opening fence names. */
export const languageOf = (info: string): string => /^[\w#+.-]*/.exec(info)?.[0] as string

/** The language of the code between each of the special fences. */
export const fenceLanguages: ReadonlyMap<unknown, string> = /* @__PURE__ */ new Map([
  ['---', 'yaml'],
  ['+++', 'toml'],
  ['$$', 'math'],
])

/** Returns the front matter that a source starts with. Text between two rules counts only if it starts like data. */
export function frontMatterOf(source: string): { readonly fence: string; readonly lines: string[] } | undefined {
  const [opening, fence] = /^(---|\+\+\+)[ \t]*(?=\n)/.exec(source) ?? []
  if (!opening || !fence) return undefined
  const end = source.search(fence === '---' ? /\n(---|\.\.\.)[ \t]*(\n|$)/ : /\n\+\+\+[ \t]*(\n|$)/)
  if (end < 0) return undefined
  const lines = source.slice(opening.length, end).split('\n').slice(1)
  const first = lines.map(line => line.trim()).find(line => /^[^#]/.test(line)) ?? ''
  const isSetApart = !lines[0]?.trim() && !lines.at(-1)?.trim() && !/^[a-z_][\w-]*:/.test(first)
  const isYaml = /^(\{|[^*>`[][^:]*(:[^\s:]+){0,9}:(\s|$)|[\w-]+:(?!\/))/.test(first) && !isSetApart
  return (fence === '---' ? isYaml : /^$|^\[|=/.test(first)) ? { fence, lines } : undefined
}

/** Returns true for a line that display math cannot hold. `index` counts from the line after the opening `$$`. */
export function endsMath(line: string, index: number): boolean {
  return /\$\$|^\s*```/.test(line) || (index === 0 && !line.trim())
}

/** Leaves out the attributes of a code block that Markdown would not read back. */
export function markdownFence({ fence, info, language }: Values, lines: readonly string[], isFirst: boolean): Values {
  const fits =
    fence === '$$'
      ? !lines.some(endsMath)
      : fence && isFirst && frontMatterOf([fence, ...lines, fence].join('\n'))?.lines.length === lines.length
  return compact<Values>(fits ? { language, fence } : { language, info })
}
