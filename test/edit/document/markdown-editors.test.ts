// @vitest-environment dom
// @module-tag slow

// Users edit Markdown's extensions in editors that do not know them.

import { getMarkdown } from 'meldkit/document/markdown'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type Driver, drivers } from '../bindings/intent-editors'
import { tick } from '../bindings/prosemirror-support'
import { pageOf } from './support'

const source = `---
title: Trip
---

Rain[^1] of $a_b$ fell

> [!WARNING]
> Thin ice

> [!TIP]
> Skate

$$
x_1
$$

Intro

<details>
<summary>More</summary>

Secret

</details>

Body

[^1]: Twice

Between

[^2]: Never

[^3]: Last
`

const edits: [name: string, edit: (editor: Driver) => unknown, was: string, now: string][] = [
  ['typing in front matter', editor => editor.type('Trip', 4, 's'), 'Trip', 'Trips'],
  ['a new first line of front matter', editor => editor.type('title', 0, 'a: b\n'), 'title', 'a: b\ntitle'],
  ['typing after a reference', editor => editor.type('[^1]', 4, ' *'), '[^1]', '[^1] \\*'],
  ['typing in a formula', editor => editor.type('a_b', 3, '*\\pi'), 'a_b', 'a_b*\\pi'],
  ['typing after a formula', editor => editor.type('a_b$', 4, ' *'), ' fell', ' \\* fell'],
  ['typing in display math', editor => editor.type('x_1', 3, '*2'), 'x_1', 'x_1*2'],
  ['typing in an alert', editor => editor.type('Skate', 5, '!'), 'Skate', 'Skate!'],
  ['a paragraph before an alert', editor => editor.enter('fell', 4, 'New'), 'fell', 'fell\n\nNew'],
  ['a paragraph before a summary', editor => editor.enter('Intro', 5, 'New'), 'Intro', 'Intro\n\nNew'],
  ['typing in a summary', editor => editor.type('More', 4, '!'), 'More', 'More!'],
  ['a split in a collapsed section', editor => editor.enter('Secret', 3), 'Secret', 'Sec\n\nret'],
  ['a split in a footnote', editor => editor.enter('Never', 3), 'Never', 'Nev\n\n    er'],
  ['a paragraph before a footnote', editor => editor.enter('Body', 4, 'New'), 'Body', 'Body\n\nNew'],
  ['deleting the text between footnotes', editor => editor.deleteLine('Between'), 'Between\n\n', ''],
  ['deleting a footnote', editor => editor.deleteLine('Never'), '[^2]: Never\n\n', ''],
]

describe.each(['tiptap', 'lexical', 'quill'] as const)('%s', name => {
  test.each(edits)('%s keeps everything else', async (_, edit, was, now) => {
    const page = await pageOf(source)
    const editor = drivers[name](page)
    onTestFinished(editor.destroy)
    edit(editor)
    await tick()
    expect(getMarkdown(page)).toBe(source.replace(was, now))
  })
})
