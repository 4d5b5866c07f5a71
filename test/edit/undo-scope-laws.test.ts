// Properties of an editor's undo, for texts in every kind of container.
// @module-tag slow

import fc from 'fast-check'
import { expect, test } from 'vitest'
import * as undoRevert from '../../src/edit/undo-revert'
import { byDepth } from '../support/depth'
import { replacing } from '../system/outbox-model/mutants'
import { type Container, containers, type Part, tracker } from './undo-scope-world'
import { inWorld, type World } from './undo-support'

type App = Awaited<ReturnType<typeof tracker>>

const storyOf = (kinds: string) =>
  fc.array(
    fc.noBias(
      fc.record({
        kind: fc.constantFrom(...kinds.split(' ')),
        row: fc.constantFrom('a', 'a', 'b', 'c'),
        part: fc.constantFrom<Part>('title', 'body'),
        at: fc.nat(11),
      }),
    ),
    { maxLength: 70, size: 'max' },
  )
type Action = ReturnType<typeof storyOf> extends fc.Arbitrary<(infer Item)[]> ? Item : never

function change(app: App, { move }: Container, { kind, row, part, at }: Action, store = app.store): void {
  const edit = (recipe: Parameters<App['edit']>[1]) => app.edit(row, recipe, store)
  const word = 'abcdefghijklm\n'.slice(at, at + 3)
  if (kind === 'type') edit(issue => issue[part].insert(at % (issue[part].length + 1), word))
  if (kind === 'erase') edit(issue => issue[part].length > 0 && issue[part].delete(at % issue[part].length))
  if (kind === 'bold') edit(({ body }) => body[at % 3 ? 'mark' : 'unmark'](0, Math.min(at, body.length), 'bold', true))
  if (kind === 'several')
    edit((issue, all) => {
      issue.votes.increment()
      issue.title.insert(0, word)
      all.at(app.stepOf('b', store) ?? app.stepOf(row, store)).body.insert(0, word)
    })
  if (kind === 'note') store.note.change((note: { insert(at: number, word: string): void }) => note.insert(0, word))
  if (kind === 'add' && app.stepOf(row, store) === undefined) app.add(row, store)
  if (kind === 'delete') edit((_, all, step) => all.delete(step))
  if (kind === 'move') edit((_, all, step) => move?.(all, step))
}

const edits = 'type type type erase bold several note add move undo undo undo redo redo reload'

function staysInside(world: World, container: Container) {
  return fc.asyncProperty(storyOf(`${edits} delete pause pause sync undoAll redoAll`), async story => {
    const app = await tracker(world, container)
    for (const action of story) {
      const { kind, row, part, at } = action
      if (kind === 'undo' || kind === 'redo') {
        // An editor may also show a row that does not exist.
        const step = app.stepOf(row) ?? (container.name.match(/list/i) ? at : row)
        const before = app.shown()
        const isDone = app.inEditor(step, part, editor => editor[kind]())
        const after = app.shown()
        const changed = Object.keys({ ...before, ...after }).filter(key => before[key] !== after[key])
        expect(changed).toEqual(isDone ? [`${step} ${part}`] : [])
      } else if (kind === 'reload' || kind === 'sync') await app[kind]()
      else if (kind === 'pause') app.history().endStep()
      else if (kind === 'undoAll') app.history().undo()
      else if (kind === 'redoAll') app.history().redo()
      else change(app, container, action, at % 4 === 0 ? app.peer : app.store)
    }
    await app.close()
  })
}

/** Without a peer, each text is compared with a list of its earlier values. */
function walksBack(world: World, container: Container) {
  return fc.asyncProperty(storyOf(edits), async story => {
    const app = await tracker(world, container)
    const start = app.shown()
    const texts = ['a', 'b', 'c'].flatMap(row =>
      (['title', 'body'] as const).map(part => ({ row, part, undo: [] as unknown[], redo: [] as unknown[] })),
    )
    let isReloaded = false
    for (const action of story) {
      const { kind, row, part } = action
      const before = texts.map(text => app.read(text.row, text.part))
      app.history().endStep()
      if (kind === 'reload') {
        await app.reload()
        isReloaded = true
      } else if (kind === 'undo' || kind === 'redo') {
        const text = texts.find(each => each.row === row && each.part === part)!
        if (app.stepOf(row) === undefined || (kind === 'redo' && text.redo.length === 0)) continue
        const now = app.read(row, part)
        if (text[kind].length > 0) text[kind === 'undo' ? 'redo' : 'undo'].push(now)
        app.inEditor(app.stepOf(row), part, editor => editor[kind]())
        expect(app.read(row, part)).toBe(text[kind].pop() ?? now)
      } else {
        change(app, container, action)
        texts.forEach((text, i) => {
          const isChanged = before[i] !== undefined && before[i] !== app.read(text.row, text.part)
          if (isChanged) text.undo.push(before[i])
          // Any change clears the redo steps that were loaded. So does a format that changes nothing.
          if (isChanged || isReloaded || (kind === 'bold' && text.row === row)) text.redo = []
        })
      }
    }
    while (app.history().value.undo) app.history().undo()
    expect(app.shown(), 'the wider history reverts the rest').toEqual(start)
    await app.close()
  })
}

const numRuns = byDepth(6, 20, 500)

test.each(containers)(
  "$name: an editor's undo and redo change nothing outside its path",
  inWorld((world, container: Container) => fc.assert(staysInside(world, container), { numRuns })),
)

test.each(containers)(
  '$name: an editor goes through the earlier values of its text',
  inWorld((world, container: Container) => fc.assert(walksBack(world, container), { numRuns })),
)

const mutants = [
  {
    name: 'an editor that reverts whole steps',
    law: staysInside,
    apply: replacing(undoRevert, 'cross', real => (recorder, stack, direction) => real(recorder, stack, direction)),
  },
  {
    name: 'an editor that drops the rest of a step',
    law: walksBack,
    apply: replacing(undoRevert, 'revertEdit', () => () => {}),
  },
]

test.each(mutants)(
  'the properties fail for $name',
  inWorld(async (world, { law, apply }: (typeof mutants)[number]) => {
    const restore = apply()
    const result = await fc
      .check(law(world, containers[0]!), { seed: 1, numRuns: 50, endOnFailure: true })
      .finally(restore)
    expect(result.errorInstance).toMatchObject({ name: 'AssertionError' })
  }),
)
