// The CSS of an import: its syntax, media queries, declarations and cascade.

import { describe, expect, test } from 'vitest'
import { cascadeOf } from '../../../src/edit/document/css-cascade'
import { isForScreen } from '../../../src/edit/document/css-media'
import { declarationsOf } from '../../../src/edit/document/css-properties'
import { nestingMax, type Subject } from '../../../src/edit/document/css-selectors'
import { type CssBlock, parseCss, pixels, splitBefore } from '../../../src/edit/document/css-syntax'
import { resolved, variablesOf } from '../../../src/edit/document/css-variables'
import { errorNaming } from '../../support/naming'

const outline = ({ prelude, statements, blocks }: CssBlock): string =>
  `${prelude}<${[...statements, ...blocks.map(outline)].join('|')}>`

test.each([
  ['a; ;b', '<a|b>'],
  ['a{b;c{d}e}f{g}', '<a<b|e|c<d>>|f<g>>'],
  ['}a{b', '<a<b>>'],
  ['a/*;*/b;c/**/d', '<ab|cd>'],
  ['a/*/;*/b;c/*;d', '<ab|c>'],
  ['/**/a/b;c*d;e', '<a/b|c*d|e>'],
  ['a\\;b;c', '<a\\;b|c>'],
  ['a";\'";b\';"\';c', '<a";\'"|b\';"\'|c>'],
  ['"";a', '<""|a>'],
  ['"\\";";a', '<"\\";"|a>'],
  ['"a;\n;b', '<"a;|b>'],
  ['a(;[;];);b[;];c', '<a(;[;];)|b[;]|c>'],
  ['a);b];c', '<a)|b]|c>'],
])('the sheet %j has the parts %j', (css, expected) => expect(outline(parseCss(css))).toBe(expected))

test.each([
  [',a,,b', [',a', ',', ',b']],
  ['a(,),"b,",c\\,d', ['a(,)', ',"b,"', ',c\\,d']],
  ['\\31 a b', ['\\31 a', ' b']],
  ['\\000031 a b', ['\\000031 a', ' b']],
  ['\\31,a', ['\\31', ',a']],
])('%j is split at commas and spaces into %j', (text, parts) => expect(splitBefore(', ', text)).toEqual(parts))

test('lengths are converted to pixels', () => {
  expect(['2', '-3pt', '.5em', '50%', 'auto', '', undefined].map(pixels)).toEqual([2, -4, 8, 8, NaN, NaN, NaN])
})

test.each([
  ['(width: 1280px)', true],
  ['(width: 1279px)', false],
  ['(width > 1279px)', true],
  ['(width > 1280px)', false],
  ['(width >= 1280px)', true],
  ['(width > 1281px)', false],
  ['(width < 1279px)', false],
  ['(width < 1281px)', true],
  ['(max-width: 1281px)', true],
  ['(min-width: 1281px)', false],
  ['not screen', false],
  ['not (grid)', undefined],
  ['print, (grid)', undefined],
  ['(grid), screen', true],
])('the media query %s is %s on a desktop', (query, holds) => expect(isForScreen(query)).toBe(holds))

const font = (weight: string, style: string) => ({
  'font-weight': weight,
  'font-style': style,
  'font-size': '9px',
  'font-family': 'a',
})

test.each([
  ['font: 9px a', font('normal', 'normal')],
  ['font: italic bold 9px/2 a', font('bold', 'italic')],
  ['font: small-caps oblique 9px a', font('normal', 'oblique')],
  ['font: menu', {}],
  ['margin: 1px 2px', { 'margin-left': '2px' }],
  ['visibility: sometimes', undefined],
  ['display: sometimes', undefined],
  ['color:', undefined],
  ['color: red !msorm', undefined],
  ['colors', undefined],
  ['border: 0', undefined],
])('the declaration %j sets %j', (statement, normal) => {
  expect(declarationsOf([statement])).toEqual(normal && { normal, important: {} })
})

test('a value can refer to eight variables, and each is computed once', () => {
  let steps = 0
  const variables = variablesOf([{ '--a': '1' }], undefined, more => (steps += more))
  expect(resolved('var(--a)', variables)).toBe('1')
  const first = steps
  expect([8, 9].map(count => resolved('var(--a)'.repeat(count), variables))).toEqual(['11111111', undefined])
  expect([first > 0, steps]).toEqual([true, first])
})

describe('a cascade', () => {
  const newCascade = (length = 0) => cascadeOf('page', length, { nameOf: name => name, names: new Set(['.a']) })
  function paragraph(attrs: Subject['attrs'] = {}): Subject {
    const siblings: Subject[] = []
    const classes = new Set(['a'])
    siblings.push({ tag: 'p', attrs, classes, parent: undefined, siblings, index: 0, children: [], isEmpty: true })
    return siblings[0]!
  }
  const nested = (start: string, depth: number) => `${start.repeat(depth)}color:red`

  test.each([
    ['p{color:red} p{color:blue} p{color:red}', 'red'],
    ['.a{color:red} p{color:blue}', 'red'],
    ['[id]{color:red} .a{color:blue}', 'blue'],
    ['.a{color:red} [id]{color:blue}', 'blue'],
    ['p{color:red} @layer{.a{color:blue}}', 'red'],
    ['@layer{@media all{.a{color:blue}}} p{color:red}', 'red'],
    ['@media all{.a{color:blue}} p{color:red}', 'blue'],
    ['@layer{p{color:blue}}', 'blue'],
    ['p{@media all{color:red}}', 'red'],
    ['p{&.a{color:red}} b{&.a{color:red}}', 'red'],
    ['@supports not (a:b){p{color:red}}', undefined],
    ['@container a{p{color:red}}', undefined],
    ['p{color:var(--a)}', 'unset'],
  ])('with %s gives the colour %s', (css, color) => {
    const cascade = newCascade()
    expect([cascade.add(css), cascade.styleOf(paragraph({ id: 'b' })).color]).toEqual([true, color])
  })

  test.each([
    ['@container a{p{display:none}}', false],
    ['@scope (a){p{visibility:hidden}}', false],
    ['@container a{p{display:var(--a)}}', false],
    ['@keyframes a{to{opacity:0}}', true],
    ['p:lang(a){display:none} b:lang(a){color:red}', false],
    ['p{display:none}', true],
    ['@import "a.css";', false],
    ['@import "fonts.css"; @charset "a";', true],
    [nested('p{', nestingMax), true],
    [nested('p{', nestingMax + 1), false],
    [`@container a{${nested('p{', nestingMax)}`, true],
    [`@container a{${nested('p{', nestingMax + 1)}`, false],
  ])('understands all that %s could hide: %s', (css, isUnderstood) => expect(newCascade().add(css)).toBe(isUnderstood))

  test('ignores a sheet for printing, with its imports', () => {
    expect(newCascade().add('@import "a.css"; p{display:none}', 'print')).toBe(true)
  })

  test("gives Word's items the format of their level, and nothing else of that rule", () => {
    const cascade = newCascade()
    cascade.add('@list l0:level1{mso-level-start-at:2;color:red} @list l0:level1 lfo2{mso-level-start-at:3}')
    const styleOf = (list: string) => cascade.styleOf(paragraph({ style: `mso-list:${list}` }))
    for (const [list, start] of [
      ['l0 level1 lfo1', '2'],
      ['l0 level1 lfo2', '3'],
    ] as const)
      expect(styleOf(list)).toEqual({
        'mso-list': list,
        'mso-level-number-format': 'decimal',
        'mso-level-start-at': start,
      })
    expect(styleOf('l1 level1 lfo1')).toEqual({ 'mso-list': 'l1 level1 lfo1' })
  })

  test('refuses more work than the length of its page allows, and counts a repeated rule once', () => {
    // Each character adds ten steps to five million, so this leaves 100.
    const styled = (css: string, attrs = {}) => {
      const cascade = newCascade(10 - 500_000)
      cascade.add(css)
      return () => cascade.styleOf(paragraph(attrs))
    }
    const many = <T>(length: number, part: (i: number) => T) => Array.from({ length }, (_, i) => part(i))
    const refusal = errorNaming('argument', 'page', 'too many rules')
    expect(styled('p{top:0}'.repeat(30))).not.toThrow()
    expect(styled(many(30, i => `p{top:${i}px}`).join(''))).toThrow(refusal)
    const attributes = (count: number) => Object.fromEntries(many(count, i => [`a${i}`, '']))
    // The tag, the id, the class and the rules without a key take a step each.
    expect(styled('b{top:0}', attributes(96))).not.toThrow()
    expect(styled('b{top:0}', attributes(97))).toThrow(refusal)
    expect(styled('', attributes(97))).not.toThrow()
  })
})
