// An editor that is an array of units with marks: the simplest user of `editable`.

import { type Changes, type EditorOptions, type EditorUpdate, editable, richModel, type TextHandle } from 'meldkit/edit'

type Unit = readonly [unit: string, marks: object]

export function after(units: readonly Unit[], changes: Changes): Unit[] {
  const rest = [...units]
  const take = (count: number) => {
    if (count > rest.length) throw new Error('A step reaches beyond the text.')
    return rest.splice(0, count)
  }
  const changed = changes.flatMap((step): Unit[] => {
    if ('insert' in step) return step.insert.split('').map(unit => [unit, step.marks ?? {}])
    if ('delete' in step) return take(step.delete).slice(0, 0)
    return take(step.retain).map(([unit, marks]) => [
      unit,
      Object.fromEntries(Object.entries({ ...marks, ...step.marks }).filter(([, value]) => value !== null)),
    ])
  })
  return [...changed, ...rest]
}

/** With `marks` it is a rich editor that knows those. */
export function modelEditor(
  handle: TextHandle,
  { marks, ...options }: EditorOptions & { marks?: string[] | undefined } = {},
) {
  const updates: EditorUpdate[] = []
  const show = (update: EditorUpdate) => {
    updates.push(update)
    units = after(units, update.changes)
  }
  const core = editable(handle, { show, ...(marks && { model: richModel(name => marks.includes(name)) }) }, options)
  let units = after([], core.content)
  return {
    ...core,
    updates,
    units: () => units,
    text: () => units.map(([unit]) => unit).join(''),
    type(...changes: Changes) {
      units = after(units, changes)
      core.edit(changes)
    },
  }
}
