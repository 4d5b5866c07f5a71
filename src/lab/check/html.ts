/**
 * The self-contained HTML page around histories and timelines.
 *
 * Histories are untrusted. All their text goes through `escapeHtml`, and the page's CSP forbids loading anything.
 */

import { numberText } from './report-text'

export interface Page {
  readonly title: string
  readonly body: string
  readonly style: string
  readonly script: string
}

/** The page as HTML. `title` is escaped here; `body` is HTML already. */
export function htmlPage({ title, body, style, script }: Page): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escapeHtml(title)}</title>
<style>
${palette}${prose}${style}</style>
</head>
<body>
${body}
<script>
${script}</script>
</body>
</html>
`
}

/** Escapes content and quoted attributes. HTML forbids control characters, so they become symbols such as ␀. */
export function escapeHtml(text: string): string {
  return text
    .replace(/[&<>"']/g, character => entities[character as keyof typeof entities])
    .replace(forbidden, character => String.fromCharCode(0x2400 + (character.charCodeAt(0) & 0x1f)))
}

/** Renders a definition list. Names and values must already be HTML. */
export function factsHtml(facts: Readonly<Record<string, number | string>>): string {
  const items = Object.entries(facts).map(
    ([name, value]) => `<div><dt>${name}</dt><dd>${typeof value === 'number' ? numberText(value) : value}</dd></div>`,
  )
  return tag('dl.facts', {}, items.join(''))
}

type Attributes = Readonly<Record<string, string | number | undefined>>

const classAttribute = (classes: string): string => classes && ` class="${classes}"`

/**
 * Renders an element, such as `tag('path.lane', { d })`. The part after the dot is its class. Without children it is
 * self-closing. Nothing is escaped.
 */
export function tag(selector: string, attributes: Attributes, ...children: readonly (string | number)[]): string {
  const dot = selector.indexOf('.')
  const name = dot < 0 ? selector : selector.slice(0, dot)
  let html = `<${name}${classAttribute(selector.slice(name.length + 1))}`
  for (const key in attributes) if (attributes[key] !== undefined) html += ` ${key}="${attributes[key]}"`
  if (children.length === 0) return `${html}/>`
  html += '>'
  for (const child of children) html += child
  return `${html}</${name}>`
}

/** Renders an element around untrusted text. */
export const textTag = (selector: string, text: string, attributes: Attributes = {}): string =>
  tag(selector, attributes, escapeHtml(text))

export const noteHtml = (text: string): string => textTag('p.note', text)
/** This and `textSvg` bypass `tag`, because a timeline has thousands of each. */
export const pathSvg = (classes: string, d: string): string => `<path${classAttribute(classes)} d="${d}"/>`
export const textSvg = (classes: string, x: number, y: number, text: string | number): string =>
  `<text${classAttribute(classes)} x="${x}" y="${y}">${escapeHtml(String(text))}</text>`
export const rectSvg = (
  classes: string,
  x: number,
  y: number,
  width: number,
  height: number,
  more?: Attributes,
): string => tag(`rect.${classes}`, { x, y, width, height, ...more })

/** The main heading of a page. `tone` is its class. */
export type Heading = readonly [title: string, tone: 'good' | 'bad' | '']

export function headerHtml(kicker: string, [title, tone]: Heading, ...parts: readonly string[]): string {
  return [
    '<header class="intro">',
    textTag('p.kicker', kicker),
    textTag(`h1.${tone}`, title),
    ...parts,
    '</header>',
  ].join('\n')
}

const policy = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'"

const entities = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', "'": '&#39;' } as const

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what must not reach a page.
const forbidden = /[\u0000-\u0008\u000b-\u001f]/g

/** Each color also has a distinct shape in the diagrams, for color-blind readers. */
const palette = `:root {
  --paper: #fcfbf8; --raised: #f3f1ec; --ink: #24272c; --soft: #676b73; --faint: #e4e1da; --line: #bcb8af;
  --message: #4b6c9e; --copy: #2b7f78; --late: #83589f; --lost: #9a5b22; --fault: #b3700a; --wash: #b3700a1c;
  --bad: #c02f2b; --badwash: #c02f2b14; --good: #23794d; --bar: #dfe6ee; --baredge: #8598b3;
}
@media (prefers-color-scheme: dark) {
  :root {
    --paper: #15171b; --raised: #1d2025; --ink: #e3e1dc; --soft: #969aa3; --faint: #292d33; --line: #4b5059;
    --message: #8db0e4; --copy: #62c0b6; --late: #c59be3; --lost: #dd9f62; --fault: #e0a23c; --wash: #e0a23c1f;
    --bad: #f2706a; --badwash: #f2706a1c; --good: #64c393; --bar: #28313d; --baredge: #6d84a5;
  }
}
`

const prose = `* { box-sizing: border-box; }
body { margin: 0; background: var(--paper); color: var(--ink); width: max-content; min-width: 100%;
  font: 15px/1.55 ui-sans-serif, system-ui, -apple-system, "Segoe UI", Roboto, sans-serif; }
.intro { max-width: 76ch; padding: 36px 32px 8px; position: sticky; left: 0; width: 100vw; }
.kicker { margin: 0; color: var(--soft); font-size: 13px; letter-spacing: .02em; }
h1 { margin: 4px 0 10px; font-size: 25px; line-height: 1.25; \
font-weight: 620; letter-spacing: -.012em; overflow-wrap: anywhere; }
h1.bad { color: var(--bad); }
h1.good { color: var(--good); }
h2 { margin: 26px 0 4px; font-size: 15px; font-weight: 620; }
p { margin: 0 0 10px; max-width: 72ch; overflow-wrap: anywhere; white-space: pre-line; }
.note { color: var(--soft); font-size: 13px; }
.intro ol { margin: 0 0 12px; padding: 0; list-style: none; }
.intro li { display: flex; gap: 9px; align-items: baseline; margin: 3px 0; }
code, pre, .mono { font: 12.5px/1.5 ui-monospace, "SF Mono", \
"Cascadia Mono", Menlo, Consolas, "DejaVu Sans Mono", monospace; }
code { overflow-wrap: anywhere; }
a { color: inherit; text-decoration-color: var(--line); text-underline-offset: 3px; }
.number { flex: none; display: inline-block; min-width: 19px; \
height: 19px; padding: 0 5px; border-radius: 10px; text-align: center;
  font: 600 11.5px/19px ui-sans-serif, system-ui, sans-serif; background: var(--bad); color: var(--paper); }
.facts { display: flex; flex-wrap: wrap; gap: 6px 30px; margin: 14px 0 6px; }
.facts dt { color: var(--soft); font-size: 12px; }
.facts dd { margin: 0; font-variant-numeric: tabular-nums; }
.chips { display: flex; flex-wrap: wrap; gap: 5px; padding: 0; margin: 10px 0; list-style: none; }
.chips li { display: block; padding: 0 9px; border: 1px solid var(--faint); \
border-radius: 10px; font-size: 12.5px; background: var(--raised); }
.chips b { font-weight: 600; color: var(--fault); }
details { margin: 8px 0; }
summary { cursor: pointer; color: var(--soft); font-size: 13.5px; }
summary:hover { color: var(--ink); }
pre { margin: 8px 0; padding: 12px 14px; max-height: 320px; overflow: auto; \
background: var(--raised); border-radius: 6px; white-space: pre-wrap; overflow-wrap: anywhere; }
button { font: inherit; font-size: 12.5px; color: var(--ink); background: var(--raised); \
border: 1px solid var(--line); border-radius: 5px; padding: 2px 11px; cursor: pointer; }
:focus-visible { outline: 2px solid var(--message); outline-offset: 2px; }
svg { display: block; }
text { font: 11px ui-monospace, "SF Mono", "Cascadia Mono", \
Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: var(--ink);
  paint-order: stroke; stroke: var(--paper); stroke-width: 3px; stroke-linejoin: round; }
`
