// `set` is for form inputs, which report their value instead of edits. It writes only the difference.

import { change, InvariantError, merge, replica, richText, text, view } from 'meldkit'
import { describe, expect, test } from 'vitest'

const Rich = richText({ bold: {} })
const Note = text()
const [tea] = change(Note, replica(Note, 'alice'), note => note.insert(0, 'tea with milk'))

describe('set of a text', () => {
  test('keeps concurrent insertions and deletions', () => {
    const [green] = change(Note, tea, note => note.set('green tea with milk'))
    const [oat] = change(Note, merge(Note, replica(Note, 'bob'), tea), note => note.set('tea with oat milk'))
    expect(view(Note, merge(Note, green, oat))).toBe('green tea with oat milk')
  })

  test('sees the edits before it in the same change, and is seen by those after it', () => {
    const [next] = change(Note, tea, note => {
      note.insert(0, 'hot ')
      note.set('hot tea')
      note.insert(note.length, '!')
      note.set('Hot tea!')
    })
    expect(view(Note, next)).toBe('Hot tea!')
  })

  test('changes nothing for the same text, even with a lone surrogate', () => {
    expect(change(Note, tea, note => note.set('tea with milk'))[0]).toBe(tea)
    const [half] = change(Note, tea, note => note.set('tea \ud83d'))
    expect(view(Note, half)).toBe('tea \ufffd')
    expect(change(Note, half, note => note.set('tea \ud83d'))[0]).toBe(half)
  })

  test('replaces whole surrogate pairs', () => {
    const [smile] = change(Note, tea, note => note.set('😀😁'))
    expect(view(Note, change(Note, smile, note => note.set('😀😂'))[0])).toBe('😀😂')
  })

  test.each([undefined, 5, ['tea']])('refuses %j', other => {
    const set = (note: { set(text: string): void }) => note.set(other as unknown as string)
    expect(() => change(Note, tea, set)).toThrow(InvariantError)
    expect(() => change(Rich, replica(Rich, 'alice'), set)).toThrow('Rich text set: expected a string')
  })

  test('keeps the marks of a rich text, and marks what is typed inside', () => {
    const [bold] = change(Rich, replica(Rich, 'alice'), note => {
      note.insert(0, 'hot tea')
      note.mark(4, 7, 'bold')
    })
    const [green] = change(Rich, bold, note => note.set('very hot tea, green'))
    expect(view(Rich, green).spans).toEqual([
      { text: 'very hot ', marks: {} },
      { text: 'tea, green', marks: { bold: true } },
    ])
  })
})
