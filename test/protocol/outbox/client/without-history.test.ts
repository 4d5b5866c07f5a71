// Clients with the permission `history: false`, and exports without history.

import {
  addWinsSet,
  causal,
  eventual,
  list,
  movableList,
  orMap,
  richDocument,
  richText,
  strong,
  struct,
  text,
  tree,
  withInitial,
} from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { evolve, renamed } from 'meldkit/schema'
import type { Permissions, Store } from 'meldkit/store'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { packer } from '../../../../src/codec/pack'
import { randomBits, saltOf } from '../../../../src/lab/simulate/keyed-random'
import { byDepth, slow } from '../../../support/depth'
import type { Address } from '../../../support/world/network'
import { type AnyEdit, type Story, story, transports } from '../stories'

// Compression would hide words from a search of the bytes.
beforeEach(() => {
  vi.spyOn(packer, 'pack').mockImplementation(bytes => bytes)
  vi.spyOn(packer, 'unpack').mockImplementation((bytes, start, end) => bytes.slice(start, end))
})
afterEach(() => void vi.restoreAllMocks())

const latin = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1')
const guest: Permissions = { history: false, write: true }
/** Clients whose name starts with `guest` get no history. */
const authorize = (_: unknown, { name }: { readonly name: string }): Permissions =>
  name.startsWith('guest') ? guest : { write: true }

/** Opens a client, and records the bytes that it receives. */
async function join<const S>(w: Story, schema: S, replica: string, at: Address = w.at) {
  const client = { line: at.line(), received: '' }
  client.line.onFrame = frame => {
    client.received += latin(frame)
  }
  const store = await w.open(schema, { replica, peers: [client.line] })
  await w.pass(500)
  return Object.assign(client, { store })
}

const schema = { note: causal(text()), tags: causal(addWinsSet<string>()) }
type Notes = Store<typeof schema>
const append = ({ note }: Notes, words: string) => note.change(edit => edit.insert(note.value.length, words))
const erase = ({ note }: Notes, words: string) =>
  note.change(edit => edit.delete(note.value.indexOf(words), words.length))

describe.each(transports)('transports %s', (_, hasRoles) => {
  test.each([
    ['a short text', ''],
    ['a text that travels in fragments', '.'.repeat(3_000_000)],
  ])(
    'late readers do not receive what an earlier one saw being deleted, in %s',
    slow,
    story(hasRoles, async (w, _: string, rest: string) => {
      const server = await w.serve(schema, { authorize })
      append(server, `${rest}Offer FIRST`)
      erase(server, ' FIRST')
      const [first, away] = [await join(w, schema, 'guest1'), await join(w, schema, 'guest2')]
      away.line.cut()
      append(server, ' SECOND')
      await w.pass(100)
      erase(server, ' SECOND')
      append(server, ' stands')
      away.line.heal()
      const [second, member] = [await join(w, schema, 'guest3'), await join(w, schema, 'ann')]
      await w.pass(5000)
      const all = [first, away, second, member]
      expect(all.map(({ store }) => store.note.value.slice(rest.length))).toEqual(all.map(() => 'Offer stands'))
      expect(all.map(({ received }) => ['FIRST', 'SECOND'].filter(word => received.includes(word)))).toEqual([
        ['SECOND'],
        [],
        [],
        ['FIRST', 'SECOND'],
      ])
    }),
  )

  test(
    'permit takes the history away and gives it back',
    slow,
    story(hasRoles, async w => {
      const server = await w.serve(schema, { authorize })
      append(server, 'Offer SECRET')
      erase(server, ' SECRET')
      const { store } = await join(w, schema, 'ann')
      for (const history of [false, true, false]) {
        server.permit('ann', { history })
        await w.pass(500)
        expect([store.note.value, latin(store.export()).includes('SECRET')]).toEqual(['Offer', history])
      }
    }),
  )

  test(
    'it combines with a read list',
    story(hasRoles, async w => {
      const server = await w.serve(schema, {
        authorize: (_, { name }) => ({ read: ['note'], history: name === 'ann' }),
      })
      append(server, 'Offer SECRET')
      erase(server, ' SECRET')
      server.tags.change(tags => tags.add('HIDDEN'))
      const all = [await join(w, schema, 'ann'), await join(w, schema, 'guest')]
      expect(all.map(({ store }) => store.note.value)).toEqual(['Offer', 'Offer'])
      expect(all.map(({ received }) => received.match(/SECRET|HIDDEN/g))).toEqual([['SECRET'], null])
    }),
  )

  test.each([true, false])(
    'an edge with history %s forwards neither deleted text nor pending changes',
    slow,
    story(hasRoles, async (w, history: boolean) => {
      await w.serve(schema, { authorize: () => ({ write: true, history }) })
      const [at, up] = [w.address(), w.at.line()]
      await w.serve(schema, {
        replica: 'edge',
        peers: [up, at],
        authorize: (_, hello) => hello.name === 'server' || authorize(_, hello),
      })
      await w.pass(500)
      const { store: ann } = await join(w, schema, 'ann', at)
      append(ann, 'Offer FIRST')
      await w.pass(500)
      erase(ann, ' FIRST')
      await w.pass(500)
      const reader = await join(w, schema, 'guest', at)
      up.cut()
      append(ann, ' SECOND')
      await w.pass(500)
      erase(ann, ' SECOND')
      append(ann, '!')
      await w.pass(500)
      up.heal()
      await w.pass(15_000)
      expect([reader.store.note.value, reader.received.match(/FIRST|SECOND/g)]).toEqual(['Offer!', null])
    }),
  )
})

test(
  'a member without history is refused',
  story(true, async w => {
    const members = ['server', 'other']
    const server = await w.serve(schema, { members, authorize: () => ({ ...guest, members: true }) })
    append(server, 'Offer')
    const reasons: string[] = []
    const other = await w.open(schema, {
      replica: 'other',
      members,
      disk: w.disk(),
      peers: [w.at.line()],
      onRefused: (_, reason) => void reasons.push(reason),
    })
    await w.pass(500)
    expect([other.note.value, reasons[0]]).toEqual(['', expect.stringContaining('history')])
  }),
)

test(
  'a field that the server does not declare loses its history too',
  story(true, async w => {
    await w.serve({ tags: schema.tags }, { authorize: (_, { name }) => name === 'ann' || guest })
    const { store: ann } = await join(w, schema, 'ann')
    append(ann, 'Offer SECRET')
    erase(ann, ' SECRET')
    await w.pass(500)
    const { store, received } = await join(w, schema, 'guest')
    expect([store.note.value, received.includes('SECRET')]).toEqual(['Offer', false])
  }),
)

test(
  'a read list hides a new undeclared field from a connected reader without history',
  story(true, async w => {
    await w.serve({ tags: schema.tags }, { authorize: (_, { name }) => name === 'ann' || { ...guest, read: ['tags'] } })
    const [reader, ann] = [await join(w, schema, 'guest'), await join(w, schema, 'ann')]
    append(ann.store, 'HIDDEN')
    ann.store.tags.change(tags => tags.add('tea'))
    await w.pass(500)
    expect([[...reader.store.tags.value], reader.received.includes('HIDDEN')]).toEqual([['tea'], false])
  }),
)

test(
  'a migrated field loses its history, and a strong text keeps none',
  story(true, async w => {
    const next = evolve({ draft: eventual(text()), motto: strong(text()) }, { body: renamed('draft') })
    const server = await w.serve(next, { authorize })
    for (const field of [server.body, server.motto]) {
      field.change(edit => edit.insert(0, 'Offer SECRET'))
      field.change(edit => edit.delete(5, 7))
    }
    await w.pass(500)
    const reader = await join(w, next, 'guest')
    expect(await w.wait(reader.store.motto.read())).toMatchObject({ value: 'Offer' })
    expect([reader.store.body.value, reader.received.includes('SECRET')]).toEqual(['Offer', false])
  }),
)

test(
  'an export without history merges pending changes, and any store imports it',
  story(true, async w => {
    await w.serve(schema, { authorize })
    const { store, line } = await join(w, schema, 'guest')
    line.cut()
    append(store, 'Offer SECRET')
    erase(store, ' SECRET')
    const bytes = store.export({ history: false })
    expect([store.export(), bytes].map(each => latin(each).includes('SECRET'))).toEqual([true, false])
    const copy = await w.open(schema, { replica: 'copy' })
    copy.tags.change(tags => tags.add('tea'))
    copy.import(bytes)
    expect(copy.note.value).toBe('Offer')
  }),
)

test(
  'a guest converges after removing a key whose text an ended undo still shows',
  slow,
  story(true, async w => {
    const rows = { doc: causal(orMap(text())) }
    const server = await w.serve(rows, { authorize })
    const [ann, bob] = [(await join(w, rows, 'ann')).store, (await join(w, rows, 'guest')).store]
    const [byAnn, byBob] = [ann, bob].map(store => undoOf(store, ['doc'], { groupMs: 0 }))
    for (const step of [
      () => ann.doc.change(doc => doc.at('a').insert(0, 'tea')),
      () => ann.doc.change(doc => doc.delete('a')),
      () => byAnn!.undo(),
      () => bob.doc.change(doc => doc.at('a').delete(0, 3)),
      // Text that never shows makes the server strip the guest's state.
      () => ann.doc.change(doc => [doc.at('a').insert(0, 'x'), doc.at('a').delete(0, 1)]),
      () => byBob!.undo(),
      () => bob.doc.change(doc => doc.delete('a')),
    ]) {
      step()
      await w.pass(500)
      expect([...bob.doc.value]).toEqual([...server.doc.value])
    }
  }),
)

const wordLength = 7
const wordsIn = (content: string): string[] => content.match(/<\d{5}>/g) ?? []
const row = struct({ note: text() })

interface Pen {
  readonly below: (count: number) => number
  readonly word: () => string
}
type Editing = (edit: AnyEdit, value: AnyEdit, pen: Pen) => void

function editText(edit: AnyEdit, { length }: string, { below, word }: Pen): void {
  if (length > 0 && below(2) === 0) edit.delete(below(length / wordLength) * wordLength, wordLength)
  else edit.insert(below(length / wordLength + 1) * wordLength, word())
}
const editRich: Editing = (edit, value, pen) => editText(edit, value.text, pen)
const editValues: Editing = (edit, { length }, { below, word }) =>
  length > 0 && below(2) === 0 ? edit.delete(below(length)) : edit.insert(below(length + 1), word())
const editRows: Editing = (edit, value, pen) => {
  const at = pen.below(value.length + 1)
  if (at === value.length) edit.insert(at).note.insert(0, pen.word())
  else if (pen.below(2) === 0) edit.delete(at)
  else editText(edit.at(at).note, value[at].note, pen)
}

const kinds: Readonly<Record<string, readonly [type: AnyEdit, edit: Editing]>> = {
  text: [text(), editText],
  'text with initial content': [withInitial(text(), '<00000>'), editText],
  richText: [richText({}), editRich],
  richDocument: [richDocument(), editRich],
  list: [list<string>(), editValues],
  movableList: [movableList<string>(), editValues],
  'list of rows': [list(row), editRows],
  'movableList of rows': [movableList(row), editRows],
  orMap: [
    orMap(row),
    (edit, value, pen) => {
      const key = `key ${pen.below(2)}`
      if (pen.below(4) === 0) edit.delete(key)
      else editText(edit.at(key).note, value.get(key)?.note ?? '', pen)
    },
  ],
  tree: [
    tree(row),
    (edit, { roots: [node] }, pen) =>
      editText(edit.at(node?.id ?? edit.create(null)).note, node?.value.note ?? '', pen),
  ],
}

const json = (value: unknown): string =>
  JSON.stringify(value, (_, part) => (typeof part === 'object' && part?.[Symbol.iterator] ? [...part] : part))

async function randomStory(w: Story, kind: string, seed: number): Promise<void> {
  const [type, editing] = kinds[kind]!
  const fields = { doc: (seed % 2 === 0 ? causal : eventual)(type) } as AnyEdit
  const server: AnyEdit = await w.serve(fields, { authorize })
  let [drawn, words] = [0, 0]
  const below = (count: number): number => randomBits(saltOf(seed), 0, drawn++) % count
  // A deleted node keeps its text, so no undo may delete this one.
  if (kind === 'tree') server.doc.change((edit: AnyEdit) => edit.create(null))
  const add = async (name: string) => {
    const client = await join(w, fields, name)
    const undo = undoOf(client.store as never, ['doc'] as never[], { groupMs: 0 })
    return Object.assign(client as AnyEdit, { name, undo, isCut: false, allowed: new Set<string>(['<00000>']) })
  }
  const writers = [await add('ann'), await add('guest-bob'), await add(seed % 4 < 2 ? 'eve' : 'guest-eve')]
  const clients = [...writers]
  const guests = () => clients.filter(({ name }) => name.startsWith('guest'))
  // Rows keep hidden edits that were concurrent with their deletion or its undo. docs/security.md lists them.
  const visible = () => (kind.endsWith('of rows') ? latin(server.export({ history: false })) : json(server.doc.value))
  async function settle(): Promise<void> {
    const before = visible()
    await w.pass(1000)
    const shown = json(server.doc.value)
    for (const { name, store, allowed } of clients.filter(({ isCut }) => !isCut)) {
      for (const word of wordsIn(before + visible())) allowed.add(word)
      expect(json(store.doc.value), `seed ${seed}: ${name}`).toBe(shown)
    }
  }
  for (let step = 0; step < 80; step++) {
    const [choice, writer, client] = [below(20), writers[below(3)], clients[below(clients.length)]]
    const word = (): string => {
      const made = `<${String(++words).padStart(5, '0')}>`
      writer.allowed.add(made)
      return made
    }
    if (choice < 8) writer.store.doc.change((edit: AnyEdit) => editing(edit, writer.store.doc.value, { below, word }))
    else if (choice < 12) writer.undo.undo()
    else if (choice < 14) writer.undo.redo()
    else if (choice === 14 && clients.length < 6) clients.push(await add(`guest${step}`))
    else {
      client.isCut = !client.isCut
      client.line[client.isCut ? 'cut' : 'heal']()
    }
    await settle()
  }
  for (const client of clients) {
    client.isCut = false
    client.line.heal()
    await settle()
  }
  for (const { name, store, received, allowed } of guests())
    expect(
      wordsIn(received + latin(store.export())).filter(word => !allowed.has(word)),
      `seed ${seed}: ${name}`,
    ).toEqual([])
  const shown = wordsIn(visible())
  expect(
    wordsIn(latin(server.export({ history: false }))).filter(word => !shown.includes(word)),
    `seed ${seed}`,
  ).toEqual([])
}

test.each(Object.keys(kinds))(
  '%s: a late reader receives no deleted word',
  slow,
  story(true, async (w, kind: string) => {
    const [type, editing] = kinds[kind]!
    const fields = { doc: causal(type) } as AnyEdit
    const server: AnyEdit = await w.serve(fields, { authorize })
    let [drawn, words] = [0, 10_000]
    const pen: Pen = { below: count => randomBits(saltOf(1), 0, drawn++) % count, word: () => `<${++words}>` }
    for (let step = 0; step < 60; step++) server.doc.change((edit: AnyEdit) => editing(edit, server.doc.value, pen))
    const { received } = await join(w, fields, 'guest')
    expect(new Set(wordsIn(received))).toEqual(new Set(wordsIn(json(server.doc.value))))
  }),
)

test.each(Object.keys(kinds))(
  '%s: guests converge, and receive only words that showed while they were connected',
  slow,
  async kind => {
    for (let seed = 1; seed <= byDepth(2, 20, 1000); seed++) await story(true, w => randomStory(w, kind, seed))()
  },
)

test.each([
  ['an open revocation outlasts a later one that is ended', 'orMap', 46],
  ['a guest receives an ending that its copy made when another guest joined', 'list of rows', 50],
  ['a guest resets when a later undo replaces the revocation that it shows', 'list of rows', 76],
])(
  '%s',
  slow,
  story(true, (w, _: string, kind: string, seed: number) => randomStory(w, kind, seed)),
)
