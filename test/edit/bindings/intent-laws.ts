// Laws for preserving the intent of edits. Each case has a document, two concurrent edits, and the right results.

import type { Commands } from './intent-editors'

export type Edit = (editor: Required<Commands>) => unknown

/** `outline` in intent-run.ts explains the results. There are several where the order of two insertions is open. */
export type Case = readonly [title: string, html: string, ann: Edit, bob: Edit, ...results: string[]]

const lines = '<p>one</p><p>milk</p><p>end</p>'
const tasks = '<ul data-type="taskList"><li data-type="taskItem">milk</li><li data-type="taskItem">tea</li></ul>'
const list = '<ul><li>one</li><li>two</li></ul>'
const callout = '<aside><p>note</p></aside><p>end</p>'
const table = '<table><tr><td>10</td><td>20</td></tr><tr><td>30</td><td>40</td></tr></table><p>end</p>'
const words = '<p>red fox runs</p>'

const heading: Edit = e => e.heading('milk')
const tick: Edit = e => e.tick('milk')
const bread: Edit = e => e.enter('milk', 4, 'bread')
const both =
  (...edits: Edit[]): Edit =>
  editor =>
    edits.map(edit => edit(editor))

// biome-ignore format: a table of cases
export const laws = {
  'a format stays with its text': [
    ['Enter after a task', tasks, tick, bread, '[x] milk / [ ] bread / [ ] tea'],
    ['Enter before a task', tasks, tick, e => e.enter('milk', 0), '[ ] / [x] milk / [ ] tea', '[x] milk / [ ] tea'],
    ['a task typed before another', tasks, tick, both(e => e.type('milk', 0, 'jam'), e => e.enter('milk', 0)),
      '[ ] jam / [x] milk / [ ] tea'],
    ['Enter after a heading', lines, heading, bread, 'one / # milk / bread / end'],
    ['Enter before a heading', lines, heading, e => e.enter('milk', 0), 'one / / # milk / end'],
    ['Enter inside a heading', lines, heading, e => e.enter('milk', 2), 'one / # mi / lk / end'],
    ['Enter twice inside a heading', lines, heading, both(e => e.enter('milk', 3), e => e.enter('mil', 1)),
      'one / # m / il / k / end'],
    ['a format of the second half', lines, heading, both(e => e.enter('milk', 2), e => e.quote('lk')),
      'one / # mi / > lk / end'],
    ['Enter after a quote', lines, e => e.quote('milk'), bread, 'one / > milk / bread / end'],
    ['Enter after the only line', '<p>milk</p>', heading, bread, '# milk / bread'],
    ['Enter inside the only line', '<p>milk</p>', heading, e => e.enter('milk', 2), '# mi / lk', '# mi / # lk'],
    ['a join with the next line', lines, heading, e => e.join('end'), 'one / # milkend'],
    ['a join of a quote with the next line', lines, e => e.quote('milk'), e => e.join('end'), 'one / > milkend'],
    ['a join of an item with the next line', lines, e => e.number('milk'), e => e.join('end'), 'one / 1. milkend'],
    ['a join with the line before', lines, heading, e => e.join('milk'), 'onemilk / end'],
    ['a deletion of the next line', lines, heading, e => e.deleteLine('end'), 'one / # milk'],
    ['a deletion of the line', lines, heading, e => e.deleteLine('milk'), 'one / end'],
    ['an item in a list that gets numbers', list, e => e.number('one'), e => e.enter('one', 3, 'new'),
      '1. one / 1. new / 1. two'],
    ['an item at the end of such a list', list, e => e.number('one'), e => e.enter('two', 3, 'new'),
      '1. one / 1. two / 1. new'],
    ['a new first line of a container', callout, e => e.attribute('callout', 'tone', 'red'), e => e.enter('note', 0),
      'red / red note / end'],
    ['a new first line of code', '<pre><code>milk</code></pre><p>end</p>',
      e => e.attribute('codeBlock', 'language', 'js'), e => e.type('milk', 0, 'X\n'), 'js X\nmilk / end'],
    ['Enter in a cell', table, e => e.heading('10'), e => e.enter('10', 2, 'new'), '# 10, new | 20 / 30 | 40 / end'],
  ],
  'changes to different attributes or nodes both survive': [
    ['type and alignment', lines, heading, e => e.align('milk'), 'one / # center milk / end'],
    ['type and alignment of the only line', '<p>milk</p>', heading, e => e.align('milk'), '# center milk'],
    ['nesting and alignment', lines, e => e.quote('milk'), e => e.align('milk'), 'one / > center milk / end'],
    ['a tick and alignment', tasks, tick, e => e.align('milk'), '[x] center milk / [ ] tea'],
    ['a container and its line', callout, e => e.attribute('callout', 'tone', 'red'), e => e.heading('note'),
      'red # note / end'],
    ['two attributes of an image', '<img src="/i"><p>end</p>', e => e.attribute('image', 'alt', 'cat'),
      e => e.attribute('image', 'title', 'Tom'), 'cat Tom / end'],
    ['colour and size', words, e => e.color('red fox runs'), e => e.size('red fox runs'), 'red fox runs{18px red}'],
    ['address and title of a link', '<p><a href="/a">fox</a></p>', e => e.link('fox', { href: '/b' }),
      e => e.link('fox', { href: '/a', title: 'T' }), 'fox{/b T}'],
    ['comments on one word', words, e => e.comment('fox', 'A'), e => e.comment('fox', 'B'), 'red fox{A B} runs'],
    ['comments that overlap in part', words, e => e.comment('red fox', 'A'), e => e.comment('fox runs', 'B'),
      'red {A}fox{A B} runs{B}'],
    ['a new comment and a removed one', '<p>red <mark ids="A">fox</mark></p>', e => e.uncomment('fox', 'A'),
      e => e.comment('fox', 'B'), 'red fox{B}'],
    ['typing in a new comment', words, e => e.comment('fox', 'A'), e => e.type('fox', 1, 'X'), 'red fXox{A} runs'],
    ['two appended lines', '<p>one</p>', e => e.enter('one', 3, 'A'), e => e.enter('one', 3, 'B'), 'one / A / B',
      'one / B / A'],
    ['two lines appended to a longer text', lines, e => e.enter('end', 3, 'A'), e => e.enter('end', 3, 'B'),
      'one / milk / end / A / B', 'one / milk / end / B / A'],
  ],
  'text never enters a cell or block that its author did not touch': [
    ['Enter at the same end', lines, e => e.type('milk', 4, 'X'), bread, 'one / milkX / bread / end'],
    ['Enter at the end of the line before', lines, e => e.type('end', 0, 'X'), bread, 'one / milk / bread / Xend'],
    ['Enter at the same start', lines, e => e.type('milk', 0, 'X'), e => e.enter('milk', 0), 'one / / Xmilk / end'],
    ['a new line between two that are joined', lines, e => e.join('end'), bread, 'one / milk / bread / end'],
    ['a new line at the end of a deleted range', lines, e => e.deleteBetween('one', 'end'), bread, 'o / bread / nd'],
    ['typing where two lines are joined', lines, e => e.join('end'), e => e.type('end', 0, 'X'), 'one / milkXend'],
    ['the start of a deleted line', lines, e => e.deleteLine('milk'), e => e.type('milk', 0, 'X'), 'one / X / end'],
    ['the middle of a deleted line', lines, e => e.deleteLine('milk'), e => e.type('milk', 2, 'X'), 'one / X / end'],
    ['the end of a deleted heading', '<h2>milk</h2><p>end</p>', e => e.deleteLine('milk'), e => e.type('milk', 4, 'X'),
      '# X / end'],
    ['two deleted lines', `${lines}<p>z</p>`, both(e => e.deleteLine('milk'), e => e.deleteLine('end')),
      both(e => e.type('milk', 1, 'X'), e => e.type('end', 1, 'Y')), 'one / X / Y / z'],
    ['a line inside a deleted range', '<p>one</p><h2>milk</h2><p>end</p>', e => e.deleteBetween('one', 'end'),
      e => e.type('milk', 2, 'X'), 'o / # X / nd'],
    ['the line after a deleted one', lines, e => e.deleteLine('milk'), e => e.type('end', 0, 'X'), 'one / Xend'],
    ['a deleted row', table, e => e.deleteRow('10'), e => e.type('20', 2, '5'), '| 5 / 30 | 40 / end'],
    ['a deleted last row', table, e => e.deleteRow('30'), e => e.type('40', 2, '5'), '10 | 20 / | 5 / end'],
    ['a deleted row that ends the document', table.replace('<p>end</p>', ''), e => e.deleteRow('30'),
      e => e.type('40', 2, '5'), '10 | 20 / | 5 /', '10 | 20 / | 5 / /'],
    ['a deleted column', table, e => e.deleteColumn('10'), e => e.type('30', 2, '5'), '| 20 / 5 | 40 / end'],
    ['a cell merged from above', table, e => e.mergeCells('10', '30'), e => e.type('30', 2, '5'),
      '10, 30 | 20 / 5 | 40 / end', '10, 305 | 20 / 40 / end'],
    ['a cell merged from the left', table, e => e.mergeCells('10', '20'), e => e.type('20', 2, '5'),
      '10, 205 / 30 | 40 / end'],
    ['Enter in the first of two merged cells', table, e => e.mergeCells('10', '20'), e => e.enter('10', 2, 'new'),
      '10, new, 20 / 30 | 40 / end'],
    ['Enter in the second of two merged cells', table, e => e.mergeCells('10', '20'), e => e.enter('20', 2, 'new'),
      '10, 20 | new / 30 | 40 / end'],
    ['a new column between merged cells', table, e => e.mergeCells('10', '20'), e => e.addColumn('10'),
      '10 | | 20 / 30 | | 40 / end'],
    ['a new row above', table, e => e.addRow('30'), e => e.type('30', 0, '5'), '10 | 20 / | / 530 | 40 / end'],
    ['a new column before', table, e => e.addColumn('10'), e => e.type('20', 0, '5'), '10 | | 520 / 30 | | 40 / end'],
    ['a new column after a new line', table, e => e.addColumn('10'), e => e.enter('10', 2, 'new'),
      '10, new | | 20 / 30 | | 40 / end'],
  ],
} satisfies Record<string, readonly Case[]>
