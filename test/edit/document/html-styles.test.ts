// @vitest-environment dom

import { generateJSON } from '@tiptap/core'
import { getProseMirror } from 'meldkit/document/prosemirror'
import { describe, expect, test } from 'vitest'
import { nestingMax, type Scope, type Subject, selectorsOf } from '../../../src/edit/document/css-selectors'
import { slow } from '../../support/depth'
import { imported } from './html-support'
import { extensions, schema } from './support'

async function marksOfX(source: string): Promise<string> {
  const { page } = await imported(source)
  const span = page.value.spans.find(({ text }) => text.includes('x'))
  return span ? Object.keys(span.marks).sort().join(' ') : 'missing'
}

test.each([
  ['FONT-WEIGHT : Bold !IMPORTANT; font-weight: 400', 'bold'],
  ['font-weight: bold; font-weight: normal', ''],
  ['mso-bidi-font-weight: bold; mso-bidi-font-style: italic', ''],
  ['font-weight: bold !msorm', ''],
  ['font: italic small-caps 700 12px/1.5 Arial', 'bold italic'],
  ['font-weight: bold; font: 12px Arial Bold', ''],
  ["font-family: 'a;font-weight:bold;'; /* font-style: italic; */", ''],
  ['background: url(data:a;b); font-style: oblique 10deg', 'italic'],
  ['text-decoration-line: underline line-through', 'strike underline'],
  ['text-decoration: red wavy underline', 'underline'],
  ['text-decoration: underline; text-decoration-line: none', ''],
  ['font-size: 0.6em; vertical-align: super', 'superscript'],
  ['color: #0000', 'missing'],
  ['color: #ffffff00', 'missing'],
  ['color: rgb(0 0 0 / 0%)', 'missing'],
  ['color: hsla(0, 0%, 0%, 0.0)', 'missing'],
  ['color: rgb(0, 0, 0)', ''],
  ['color: rgba(0, 0, 0, 0.05)', ''],
  ['color: #ff0000', ''],
  ['vertical-align: sub', 'subscript'],
  ['vertical-align: 5.0px', 'superscript'],
  ['vertical-align: -1px', ''],
  ['mso-text-raise: -3.0pt', 'subscript'],
  ['position: relative; top: -.5em; font-size: 75%', 'superscript'],
])('the style %j gives the marks %j, in an attribute and in a style sheet', slow, async (style, marks) => {
  expect(await marksOfX(`<span style="${style}">x</span>`)).toBe(marks)
  expect(await marksOfX(`<style><!-- span.c1 {${style}} --></style><span class="c0 c1">x</span>`)).toBe(marks)
})

test.each([
  ['<table style="font-weight:bold"><tr style="font-style:italic"><td style="vertical-align:sub">x', 'bold italic'],
  ['<body style="font-style:italic"><ul style="font-weight:bold"><li>x', 'bold italic'],
  ['<h1 style="font-weight:700">x', ''],
  ['<table><th style="font-weight:700">x', ''],
  ['<u style="text-decoration:none">x', ''],
  ['<u><span style="text-decoration:none;text-underline:none">x', ''],
  ['<a href="/a"><span style="text-decoration:underline">x', 'link'],
  ['<span style="text-decoration:underline"><a href="/a" style="text-decoration:inherit">x', 'link'],
  ['<a href="/a"><u>x', 'link underline'],
  ['<a name="a" style="text-decoration:underline">x', 'underline'],
  ['<ul><li aria-level="1" style="text-decoration:underline"><span style="text-decoration:none">x', ''],
  ['<sup style="vertical-align:baseline">x', 'superscript'],
  ['<span class="NormalTextRun Subscript">x', 'subscript'],
  ['<var><samp>x', 'code italic'],
  ['<style>#a{font-weight:bold} p.b{font-weight:normal}</style><p id=a class=b>x', 'bold'],
  ['<style>.a{font-weight:bold} .b{font-weight:normal} .a{font-weight:bold}</style><p class="a b">x', 'bold'],
  ['<style>#a{font-weight:bold}</style><p id=a style="font-weight:normal">x', ''],
  ['<p style="font-weight:normal">x<style>p{font-weight:bold!important}</style>', 'bold'],
  ['<style>p{font-weight:bold} @layer a{#a{font-weight:normal}}</style><p id=a>x', 'bold'],
  ['<style>.A{font-weight:bold}</style><p class=a>x', 'bold'],
  ['<!doctype html><style>.A{font-weight:bold}</style><p class=a>x', ''],
  ['<style>:root{--a:var(--b);--b:700} p{--b:400;font-weight:var(--a)}</style><p>x', 'bold'],
  ['<style>p{display:var(--a)}</style><div style="--a:none"><p>x', 'missing'],
  ['<style>p{--a:0!important}</style><p style="--a:1;opacity:var(--a)">x', 'missing'],
  ['<p style="visibility:var(--a, var(--b, hidden))">x', 'missing'],
  ['<p style="--a:hidden;visibility:var(--a, var(--b))">x', 'missing'],
  ['<p style="color:var(--a, rgba(0,0,0,0))">x', 'missing'],
  ['<div style="--a:none"><p style="--a:initial;display:var(--a)">x', ''],
  ['<p style="--a:var(--b);--b:var(--a);display:none;display:var(--a)">x', ''],
  ['<style media=print>p{font-weight:bold}</style><p>x', ''],
])('%s has the marks %j', async (source, marks) => expect(await marksOfX(source)).toBe(marks))

test.each([
  ...['normal', 'bold', 'bolder', '400', '500', '700'].map(weight => `font-weight:${weight}`),
  ...['font-style:italic', 'font-style:normal'],
  ...['underline', 'line-through', 'underline line-through', 'none'].map(line => `text-decoration:${line}`),
])('%s is read as in Tiptap', slow, async style => {
  const span = `a<span style="${style}">b</span>`
  // Tiptap ends bold for the weight 400, but not for its name.
  const outer = style === 'font-weight:normal' ? '' : `<p><b><i><u><s>${span}</s></u></i></b></p>`
  const source = `<b style="font-weight:normal"><p>${span}</p></b>${outer}<p style="${style}">c</p>`
  expect(getProseMirror((await imported(source)).page, schema)).toEqual(generateJSON(source, extensions))
})

test.each(
  Object.entries({
    'div p': '134',
    'body>p, h2': '25',
    'h2 + p': '3',
    'h2~*': '34',
    '.a.b': '1',
    '.md\\:c, #\\31 a': '34',
    '[lang]': '13',
    '[lang|=en]': '1',
    '[lang="DE" i]': '3',
    '[class~=b], [id^="1"], [lang$=e]': '134',
    '[title*=", {"]': '5',
    'p:not(.a, [id])': '35',
    ':root :is(h2, .b):where(:not(:hover))': '12',
    'p:first-child, div > :last-child': '14',
    'div :nth-child(even)': '24',
    'div p:nth-of-type(-n + 2)': '13',
    'p:has(+ h2), h2:has(~ [id]), body:has(.b) > p, body:has(> .b)': '125',
    'h2:not(.unused), .unused p': '2',
    'p:only-of-type': '5',
    'p:hover, p::before, p:after, [constructor]': '',
    'div { > .a': '12',
    'p { &.a': '1',
    '@media only screen and (min-width: 600px) { h2': '2',
    '@media (width < 1280px), (width > 80em) { h2': '',
    '@media (width <= 1280px) and (min-width: 1280px) { h2': '2',
    '@media print, (max-width: 40em) { h2': '',
    '@media not print { @supports (color: red) { h2': '2',
    '@media (hover: hover) and (orientation: landscape) and (min-height: 400px) { h2': '2',
    '@media screen and (-webkit-min-device-pixel-ratio: 0) { h2': '2',
    '@media (pointer: coarse), (prefers-color-scheme: dark) { h2': '',
    '@keyframes a { h2': '',
  }),
)('the selector %j matches the lines %j', async (selector, lines) => {
  const { page, kinds } = await imported(
    `<style>${selector} { font-style: italic }</style><div><p class="a\tb" lang=en-GB>1</p><h2 class=a>2</h2>` +
      '<p class="md:c" lang=de>3</p><p id=1a>4</p></div><p title="a, {b}">5</p>',
  )
  expect([page.value.spans.map(({ text, marks }) => (marks.italic ? text : '')).join(''), kinds]).toEqual([lines, ''])
})

test.each([
  ['<style>@media (min-aspect-ratio: 1/1) { p { display: none } }', 'stylesheet'],
  ['<style media="(400px < width)">p { opacity: 0 }', 'stylesheet'],
  ['<style>body:lang(en) { p { height: 0; overflow: hidden } }', 'stylesheet'],
  ['<style>@media (min-aspect-ratio: 1/1) { p { display: flex } }', ''],
  ['<style>@media print and (min-aspect-ratio: 1/1) { p { display: none } }', ''],
])('the unsupported rule %s is reported as %j', async (sheet, kinds) => {
  expect((await imported(`${sheet}</style><p>x`)).kinds).toBe(kinds)
})

describe('a compiled selector', () => {
  const page = document.createElement('main')
  page.innerHTML =
    '<div id="d"><p id="p" class="a" lang="en-GB" title="x y"><a id="a" href="/"></a><a id="n"></a></p>' +
    '<h2 id="h" lang="EN" href="/"></h2><p id="q" lang="eng" title="" open></p>' +
    '<p id="r" title="xy"><b id="b">b</b></p></div>'
  const subjects: Subject[] = []
  function add(element: Element, parent: Subject | undefined, siblings: Subject[]): void {
    const children: Subject[] = []
    const subject = {
      tag: element.localName,
      attrs: Object.fromEntries([...element.attributes].map(({ name, value }) => [name, value])),
      classes: new Set(element.classList),
      ...{ parent, siblings, children, index: siblings.length, isEmpty: !element.hasChildNodes() },
    }
    for (const list of [siblings, subjects]) list.push(subject)
    for (const child of element.children) add(child, subject, children)
  }
  add(page.firstElementChild!, undefined, [])
  const names = new Set(['.a', ...subjects.map(({ attrs }) => `#${attrs.id}`)])
  const compiled = (text: string, scope: Partial<Scope> = {}) =>
    selectorsOf(text, { spend() {}, nameOf: name => name, names, depth: 0, ...scope })[0]

  test.each(
    Object.entries({
      '[lang=en]': '',
      '[lang=en I]': 'h',
      '[lang=en s]': '',
      "[ LANG = 'EN' ]": 'h',
      '[lang|=en]': 'p',
      '[lang^=en]': 'pq',
      '[lang^=n]': '',
      '[lang$=g]': 'q',
      '[lang$=n]': '',
      '[lang*=n]': 'pq',
      '[title]': 'pqr',
      '[title=""]': 'q',
      '[title^=""]': '',
      '[title~=x]': 'p',
      '#q': 'q',
      '#qq': '',
      H2: 'h',
      ':root': 'd',
      ':empty': 'anhq',
      ':link': 'a',
      ':any-link': 'a',
      ':open': 'q',
      ':focus-within': '',
      'p:before': '',
      ':not(:not(p))': 'pqr',
      ':is(b, .unused)': 'b',
      ':only-child': 'db',
      'p:last-child': 'r',
      'p:nth-child(odd)': 'pq',
      'p:nth-child(n + 3)': 'qr',
      ':nth-child(3)': 'q',
      ':nth-child(3n)': 'q',
      ':nth-last-child(3)': 'h',
      ':nth-last-of-type(3)': 'p',
      'a:last-of-type': 'n',
      ':has(b)': 'dr',
      ':has(> b)': 'r',
      ':has(+ p)': 'hq',
      ':has(~ p)': 'phq',
      ':has(~ h2, + a)': 'pa',
      'div > *': 'phqr',
      'p *': 'anb',
      '.a *': 'an',
      '.a + *': 'h',
      '.a ~ *': 'hqr',
      '#q ~ *': 'r',
      'div  >  p > b': 'b',
    }),
  )('%s matches the elements %j', (text, ids) => {
    const found = subjects.filter(compiled(text)!.matches)
    expect(found.map(({ attrs }) => attrs.id).join('')).toBe(ids)
  })

  test.each([
    '',
    '> p',
    'p >',
    '&',
    '[a=b c]',
    ':odd',
    ':not',
    ':has',
    ':is(p, :odd)',
    ':has(p b)',
    ':has(b, :odd)',
    ':nth-child(x)',
  ])('%j is not supported', text => expect(compiled(text)).toBeUndefined())

  test('has limited length and nesting', () => {
    const nested = (name: string, depth: number) => compiled(`${`:${name}(`.repeat(depth)}p${')'.repeat(depth)}`)
    for (const name of ['is', 'has'])
      expect([!!nested(name, nestingMax), !!nested(name, nestingMax + 1)]).toEqual([true, false])
    expect([!!compiled('.a'.repeat(64)), !!compiled('.a'.repeat(65))]).toEqual([true, false])
  })

  test('is as specific as in CSS', () => {
    const ascending = [
      ['*', ':where(#p)'],
      ['p', ':not(b)', ':has(b)'],
      ['p b'],
      ['.a', '[id]', ':is(p, .a)'],
      ['p.a'],
      ['#p'],
    ]
    const weights = ascending.flatMap(equals => [...new Set(equals.map(text => compiled(text)!.specificity))])
    expect(weights).toEqual([...new Set(weights)].sort((a, b) => a - b))
    expect(weights).toHaveLength(ascending.length)
  })

  test('has a key that every match has, or one that no element has if it cannot match', () => {
    const keys = { p: 'p', 'p.a[id]': '.a', '.a p': 'p', '.a *': '', 'p:empty': 'p', '[id]': '[id', '#p': '#p' }
    const lists = { ':is(p)': 'p', ':is(p, .unused)': 'p', ':is(p, b)': '', ':not(p)': '', ':has(p)': '' }
    for (const [text, key] of Object.entries({ ...keys, ...lists })) expect(compiled(text)?.key, text).toBe(key)
    for (const text of ['.unused p', '#unused', ':has(.unused)', ':is(.unused) p', 'p::after'])
      expect(compiled(text)?.key, text).toBe(':')
  })

  test('counts the work of attributes, siblings and long names', () => {
    function spent(text: string): number {
      let steps = 0
      const spend = (more: number) => {
        steps += more
      }
      subjects.filter(compiled(text, { spend })!.matches)
      return steps
    }
    const long = 'x'.repeat(600)
    for (const [less, more] of [
      ['p', 'p:empty'],
      ['p', long],
      ['[id=x]', `[id=${long.slice(0, 40)}]`],
      [':first-child', ':first-of-type'],
      [':has(+ div)', ':has(~ div)'],
    ] as const)
      expect(spent(more), more).toBeGreaterThan(spent(less))
  })
})

test.each([
  ['<b><span style="font-weight:499">x', ''],
  ['<b><span style="font-weight:lighter">x', ''],
  ['<span style="font-weight:500">x', 'bold'],
  ['<i><span style="font-style:normal">x', ''],
  ['<i><span style="font-style:inherit">x', 'italic'],
  ['<span style="font-style:oblique">x', 'italic'],
  ['<span style="vertical-align:super">x', 'superscript'],
  ['<span style="vertical-align:sub">x', 'subscript'],
  ['<span style="vertical-align:3px">x', 'superscript'],
  ['<span style="vertical-align:2px">x', ''],
  ['<span style="mso-text-raise:-3px">x', 'subscript'],
  ['<span style="position:relative;top:-5px;font-size:75%">x', 'superscript'],
  ['<span style="position:relative;top:-5px">x', ''],
  ['<span style="top:-5px;font-size:75%">x', ''],
  ['<span class=Superscript>x', 'superscript'],
  ['<sub style="vertical-align:super">x', 'subscript'],
  ['<sup style="vertical-align:sub">x', 'superscript'],
  ['<u><s><span style="text-decoration:none">x', 'strike underline'],
  ['<u style="text-decoration:inherit">x', 'underline'],
  ['<span style="text-decoration:line-through">x', 'strike'],
  ['<del style="text-decoration:none">x', 'strike'],
  ['<s><span style="text-line-through:none">x', ''],
  ['<a href="/a"><u style="text-decoration:underline">x', 'link underline'],
  ['<span style="text-decoration:underline"><a href="/a">x</a>y', 'link underline'],
  ['<span style="text-decoration:underline"><b href="/a">x', 'bold underline'],
  ['<ul><li style="text-decoration:underline">x', 'underline'],
  ['<p aria-level=1 style="text-decoration:underline">x', 'underline'],
  ['<b href="/a">x', 'bold'],
])('the style in %s gives the marks %j', async (source, marks) => expect(await marksOfX(source)).toBe(marks))
