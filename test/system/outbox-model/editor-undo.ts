// Undoes and redoes in one text, as an editor does, and checks that nothing else changes.

import type { Receipt } from 'meldkit/store'
import { differences } from '../../../src/edit/differences'
import { fieldOf } from '../../../src/edit/field'
import { undoStackOf } from '../../../src/edit/undo-stack'
import { undoTextAt } from '../../../src/edit/undo-text'
import { receiptFor } from '../../../src/runtime/receipts'
import type { AnyCrdt } from '../../../src/types/contract'
import { handleOf, type Running } from './cluster'
import type { History } from './history'
import type { DataClass } from './schedule'

/** Returns the paths of a field's texts: the field itself, or the notes in the rows of a map or list. */
function textsIn(type: AnyCrdt, value: unknown): (string | number)[][] {
  if (/^(text|richText)/.test(type.tag)) return [[]]
  if (type.tag === 'tree' || !type.children[0]?.[1].children.some(([name]) => name === 'note')) return []
  return [...(value as Map<string, unknown> | unknown[]).keys()].map(key => [key, 'note'])
}

/** It calls what `editable` calls, since a binding returns no receipt. */
export function crossInEditor(
  { store, fields, instance }: Running,
  direction: 'undo' | 'redo',
  of: DataClass,
  pick: number,
  history: History,
): Receipt | undefined {
  const names = fields.filter(field => field.of === of).map(({ name }) => name)
  const editors = names.flatMap(name => {
    const field = fieldOf('test', handleOf(store, name) as never)
    return textsIn(field.place.type, handleOf(store, name).value)
      .map(path => ({ field, path: [name, ...path], text: undoTextAt(field, path) }))
      .filter(({ text }) => !field.context.rights.problemOf(name) && text?.nextStep(direction))
  })
  if (editors.length === 0) return undefined
  const { field, path, text } = editors[pick % editors.length]!
  const byKey = (value: unknown) => (Array.isArray(value) ? new Map(value.entries()) : value)
  const shown = () => Object.fromEntries(names.map(name => [name, byKey(handleOf(store, name).value)]))
  const before = shown()
  const operation = undoStackOf(field).cross(direction, undefined, text)?.operations[of]
  for (const changed of differences(before, shown()))
    if (path.some((step, i) => step !== changed.path[i]))
      history.find('collateral', `${instance.by}: an editor at ${path} changed ${changed.path}`)
  history.count(`${direction} in the editor of a ${path.length > 1 ? 'row' : 'field'}`)
  return operation && receiptFor(field.context, operation)
}
