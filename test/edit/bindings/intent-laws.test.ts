// @vitest-environment dom
// @module-tag slow
// @module-tag search

import { richDocument } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { dotText } from '../../../src/clocks/dot'
import { champUpdate } from '../../../src/core/collections/champ'
import { deletedName, type MarkEntry, opsOf, standInName } from '../../../src/types/sequences/rich-text/mark-op'
import type { DocumentTools } from '../../../src/types/sequences/rich-text/rich-lines'
import { isDeep } from '../../support/depth'
import { drivers } from './intent-editors'
import { laws } from './intent-laws'
import { faultsOf, type Page } from './intent-run'

type Law = keyof typeof laws

const editors = Object.keys(drivers) as (keyof typeof drivers)[]

describe.each(isDeep ? editors : editors.slice(0, 1))('%s', editor => {
  describe.each(Object.entries(laws))('%s', (_, cases) => {
    for (const each of cases)
      test(each[0], async () => {
        for (const names of ['ab', 'ba']) {
          const faults = await faultsOf(each, editor, names)
          expect(faults ?? (editor === 'tiptap' ? 'not run' : []), names).toEqual([])
        }
      })
  })
})

describe.each(isDeep ? editors.slice(0, 3) : [])('%s, where the type lets comments overlap', editor => {
  for (const each of Object.values(laws).flat())
    if (each[0].includes('comment'))
      test(each[0], async () => {
        expect(await faultsOf(each, editor, 'ab', richDocument({ mark: { overlaps: true } }))).toEqual([])
      })
})

const [format, attributes, text] = Object.keys(laws) as [Law, Law, Law]

type Broken = (tools: DocumentTools) => Partial<DocumentTools>

/** Writes the hidden operations of a name under another one, which no reader knows. */
const without =
  (name: string): Broken =>
  ({ trackLines }) => ({
    trackLines(edit, ...rest) {
      const renamed = (entries: readonly MarkEntry[] = []) =>
        entries.map(entry =>
          entry.value?.name === name ? { ...entry, value: { ...entry.value, name: '\x1fx' } } : entry,
        )
      const emit: typeof edit.scope.emit = ([text, marks], next) => {
        const keys = opsOf(marks).map(entry => dotText(entry))
        edit.scope.emit([text, keys.reduce((all, key) => champUpdate(all, key, renamed), marks)], next)
      }
      const scope = new Proxy(edit.scope, {
        get: (own, key) => (key === 'emit' ? emit : (Reflect.get(own, key).bind?.(own) ?? Reflect.get(own, key))),
      })
      trackLines(Object.create(edit, { scope: { value: scope } }), ...rest)
    },
  })

const mutants: [string, Law, Broken][] = [
  ['a split or joined line gets a new id', format, without('\x1fblock')],
  [
    'a mark is written as a whole',
    attributes,
    () => ({
      mergeMark: (edit, from, to, name, value) =>
        value === null ? edit.unmark(from, to, name) : edit.mark(from, to, name, value),
    }),
  ],
  [
    'comments are one value',
    attributes,
    ({ mergeMark }) => ({
      mergeMark: (edit, from, to, name, value, merging) =>
        mergeMark(edit, from, to, name, value, merging === 'set' ? undefined : merging),
    }),
  ],
  ['a line feed that two users store counts twice', attributes, without(standInName)],
  ['a deleted line leaves no mark', text, without(deletedName)],
  ['a new line has no spacer', text, () => ({ spaced: edit => edit })],
]

test.runIf(isDeep).each(mutants)('the laws notice if %s', async (_, law, broken) => {
  const type = richDocument() as Page & { tools: DocumentTools }
  const mutant = { ...type, tools: { ...type.tools, ...broken(type.tools) } }
  for (const each of laws[law])
    for (const names of ['ab', 'ba'])
      if ((await faultsOf(each, 'tiptap', names, mutant))?.[0]?.startsWith('the document is')) return
  expect.unreachable('no case failed')
})
