// The version check of the Lexical binding must agree with the versions that scripts/check/peers.mjs runs.

import { createEditor, type LexicalEditor } from 'lexical'
import { causal, text } from 'meldkit'
import { bindLexical } from 'meldkit/editor/lexical'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { lexicals } from '../../../scripts/peers.mjs'

test('bindLexical refuses an older Lexical, and warns of a newer one', async () => {
  const store = await open({ note: causal(text()) })
  const editorClass = createEditor().constructor as typeof LexicalEditor
  const { version } = editorClass
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => {
    Object.assign(editorClass, { version })
    warn.mockRestore()
    return store.close()
  })
  function warningsFor(version: string) {
    editorClass.version = `${version}+prod.esm`
    warn.mockClear()
    bindLexical(store.note, createEditor()).destroy()
    return warn.mock.calls.flat()
  }
  const minor = Number(lexicals.at(-1)?.split('.')[1])
  expect(() => warningsFor('0.38.1')).toThrow(`needs lexical ${lexicals[0]} or newer`)
  expect([...lexicals, `0.${minor}.9`].flatMap(warningsFor)).toEqual([])
  for (const newer of [`0.${minor + 1}.0`, '0.100.0', '1.0.0'])
    expect(warningsFor(newer)).toEqual([`bindLexical: untested version. Use lexical 0.${minor}.`])
})
