// A tracker with issues in each kind of container, a user with editors and a storage, and a peer.

import {
  causal,
  eventual,
  list,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  richDocument,
  struct,
  text,
  tree,
} from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { modelEditor } from './model-editor'
import type { World } from './undo-support'

const Issue = struct({ name: lwwRegister(''), votes: pnCounter(), title: text(), body: richDocument() })

// biome-ignore lint/suspicious/noExplicitAny: the containers differ in their values and mutators
type Any = any

export interface Container {
  readonly name: string
  readonly type: Any
  /** Returns each row with its key, index or node id. */
  readonly rows: (value: Any) => [step: string | number, row: Any][]
  /** Adds a row at the start, and returns its mutators. */
  readonly add: (edit: Any, name: string) => Any
  readonly move?: (edit: Any, step: Any) => void
}

const indexed = {
  rows: (value: Any) => [...value.entries()],
  add(edit: Any) {
    edit.insert(0)
    return edit.at(0)
  },
}

export const containers: Container[] = ([undefined, 'keep', 'delete'] as const).flatMap(onConflict => [
  {
    name: `orMap, ${onConflict}`,
    type: orMap(Issue, { onConflict }),
    rows: value => [...value],
    add: (edit, name) => edit.at(name),
  },
  ...(onConflict ? [] : [{ name: 'list', type: list(Issue), ...indexed }]),
  {
    name: `movableList, ${onConflict}`,
    type: movableList(Issue, { onConflict }),
    ...indexed,
    move: (edit, index) => edit.move(index, 0),
  },
  {
    name: `tree, ${onConflict}`,
    type: tree(Issue, { onConflict }),
    rows: value => value.roots.map((node: Any) => [node.id, node.value]),
    add: edit => edit.at(edit.create(null, 0)),
    move: (edit, node) => edit.move(node, null, 0),
  },
])

export type Part = 'title' | 'body'

/** The peer has created the issues a and b. Steps end only with `history().endStep()`. */
export async function tracker(world: World, { type, rows, add }: Container) {
  const schema = { issues: eventual(type), note: causal(text()) }
  const storage = memoryStorage()
  const open = (): Promise<Any> => world.open({ replica: 'me', storage }, schema)
  const peer: Any = await world.open({ replica: 'peer' }, schema)
  const app = {
    store: await open(),
    peer,
    history: () => undoOf<Any, string>(app.store, ['issues', 'note'], { groupMs: Infinity, groupsMax: 1000 }),
    stepOf: (name: string, store?: Any): Any =>
      rows((store ?? app.store).issues.value).find(([step, row]) => row.name === name || step === name)?.[0],
    add: (name: string, store?: Any): void =>
      void (store ?? app.store).issues.change((edit: Any) => add(edit, name).name.set(name)),
    /** Does nothing if the row is missing. */
    edit(name: string, recipe: (row: Any, all: Any, step: Any) => unknown, store?: Any): void {
      const step = app.stepOf(name, store)
      if (step !== undefined) (store ?? app.store).issues.change((all: Any) => void recipe(all.at(step), all, step))
    },
    /** Opens an editor for one command. */
    inEditor<Result>(step: Any, part: Part, command: (editor: ReturnType<typeof modelEditor>) => Result): Result {
      const editor = modelEditor(app.store.issues, { path: [step, part], marks: ['bold'] })
      const result = command(editor)
      editor.destroy()
      return result
    },
    /** Returns all that the user sees, as entries for `<row> <property>`. */
    shown(): Record<string, unknown> {
      const entries = rows(app.store.issues.value).flatMap(([step, { name, votes, title, body }], index) =>
        Object.entries({ index, name, votes, title, body: JSON.stringify(body.spans) }).map(([key, value]) => [
          `${step} ${key}`,
          value,
        ]),
      )
      return { ...Object.fromEntries(entries), note: app.store.note.value }
    },
    read: (name: string, part: string): unknown => app.shown()[`${app.stepOf(name)} ${part}`],
    sync() {
      app.store.import(peer.export())
      peer.import(app.store.export())
    },
    async reload() {
      await world.pass(100)
      storage.crash()
      app.store = await open()
      app.history()
    },
    close: (): Promise<unknown> => Promise.all([app.store.close(), peer.close()]),
  }
  for (const name of ['b', 'a']) app.add(name, peer)
  app.sync()
  app.history()
  return app
}
