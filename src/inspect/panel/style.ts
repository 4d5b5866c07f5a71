/** The panel's style sheet. */

/** A strict Content Security Policy allows a constructed sheet. Older browsers and jsdom get an element. */
export function addStyle(root: ShadowRoot): void {
  if (root.adoptedStyleSheets === undefined) {
    root.appendChild(document.createElement('style')).textContent = css()
    return
  }
  const sheet = new CSSStyleSheet()
  sheet.replaceSync(css())
  root.adoptedStyleSheets = [sheet]
}

const dark = `color-scheme: dark; --back: #16191f; --raised: #242932; --line: #39404c; --text: #e6e9ee; --note: #a3adbb;
  --accent: #82b1ff; --good: #7ee2a0; --good-back: #153522; --warn: #f5cd6b; --warn-back: #3b2f10;
  --bad: #ff9d97; --bad-back: #471d1d;`

const css = (): string => `
:host { all: initial !important; display: contents !important }
* { box-sizing: border-box }
.root { color-scheme: light; --back: #fff; --raised: #f1f3f6; --line: #d5dae1; --text: #1c2128; --note: #566070;
  --accent: #0b5cd5; --good: #13632f; --good-back: #dcf5e3; --warn: #744c00; --warn-back: #fdf0cb;
  --bad: #b01c1c; --bad-back: #fde4e2;
  position: fixed; z-index: 2147483647; right: 12px; bottom: 12px; direction: ltr;
  color: var(--text); font: 13px/1.5 system-ui, sans-serif }
:host > div { display: contents }
.root.dark { ${dark} }
@media (prefers-color-scheme: dark) { .root.auto { ${dark} } }
@media print { .root { display: none } }
section, .launcher { background: var(--back); border: 1px solid var(--line); box-shadow: 0 4px 20px #0003 }
section { display: flex; flex-direction: column; overflow: hidden; border-radius: 8px;
  width: min(800px, 100vw - 40px); height: min(520px, 75vh) }
button, input, select { font: inherit; color: inherit }
button, select, [type=search] { min-height: 24px; min-width: 26px; padding: 0 8px; background: var(--back);
  border: 1px solid var(--line); border-radius: 4px }
button, label { cursor: pointer }
button:hover { background: var(--raised) }
button .badge { margin-left: 6px }
[aria-disabled=true] { opacity: .45; cursor: default }
:focus-visible { outline: 2px solid var(--accent); outline-offset: -2px }
[role=switch] { accent-color: var(--accent); outline-offset: 1px }
.launcher { padding: 6px 14px; border-radius: 18px; font-weight: 600 }
header, label, .pager, .facts { display: flex; align-items: center; gap: 6px }
header { padding: 6px 12px; background: var(--raised) }
header .note { overflow: hidden; white-space: nowrap; text-overflow: ellipsis }
label { margin: 0 6px 0 auto; gap: 2px }
[role=tablist] { display: flex; flex-wrap: wrap; border-bottom: 1px solid var(--line) }
[role=tab] { padding: 6px 12px; border: 0; border-radius: 0 }
[aria-selected=true] { color: var(--accent); border-bottom: 2px solid; padding-bottom: 4px }
[role=tabpanel] { flex: 1; overflow: auto; overscroll-behavior: contain; overflow-wrap: anywhere }
ul { margin: 0; padding: 0; list-style: none }
p, [role=tabpanel] > .pager, .list > li { margin: 0; padding: 6px 12px }
.list > li { border-bottom: 1px solid var(--line) }
code, pre { font: 12px/1.5 ui-monospace, Menlo, Consolas, monospace; white-space: pre-wrap }
pre { margin: 4px 0 }
strong { display: block; color: var(--bad) }
.line, .row { display: flex; flex-wrap: wrap; align-items: baseline; gap: 2px 8px }
.row > div, .value { flex: 1 1 240px }
.row > .badge { min-width: 84px; text-align: center }
.value { position: relative; min-height: 22px; padding: 0 0 0 16px; border: 0; text-align: left; user-select: text }
[aria-expanded]::before { content: ''; position: absolute; left: 3px; top: 7px; border: 4px solid transparent;
  border-left: 6px solid var(--note); border-right: 0 }
[aria-expanded=true]::before { transform: rotate(90deg) }
.value b { margin-right: 4px }
.facts { flex: 0 1 430px; flex-wrap: wrap; gap: 2px 6px; padding-left: 16px }
.nested { margin: 2px 0 2px 6px; padding-left: 10px; border-left: 1px solid var(--line) }
.pager { flex-wrap: wrap; padding: 4px 0 }
.pager input { width: 150px }
.note { color: var(--note); font-size: 12px; font-variant-numeric: tabular-nums }
.badge { padding: 1px 7px; border-radius: 10px; background: var(--raised); font-size: 11px; white-space: nowrap }
.good { color: var(--good); background: var(--good-back) }
.warn { color: var(--warn); background: var(--warn-back) }
.bad { color: var(--bad); background: var(--bad-back) }
@media (max-width: 600px) {
  .root:has(section) { left: 0; right: 0; bottom: 0 }
  section { min-width: 100%; height: 60vh; border-radius: 8px 8px 0 0 }
  [role=tab] { padding-inline: 7px }
}
`
