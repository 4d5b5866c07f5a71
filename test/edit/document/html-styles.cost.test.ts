// @module-tag slow

import { expect, test } from 'vitest'
import { readHtml } from '../../../src/edit/document/html-read'
import { naming } from '../../support/naming'
import { stepsOf } from '../../support/steps'

const times = (count: number, text: string) =>
  Array.from({ length: count }, (_, i) => text.replaceAll('$', `${i}`)).join('')

test.each([
  ['a class for each paragraph', 'p.c$ {font-weight:bold;color:red}', '<p class=c$>a'],
  ['a repeated style sheet', 'p.a{font-weight:bold}', '<p class=a>a'],
  ['selectors for siblings', 'h1 ~ p, p:nth-last-of-type(2){display:none}', '<p>a'],
  ["Word's lists", '@list l$:level1{mso-level-start-at:$}', '<p style="mso-list:l$ level1">a'],
  ['rules for other pages', '.c$ p{color:red}', '<p>a'],
  ['a chain of variables', ':root{--a$:var(--a1$) var(--a1$)}', '<p style="color:var(--a0)">a'],
  ['nested rules', 'p{color:red;', '<p>a'],
])('reading takes linear steps with %s', (_, rule, element) => {
  const steps = (count: number) =>
    stepsOf(() => readHtml('page', `<style>${times(count, rule)}</style>${times(count, element)}`, undefined, () => {}))
  expect(steps(1000) / steps(100)).toBeLessThan(12)
})

test('a page is refused if thousands of rules must be tried on each element', () => {
  const source = `<style>${times(2000, '.c$ p{color:red}')}</style>${times(2000, '<p class=c$>a')}`
  expect(() => readHtml('page', source)).toThrow(naming('page:', 'style sheets', 'too many'))
})
