// The visible elements of HTML, their text, and the formats that an import reports.

import { expect, test } from 'vitest'
import { linesIn } from '../../../src/edit/blocks-tree'
import { hiddenCells } from '../../../src/edit/document/html-columns'
import { readHtml } from '../../../src/edit/document/html-read'
import { rawText } from '../../../src/edit/document/html-text'
import { type Content, type Visible, visibleContent } from '../../../src/edit/document/html-visible'

/** Returns the lines, joined by `|`, and the reported kinds. */
function read(source: string) {
  const kinds: string[] = []
  const lines = readHtml('page', source, undefined, kind => kinds.push(kind)).flatMap(linesIn)
  return [lines.map(line => line.text).join('|'), [...new Set(kinds)].join(' ')]
}

const bodyOf = (source: string) => (visibleContent('page', source)[0] as Visible).children.at(-1) as Visible
const outline = (node: Content): string =>
  typeof node === 'string' ? node : `${node.tag}(${node.children.map(outline).join('')})`

test.each([
  ['content-visibility:hidden', true],
  ['transform:scaleY(0)', true],
  ['width:1px;overflow-x:clip', true],
  ['width:0;overflow-y:hidden', false],
  ['text-indent:-999px', true],
  ['text-indent:-998px', false],
  ['clip-path:inset(50%)', true],
  ['position:fixed;top:-9999px', true],
  ['position:relative;left:-9999px', false],
  ['position:absolute;left:0', false],
])('the style %s hides its text: %s', (style, isHidden) => {
  expect(read(`a<b style="${style}">x</b>`)).toEqual(isHidden ? ['a', 'hidden'] : ['ax', ''])
})

test.each([
  ['opacity:0', 'opacity:1', false],
  ['visibility:hidden', 'top:0', false],
  ['color:transparent', 'top:0', false],
  ['color:transparent', 'color:black', true],
  ['font-size:0', 'font-size:2em', false],
  ['font-size:0', 'font-size:2rem', true],
  ['top:0', 'font-size:2em', true],
])('inside %s, text with %s shows: %s', (outer, inner, isShown) => {
  expect(read(`<p style="${outer}"><b style="${inner}">x`)).toEqual(
    isShown ? ['x', ''] : [expect.not.stringContaining('x'), 'hidden'],
  )
})

test.each([
  ['a<input type=HIDDEN>b<b type=hidden>c</b>', 'abc', 'hidden'],
  ['<p popover open>a', 'a', ''],
  ['a<span style="mso-special-character:comment">b</span>', 'a', ''],
  ['a<div class=msocomtxt>b</div>', 'a', 'comment'],
  ['<span class=katex-html>a</span><b class=katex-mathml></b><b>b</b>', 'ab', ''],
  ['<span class=katex-mathml style="opacity:0">a</span>', 'a', ''],
  ['<html style="display:none">a', 'a', ''],
  ['<b><o:p>a</o:p></b><o:p>&nbsp;</o:p><i>&nbsp;</i>b', 'a\u00a0b', ''],
  ['<table><td style="height:0;overflow:hidden">a<td style="opacity:0">b', 'a|', 'hidden'],
  ['a<p hidden> <b> </b></p>', 'a', ''],
  ['a<p hidden><b><img></b></p>', 'a', 'hidden'],
  ['a<p hidden><video></video></p>', 'a', 'hidden'],
  ['a<template></template>', 'a', 'hidden'],
  ['a<video style="opacity:0"></video>b', 'a b', 'hidden'],
  ['a<img src=a style="opacity:0">b', 'a b', 'hidden'],
  ['a<b style="opacity:0">x</b>b', 'a b', 'hidden'],
  ['a<input type=checkbox>', 'a', 'input'],
  ['<ul><li>a<input type=radio><b type=checkbox>b</b>', 'a b', 'input'],
  ['<ul><li><table><td>a<input type=checkbox>', 'a', 'input'],
  ['<ul><li aria-checked=true><img src=a><b aria-roledescription=a>b', '\ufffcb', ''],
  ['<ul><li><img src=a aria-roledescription=a>b', '\ufffcb', ''],
  ['<link rel=icon>a', 'a', ''],
  ['<td>a</td><td>b</td>', 'a|b', ''],
  ['<td>a</td><td>b</td>c', 'abc', ''],
  ['a<td>b</td>', 'ab', ''],
])('%s has the text %j, and reports %j', (source, ...expected) => expect(read(source)).toEqual(expected))

test.each([
  ['<p style="opacity:0">a<b>b</b></p>', '#gap()'],
  ['<p style="visibility:hidden">a<b style="visibility:visible">b', 'p(#gap()b(b))'],
  ['<table style="opacity:0"><th>a<td>b', '#gap()'],
  ['<table><th style="opacity:0">a<td>b', 'table(tbody(tr(th()td(b))))'],
  ['<table style="visibility:hidden"><td style="visibility:visible">a', 'table(tbody(tr(td(a))))'],
  ['<p><!--a-->b<!--c-->', 'p(b)'],
  ['<p><![if !supportLists]>a<![endif]>b<!--c-->', 'p(a#marker-end()b)'],
])('%s is reduced to %s', (source, expected) => expect(outline(bodyOf(source))).toBe(`body(${expected})`))

test.each([
  ['<td>a<video></video></td>', [5]],
  ['a<p style="opacity:0">b<b>c<img src=a></b>', [1, 1, 1]],
])('the reports for %s have the offsets %j', (source, expected) => {
  const offsets: number[] = []
  visibleContent('page', source, (_, offset) => offsets.push(offset))
  expect(offsets).toEqual(expected)
})

test.each([
  ['<col><col hidden>', '<tr><td rowspan=0>a<td>x<tr><td>x<td>b<tr><td>x<td>c', 'abc'],
  ['<col><col hidden>', '<tr><td>a<td>x<td>b<tr><td>c<td>x<td>d', 'abcd'],
  ['<col hidden><col>', '<tr><td colspan=2>a<td>b<tr><td>x<td>c', 'abc'],
  ['<colgroup hidden><col><col></colgroup>', '<tr><td>x<td>x<td>a', 'a'],
])('under %s, the rows %s show %s', (columns, rows, text) => {
  expect(read(`<table>${columns}${rows}`)[0]?.replaceAll('|', '')).toBe(text)
})

test('the search for hidden cells counts hidden columns and visited positions', () => {
  const part = (tag: string, attrs: object, ...children: object[]) => ({ tag, attrs, children }) as never
  const columns = part('colgroup', {}, part('col', {}), part('col', { span: '3', hidden: '' }))
  const rows = part('tbody', {}, part('tr', {}, part('td', { colspan: '2' }), part('td', { colspan: '5' })))
  const counted = (name: string) => {
    const amounts: number[] = []
    hiddenCells(
      part('table', {}, columns, rows),
      ({ attrs }) => name in attrs,
      amount => amounts.push(amount),
    )
    return amounts
  }
  expect([counted('hidden'), counted('other')]).toEqual([[3, 2, 5], []])
})

test.each<[string, string]>([
  ['<p style="color:#3f3f3f">a', ''],
  ['<p style="color:#400000">a', 'color'],
  ['<p style="color:#333">a', ''],
  ['<p style="color:#400">a', 'color'],
  ['<p style="color:rgb(0, 63, 0)">a', ''],
  ['<p style="color:windowtext;background:white">a', ''],
  ['<p style="background:#fbfbfb">a', ''],
  ['<p style="background:#fafafa">a', 'background'],
  ['<p style="color:red"><b style="color:initial">a', ''],
  ['<p style="color:red"><b style="color:black">a', ''],
  ['<p style="color:red"><b style="color:inherit">a', 'color'],
  ['<p style="color:inherit;background:none">a', ''],
  ['<p>a<b style="color:red"> </b>b', ''],
  ['<p><b color=red>a', ''],
  ['<center>a', 'align'],
  ['<p><b style="text-align:right">a', ''],
  ['<table align=center><caption>a', ''],
  ['<div align=right><table><th>a<td>b', ''],
  ['<code style="color:red;background:red">a', ''],
  ['<kbd style="color:red;background:red">a', ''],
  ['<mark style="color:red;background:red">a', 'color'],
  ['<a href=a style="color:red;background:red">a', 'background'],
  ['<p style="font-size:12pt">ab<b style="font-size:16px">c', ''],
  ['<p style="font-size:large">ab<b style="font-size:small">c', 'size'],
  ['<p style="font-family:a">a</p><p>b', ''],
  ['<p>a<b style="font-family:a">b', 'font'],
  ['<p>ab</p><p style="font-family:a">c<b>d</b>e', ''],
  ...['h1', 'code', 'sup', 'sub', 'small'].map((tag): [string, string] => [
    `<p>ab</p><${tag}><b style="font:9px a">c`,
    '',
  ]),
])('the formats of %s are reported as %j', (source, kinds) => expect(read(source)[1]).toBe(kinds))

test.each([
  ['a<div>b</div>c', 'a\nb\nc'],
  ['<div>a</div><div>b</div>', 'a\nb'],
  ['a\n<div>b</div>\nc', 'a\nb\nc'],
  ['<div>a<br></div><div>b</div>', 'a\nb'],
  ['<div>a</div><br>b', 'a\n\nb'],
  ['<div>a</div><div></div><div>b</div>', 'a\n\nb'],
  ['<div><div>a<br><br></div></div>b', 'a\n\nb'],
  ['<div>a</div><b>b</b>c', 'a\nbc'],
  ['<div>a</div><b></b>', 'a'],
  ['a<video></video>b <video></video>c<video></video> d', 'a b c d'],
  ['<table><tr><th>a<th>b<tr><td>c<td>d</table>', 'a b\nc d'],
  ['a<b style="display:block"></b>b', 'ab'],
  ['a<sub>1</sub><q></q><q>b</q><b>c</b>', 'a_(1)“b”c'],
  ['<math><mfrac><mn>1</mn><mn>2</mn></mfrac></math>', '1/2'],
])('as code, %j has the text %j', (source, text) => expect(rawText(bodyOf(source))).toBe(text))

test.each([
  ['<pre><math><mn>1</mn></math>', '1', 'math'],
  ['<pre><a>a</a><a href=b></a><b href=c>d', 'ad', ''],
  ['<p>\na<b>\n</b>\nb\n<br>\nc\n', 'a b\ufffcc', ''],
  ['<p><b>a </b>\n<b>b</b>\n<b> c</b>', 'a b c', ''],
  ['<div> a <b> b </b> c <b> </b></div>', 'a  b  c ', ''],
  ['<div> a <b>b</b> c </div>', 'a b c', ''],
  [`<math><msqrt><mn>${'1'.repeat(19)}</mn></msqrt>`, `√${'1'.repeat(19)}`, 'math'],
  [`<math><msqrt><mn>${'1'.repeat(20)}</mn></msqrt>`, `√(${'1'.repeat(20)})`, 'math'],
])('%j has the text %j, and reports %j', (source, ...expected) => expect(read(source)).toEqual(expected))
