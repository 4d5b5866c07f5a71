import {
  addWinsSet,
  enableWinsFlag,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  richText,
  struct,
  text,
  tree,
  withInitial,
} from 'meldkit'

export const Row = struct({ title: lwwRegister(''), done: enableWinsFlag() })

/** Their bytes are pinned in test/released/initial.test.ts. */
export const templates = {
  note: withInitial(text(), 'Agenda: '),
  body: withInitial(richText(), [{ text: 'Title', marks: { bold: true } }, { text: ' and more' }]),
  steps: withInitial(list<string>(), ['one', 'two']),
  lines: withInitial(list(text()), ['one', 'two']),
  cards: withInitial(movableList(Row), [{ title: 'one' }, { title: 'two', done: true }]),
  rows: withInitial(orMap(Row), { milk: { title: 'Milk' }, tea: { title: 'Tea' } }),
  settings: withInitial(lwwMap<number>(), { size: 12 }),
  tags: withInitial(addWinsSet<string>(), ['new', 'open']),
  outline: withInitial(tree(text()), [{ value: 'one', children: [{ value: 'below' }] }, { value: 'two' }]),
  page: withInitial(struct({ title: text(), likes: pnCounter() }), { title: 'Untitled', likes: 3 }),
}
