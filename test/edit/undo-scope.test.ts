// How far an undo reaches: that of an editor, and that of a store.

import { causal, eventual, lwwMap, lwwRegister, orMap, struct, text, withInitial } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { evolve, inside, renamed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { describe, expect, test } from 'vitest'
import { slow } from '../support/depth'
import { naming } from '../support/naming'
import { modelEditor } from './model-editor'
import { type Container, containers, tracker } from './undo-scope-world'
import { inWorld } from './undo-support'

type App = Awaited<ReturnType<typeof tracker>>

const typeIn = (app: App, row: string, insert: string) =>
  app.inEditor(app.stepOf(row), 'title', editor => editor.type({ insert }))
const undoIn = (app: App, row: string) => app.inEditor(app.stepOf(row), 'title', editor => editor.undo())

const stories = (container: Container) => {
  const story = (name: string, body: (app: App) => unknown) =>
    test(
      name,
      inWorld(async world => void (await body(await tracker(world, container)))),
    )

  story('an editor keeps the new row that it shows, and the wider history then removes it', async app => {
    app.add('c')
    typeIn(app, 'c', 'typo')
    expect([undoIn(app, 'c'), undoIn(app, 'c'), app.read('c', 'title')]).toEqual([true, false, ''])
    await app.reload()
    expect(app.inEditor(app.stepOf('c'), 'title', editor => [editor.can('undo'), editor.can('redo')])).toEqual([
      false,
      true,
    ])
    expect([app.history().undo().kind, app.stepOf('c')]).toEqual(['undone', undefined])
    app.history().redo()
    app.history().redo()
    expect(app.read('c', 'title')).toBe('typo')
  })

  story('two editors use up a step that changed both texts', app => {
    typeIn(app, 'a', 'one')
    typeIn(app, 'b', 'two')
    undoIn(app, 'a')
    expect([app.read('a', 'title'), app.read('b', 'title'), !!app.history().value.undo]).toEqual(['', 'two', true])
    undoIn(app, 'b')
    expect([app.read('b', 'title'), app.history().value.undo]).toEqual(['', undefined])
  })

  story("an editor's redo does not erase the text of a restored row", app => {
    app.edit('a', row => row.title.insert(0, 'theirs'), app.peer)
    app.sync()
    app.edit('a', (_, all, step) => all.delete(step))
    app.history().undo()
    expect([app.inEditor(app.stepOf('a'), 'title', editor => editor.redo()), app.read('a', 'title')]).toEqual([
      false,
      'theirs',
    ])
  })

  story('an editor undoes its typing in a row that a peer has deleted and restored', app => {
    typeIn(app, 'a', 'mine')
    app.sync()
    const theirs = undoOf(app.peer, ['issues'] as never[])
    app.edit('a', (_, all, step) => all.delete(step), app.peer)
    theirs.undo()
    app.sync()
    expect([undoIn(app, 'a'), app.read('a', 'title')]).toEqual([true, ''])
  })

  story('a store stops at a new row that a peer has edited, also after a reload', async app => {
    typeIn(app, 'a', 'older')
    app.history().endStep()
    app.add('c')
    app.sync()
    app.edit('c', row => row.votes.increment(), app.peer)
    app.sync()
    await app.reload()
    expect([app.history().undo().kind, app.read('a', 'title'), app.read('c', 'votes')]).toEqual(['nothing', 'older', 1])
    expect([app.history().undo().kind, app.read('a', 'title')]).toEqual(['undone', ''])
  })

  story('a store passes over a new row that a peer has edited and deleted', app => {
    typeIn(app, 'a', 'older')
    app.history().endStep()
    app.add('c')
    app.sync()
    app.edit('c', row => row.votes.increment(), app.peer)
    app.edit('c', (_, all, step) => all.delete(step), app.peer)
    app.sync()
    expect([app.history().undo().kind, app.read('a', 'title')]).toEqual(['undone', ''])
  })
}

const isQuick = ({ name }: Container) => name === 'list'
describe.each(containers.filter(isQuick))('$name', stories)
describe.each(containers.filter(each => !isQuick(each)))('$name', slow, stories)

const Card = struct({ title: lwwRegister(''), number: lwwRegister(0) })
const schema = {
  note: causal(text()),
  pages: eventual(orMap(text())),
  settings: eventual(lwwMap<string>()),
  boards: eventual(orMap(struct({ cards: orMap(Card) }), { onConflict: 'delete' })),
}

test.each([false, true])(
  'a nested row stops an undo unless its parent is deleted (%s), and an overwritten value never does',
  inWorld(async ({ open }, isDeleted: boolean) => {
    const store = await open({}, schema)
    store.boards.change(boards => boards.create('work'))
    const history = undoOf(store, ['note', 'boards', 'settings'], { groupMs: 0 })
    store.note.change(note => note.insert(0, 'older'))
    store.boards.change(boards => boards.at('work').cards.at('new').title.set('Oops'))
    store.settings.change(settings => settings.set('theme', 'dark'))
    history.ignore(() => {
      store.settings.change(settings => settings.set('theme', 'light'))
      store.boards.change(boards => boards.at('work').cards.at('new').number.set(2))
      if (isDeleted) store.boards.change(boards => boards.delete('work'))
    })
    history.undo()
    expect(store.note.value).toBe(isDeleted ? '' : 'older')
  }),
)

test(
  'an editor reaches other fields only with undoHistory',
  inWorld(async ({ open }) => {
    const store = await open({}, schema)
    const undoHistory = undoOf(store, ['note', 'pages'])
    store.pages.change(pages => pages.at('a').insert(0, 'tea'))
    const [narrow, wide] = [modelEditor(store.note), modelEditor(store.note, { undoHistory })]
    expect([narrow.can('undo'), narrow.undo(), store.pages.value.size]).toEqual([false, false, 1])
    expect([wide.can('undo'), wide.undo(), store.pages.value.size]).toEqual([true, true, 0])
    expect([narrow.redo(), wide.redo(), store.pages.value.size]).toEqual([false, true, 1])
    for (const wrong of [undoOf(store, ['settings']), true as never])
      expect(() => modelEditor(store.note, { undoHistory: wrong })).toThrow(naming('undoHistory', 'undoOf'))
  }),
)

test(
  'an editor leaves the steps of an earlier row with its key to the wider history',
  inWorld(async ({ open }) => {
    const store = await open({}, schema)
    const history = undoOf(store, ['pages'], { groupMs: 0 })
    const editor = modelEditor(store.pages, { path: ['a'] })
    editor.type({ insert: 'first' })
    store.pages.change(pages => pages.delete('a'))
    expect([editor.undo(), store.pages.value.size]).toEqual([false, 0])
    editor.type({ insert: 'second' })
    expect([editor.undo(), editor.undo(), store.pages.value.get('a')]).toEqual([true, false, ''])
    history.undo()
    history.undo()
    expect(store.pages.value.get('a')).toBe('first')
  }),
)

test(
  'an editor can redo although the application records the time of each edit',
  inWorld(async ({ open, pass }) => {
    const store = await open({}, schema)
    undoOf(store, ['note', 'settings'])
    store.note.subscribe(note => store.settings.change(settings => settings.set('edited', `at ${note.length}`)))
    const editor = modelEditor(store.note)
    editor.type({ insert: 'tea' })
    await pass(1)
    editor.undo()
    await pass(1)
    expect([store.settings.value.get('edited'), editor.redo(), store.note.value]).toEqual(['at 0', true, 'tea'])
  }),
)

const Task = struct({ name: lwwRegister(''), note: text() })
const tasks = { tasks: eventual(withInitial(orMap(Task), { a: { name: 'tea', note: 'tea' } })) }

test.each([
  ['initial content', tasks, 'note'],
  ['a new name', evolve(tasks, { tasks: inside('tasks', { body: renamed('note') }) }), 'body'],
] as const)(
  'an editor undoes only the typing in a text with %s',
  inWorld(async ({ open }, _: string, fields: object, part: string) => {
    const store = await open({}, fields as typeof tasks)
    const history = undoOf(store, ['tasks'], { groupMs: 0 })
    const editor = modelEditor(store.tasks, { path: ['a', part] })
    store.tasks.change(all => all.at('a').name.set('milk'))
    expect([editor.can('undo'), editor.undo(), editor.text()]).toEqual([false, false, 'tea'])
    editor.type({ delete: 1 }, { insert: 'hot ' })
    expect([editor.undo(), editor.undo(), editor.text()]).toEqual([true, false, 'tea'])
    expect([editor.redo(), editor.text()]).toEqual([true, 'hot ea'])
    while (history.value.undo) history.undo()
    expect(store.tasks.value.get('a')).toMatchObject({ name: 'tea', [part]: 'tea' })
  }),
)

test(
  'a partly undone step stays so after its text is renamed',
  inWorld(async ({ open, pass }) => {
    const storage = memoryStorage()
    const older = await open({ storage }, tasks)
    undoOf(older, ['tasks'])
    older.tasks.change(all => {
      all.at('a').name.set('milk')
      all.at('a').note.delete(0, 1)
    })
    modelEditor(older.tasks, { path: ['a', 'note'] }).undo()
    await pass(1000)
    await older.close()

    const store = await open({ storage }, evolve(tasks, { tasks: inside('tasks', { body: renamed('note') }) }))
    const history = undoOf(store, ['tasks'])
    const editor = modelEditor(store.tasks, { path: ['a', 'body'] })
    await pass(1000)
    expect([editor.can('undo'), editor.can('redo')]).toEqual([false, true])
    history.undo()
    expect(store.tasks.value.get('a')).toEqual({ name: 'tea', body: 'tea' })
  }),
)

test(
  'editors undo their own texts of one step in any order, and the step goes with the last',
  inWorld(async ({ open }) => {
    const store = await open({}, schema)
    const keys = ['a', 'b', 'c']
    const addToAll = (added: string) =>
      store.pages.change(pages => {
        for (const key of keys) pages.at(key).insert(0, added)
      })
    addToAll('x')
    const history = undoOf(store, ['pages'])
    const editors = keys.map(key => modelEditor(store.pages, { path: [key] }))
    addToAll('y')
    const states = [1, 0, 2].map(at => {
      editors[at]?.undo()
      return [
        keys.map(key => store.pages.value.get(key)).join(),
        editors.filter(({ can }) => can('undo')).length,
        !!history.value.undo,
      ]
    })
    expect(states).toEqual([
      ['yx,x,yx', 2, true],
      ['x,x,yx', 1, true],
      ['x,x,x', 0, false],
    ])
  }),
)
