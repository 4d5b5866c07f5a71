// Uses each entry point that has a peer dependency, as an application would. scripts/check/peers.mjs copies this
// program next to other versions of the peers. It takes the entry points and the servers' addresses as JSON, and prints
// each entry point's error or null.

import { deepEqual, ok } from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { causal, eventual, pnCounter, presence, register, richDocument, strong, text, weak } from 'meldkit'
import { open } from 'meldkit/store'

const { entries, servers } = JSON.parse(process.argv[2])
const counter = { likes: eventual(pnCounter()) }
const like = store => store.likes.change(likes => likes.increment())

async function until(read, expected) {
  for (let i = 0; i < 3000 && read() !== expected; i++) await sleep(10)
  deepEqual(read(), expected)
}

/** Checks that a change of one store reaches another. */
async function syncs(optionsOf) {
  const a = await open(counter, { replica: 'a', ...(await optionsOf('a')) })
  const b = await open(counter, { replica: 'b', ...(await optionsOf('b')) })
  like(a)
  await until(() => b.likes.value, 1)
  await Promise.all([a.close(), b.close()])
}

async function decides(engine) {
  const store = await open({ seats: strong(register(1)) }, { engine: { strong: engine } })
  const { kind, value } = await store.seats.update(seats => seats + 1, { deadline: '30s' })
  deepEqual([kind, value], ['ok', 2])
  await store.close()
}

/** Returns an element in a simulated page. */
async function element() {
  if (globalThis.window === undefined) {
    const window = new (await import('happy-dom')).Window()
    for (const name of Object.getOwnPropertyNames(window)) if (!(name in globalThis)) globalThis[name] = window[name]
    globalThis.getSelection ??= () => window.getSelection()
  }
  return document.body.appendChild(document.createElement('div'))
}

/** Checks that an editor shows the stored text, writes an edit, undoes it, and shows a later change. */
async function edits(type, mount) {
  const store = await open({ note: causal(type) })
  const insert = word => store.note.change(note => note.insert(0, word))
  const isStored = word => JSON.stringify(store.note.value).includes(word)
  insert('one')
  const { shown, prepend, undo } = mount(store.note)
  await until(shown, 'one')
  prepend('two ')
  await until(() => isStored('two one'), true)
  undo()
  await until(() => isStored('two'), false)
  insert('three ')
  await until(shown, 'three one')
}

/** Checks that the value of a framework follows a field. */
async function follows(reader) {
  const store = await open(counter)
  const read = reader(store.likes)
  like(store)
  await until(read, 1)
}

const editsOf = view => ({
  shown: () => view.state.doc.textContent,
  prepend: word => view.dispatch(view.state.tr.insertText(word, 1)),
})

/** Checks that a document reads as it was set. */
async function converts(set, get, content) {
  const { page } = await open({ page: causal(richDocument()) })
  set(page, content)
  deepEqual(get(page), content)
}

const uses = {
  'document/html': ({ getHtml, setHtml }) => converts(setHtml, getHtml, '<ul><li><p>a &amp; <em>b</em></p></li></ul>'),
  'document/markdown': ({ getMarkdown, setMarkdown }) =>
    converts(setMarkdown, getMarkdown, '- [x] **a** [b](/ä)[^e]\n\n| c |\n| --- |\n| ~~d~~ |\n\n[^e]: $\\pi$\n'),
  async 'document/prosemirror'({ getProseMirror, setProseMirror }) {
    const { Schema } = await import('prosemirror-model')
    const schema = new Schema({ nodes: { doc: { content: 'paragraph+' }, paragraph: { content: 'text*' }, text: {} } })
    const json = { type: 'doc', content: [{ type: 'paragraph', content: [{ type: 'text', text: 'a' }] }] }
    await converts(
      page => setProseMirror(page, schema, json),
      page => getProseMirror(page, schema),
      json,
    )
  },
  async 'import/yjs'({ importYjs }) {
    const { Doc, XmlElement, XmlText } = await import('yjs')
    const [doc, paragraph] = [new Doc(), new XmlElement('paragraph')]
    paragraph.insert(0, [new XmlText('a')])
    doc.getXmlFragment('page').insert(0, [paragraph])
    doc.getText('note').insert(0, 'b')
    const store = await open({ page: causal(richDocument()), note: causal(text()) })
    importYjs(store, doc)
    deepEqual([store.page.value.text.trim(), store.note.value], ['a', 'b'])
  },
  async 'engine/redis'({ redisRelay }) {
    await syncs(() => ({ engine: { relay: redisRelay(`redis://${servers.redis}`) } }))
  },
  async 'engine/postgres'({ postgresRelay, postgresStrong }) {
    const { Pool } = (await import('pg')).default
    const pool = new Pool({ connectionString: `postgres://postgres@${servers.postgres}/postgres` })
    await decides(postgresStrong(pool))
    await syncs(() => ({ engine: { relay: postgresRelay(pool) } }))
  },
  async 'engine/nats'({ natsRelay, natsStrong }) {
    const options = { servers: [servers.nats], replicas: 1 }
    await decides(natsStrong(options))
    await syncs(() => ({ engine: { relay: natsRelay(options) } }))
  },
  'engine/etcd': ({ etcd }) => decides(etcd({ hosts: [servers.etcd] })),
  async 'engine/memcached'({ memcached }) {
    const cached = replica =>
      open({ where: weak(presence()) }, { replica, engine: { cache: memcached({ servers: [servers.memcached] }) } })
    const [a, b] = [await cached('a'), await cached('b')]
    b.where.subscribe(() => {})
    a.where.change(where => where.set('hall'))
    await until(() => b.where.value.get('a'), 'hall')
  },
  async 'storage/classic-level'({ classicLevelStorage }) {
    const storage = classicLevelStorage(mkdtempSync('level-'))
    const first = await open(counter, { storage })
    like(first)
    await first.close()
    deepEqual((await open(counter, { storage })).likes.value, 1)
  },
  async 'transport/websocket-server'({ webSocketServer }) {
    const { createServer } = await import('node:http')
    const { webSocket } = await import('meldkit/transport/websocket')
    const server = createServer()
    await new Promise(resolve => server.listen(0, '127.0.0.1', resolve))
    globalThis.WebSocket = (await import('ws')).default
    const url = `ws://127.0.0.1:${server.address().port}`
    await syncs(name =>
      name === 'a' ? { peers: [webSocketServer({ server })], authorize: () => true } : { peers: [webSocket(url)] },
    )
  },
  async telemetry({ telemetry }) {
    const store = await open(counter, { observer: telemetry() })
    like(store)
    await store.close()
  },
  async laws({ assertLaws, assertReplicas }) {
    const subject = {
      name: 'counter',
      type: pnCounter(),
      edits: (await import('fast-check')).nat(9),
      apply: (edit, by) => edit.increment(by),
      show: by => `add ${by}`,
      oracle: writes => writes.reduce((sum, { op }) => sum + op, 0),
    }
    assertLaws(subject, { histories: 2 })
    assertReplicas(subject, { runs: 2 })
  },
  async react({ useField }) {
    const parent = await element()
    const { createElement, version } = await import('react')
    const { default: dom } = await import(version.startsWith('17') ? 'react-dom' : 'react-dom/client')
    await follows(likes => {
      const tree = createElement(() => useField(likes))
      if (dom.createRoot) dom.createRoot(parent).render(tree)
      else dom.render(tree, parent)
      return () => Number(parent.textContent)
    })
  },
  async vue({ useView }) {
    await follows(likes => {
      const view = useView(likes, count => ({ count }))
      return () => view.value.count
    })
  },
  async solid({ createField }) {
    const { createRoot } = await import('solid-js')
    await follows(likes => createRoot(() => createField(likes)))
  },
  async 'editor/codemirror'({ codeMirror }) {
    const parent = await element()
    const [{ EditorView }, { history, undo }] = [await import('@codemirror/view'), await import('@codemirror/commands')]
    await edits(text(), note => {
      const view = new EditorView({ parent, extensions: [history(), codeMirror(note)] })
      return {
        shown: () => `${view.state.doc}`,
        prepend: insert => view.dispatch({ changes: { from: 0, insert } }),
        undo: () => ok(undo(view)),
      }
    })
  },
  async 'editor/prosemirror'({ proseMirror }) {
    const parent = await element()
    const { Schema } = await import('prosemirror-model')
    const [{ EditorState }, { EditorView }] = [await import('prosemirror-state'), await import('prosemirror-view')]
    const nodes = { doc: { content: 'paragraph+' }, paragraph: { content: 'text*', toDOM: () => ['p', 0] }, text: {} }
    await edits(richDocument(), note => {
      const plugin = proseMirror(note)
      const state = EditorState.create({ schema: new Schema({ nodes }), plugins: [plugin] })
      return { ...editsOf(new EditorView(parent, { state })), undo: plugin.undo }
    })
  },
  async 'editor/tiptap'({ tiptap }) {
    const parent = await element()
    const { Editor, Extension, Node } = await import('@tiptap/core')
    const { history } = await import('@tiptap/pm/history')
    const extensions = [
      Node.create({ name: 'doc', topNode: true, content: 'paragraph+' }),
      Node.create({ name: 'paragraph', content: 'text*', renderHTML: () => ['p', 0] }),
      Node.create({ name: 'text' }),
      Extension.create({ name: 'history', addProseMirrorPlugins: () => [history()] }),
    ]
    let editor
    await edits(richDocument(), note => {
      editor = new Editor({ element: parent, content: 'replaced', extensions: [...extensions, tiptap(note)] })
      return { ...editsOf(editor.view), undo: () => editor.commands.undo() }
    })
    await until(() => editor.state.plugins.some(({ key }) => key === 'history$'), false)
  },
  async 'editor/lexical'({ bindLexical }) {
    const lexical = await import('lexical')
    const editor = lexical.createEditor()
    await edits(richDocument(), note => ({
      undo: bindLexical(note, editor).undo,
      shown: () => editor.getEditorState().read(() => lexical.$getRoot().getTextContent()),
      prepend: word => editor.update(() => lexical.$getRoot().getFirstDescendant().spliceText(0, 0, word)),
    }))
  },
  async 'editor/quill'({ bindQuill }) {
    const parent = await element()
    const quill = new (await import('quill')).default(parent)
    await edits(richDocument(), note => ({
      undo: bindQuill(note, quill).undo,
      shown: () => quill.getText().trim(),
      prepend: word => quill.insertText(0, word, 'user'),
    }))
  },
}

const errors = {}
for (const entry of entries) {
  // Editors look for a page while they load.
  if (entry.startsWith('editor/')) await element()
  errors[entry] = await import(`meldkit/${entry}`).then(uses[entry]).then(
    () => null,
    error => `${error.stack}`,
  )
}
// Editors and connections are still open.
process.stdout.write(`\n${JSON.stringify(errors)}`, () => process.exit())
