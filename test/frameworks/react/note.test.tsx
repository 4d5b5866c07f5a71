// @vitest-environment dom
// The textarea of examples/vite/note.tsx.

import { StrictMode } from 'react'
import { expect, test, vi } from 'vitest'
import { Note } from '../../../examples/vite/note'
import { carets } from '../../../src/edit/index'
import { useTextarea } from '../../../src/frameworks/react/index'
import { causal, text, weak } from '../../../src/index'
import { open } from '../../../src/store/index'
import { doing, show } from './support'

test('the caret stays at its character during remote edits', async () => {
  const page = await open({ note: causal(text()) }, { replica: 'page-1' })
  page.note.change(note => note.set('tea with milk'))
  const { element } = await show(<Note note={page.note} />)
  const field = element.querySelector('textarea') as HTMLTextAreaElement
  expect(field.value).toBe('tea with milk')
  field.setSelectionRange(3, 8)
  await doing(() => page.note.change(note => note.insert(0, 'green ')))
  expect([field.value, field.selectionStart, field.selectionEnd]).toEqual(['green tea with milk', 9, 14])
  await doing(() => page.note.change(note => note.insert(note.length, ' and sugar')))
  expect([field.selectionStart, field.selectionEnd]).toEqual([9, 14])
  await page.close()
})

test('strict mode binds once, another field replaces the text, and unmounting unbinds', async () => {
  const page = await open({ a: causal(text()), b: causal(text()) }, { replica: 'page-1' })
  const noteOf = (name: 'a' | 'b') => (
    <StrictMode>
      <Note note={page[name]} />
    </StrictMode>
  )
  const { element, render, unmount } = await show(noteOf('a'))
  const field = element.querySelector('textarea') as HTMLTextAreaElement
  const append = (letters: string) => {
    field.value += letters
    field.dispatchEvent(new Event('input'))
  }
  append('tea')
  await render(noteOf('b'))
  append('jam')
  await unmount()
  append('!')
  expect(page.value).toEqual({ a: 'tea', b: 'jam' })
  await page.close()
})

test('user and readOnly change without binding again', async () => {
  const page = await open({ note: causal(text()), carets: weak(carets()) }, { replica: 'page-1' })
  const refs = new Set<unknown>()
  function Field({ name, readOnly }: { name: string; readOnly: boolean }) {
    const user = { name, color: undefined, id: 1n }
    const ref = useTextarea(page.note, { path: [], carets: page.carets, user, readOnly, renderCaret: () => null })
    refs.add(ref)
    return <textarea ref={ref} />
  }
  const { element, render, unmount } = await show(<Field name="Ann" readOnly />)
  const field = document.body.appendChild(element).querySelector('textarea') as HTMLTextAreaElement
  const state = () => [field.readOnly, page.carets.value.get('page-1')?.name]
  // happy-dom caches the answer from before the focus.
  Object.assign(field, { matches: () => document.activeElement === field })
  await doing(() => field.focus())
  expect(state()).toEqual([true, undefined])
  for (const name of ['Ann', 'Anna']) {
    await render(<Field name={name} readOnly={false} />)
    expect(state()).toEqual([false, name])
  }
  expect(refs.size).toBe(1)
  // The code for carets loads late.
  await vi.dynamicImportSettled()
  await unmount()
  await page.close()
})
