// Runs in the page: a store on IndexedDB with one bound editor. Tests reach it as the global `tab`.

import type { EditorOptions } from 'meldkit/edit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { seededDice } from './dice'
import type { DrivenEditor, Driver } from './driver'
import { type Field, schema } from './schema'

export interface TabOptions {
  readonly room: string
  readonly field: Field
  readonly name: string
  readonly isOnline: boolean
}

export type Tab = Awaited<ReturnType<typeof openTab>>

declare global {
  var tab: Tab
  var join: (options: TabOptions) => Promise<void>
}

/** The program of the page. */
export function start(driver: Driver): void {
  globalThis.join = async options => {
    globalThis.tab = await openTab(driver, options)
  }
}

/** A connection that can be cut. Attempts wait meanwhile, since Chromium slows down pages whose connections fail. */
function cable(url: string, isOnlineAtFirst: boolean) {
  let isOnline = isOnlineAtFirst
  let socket: WebSocket | undefined
  let resume = () => {}
  return {
    transport: webSocket(url, {
      firstMs: 10,
      mostMs: 50,
      connectMs: 600_000,
      url: () => (isOnline ? url : new Promise(resolve => (resume = () => resolve(url)))),
      WebSocket: class extends WebSocket {
        constructor(address: string, protocols: string[]) {
          super(address, protocols)
          socket = this
        }
        // Chromium logs an error for what is sent between the cut and the close event.
        override send(data: BufferSource) {
          if (this.readyState === this.OPEN) super.send(data)
        }
      } as never,
    }),
    setOnline(next: boolean) {
      isOnline = next
      if (isOnline) resume()
      else socket?.close()
    },
  }
}

async function openTab(driver: Driver, { room, field, name, isOnline }: TabOptions) {
  const { transport, setOnline } = cable(`ws://${location.host}/${room}`, isOnline)
  const store = await open(schema, { store: room, storage: indexedDbStorage(room), peers: [transport] })
  const mounted = new Map<DrivenEditor, HTMLElement>()

  /** Adds an editor to the page: bound to the field or to a `path` in the rows, or unbound with a text. */
  function mount(options: EditorOptions = {}, text?: string): DrivenEditor {
    const parent = document.body.appendChild(document.createElement('section'))
    const editor = driver(parent, text ?? store[options.path ? 'rows' : field], {
      carets: store.carets,
      user: { name },
      ...options,
    })
    mounted.set(editor, parent)
    return editor
  }

  function unmount(editor: DrivenEditor): void {
    editor.destroy()
    mounted.get(editor)?.remove()
    mounted.delete(editor)
  }

  return {
    store,
    handle: store[field],
    editor: mount(),
    mount,
    unmount,
    setOnline,
    /** Returns the content of each editor on the page. */
    contents: () => [...mounted.keys()].map(editor => editor.content?.() ?? editor.text()),
    async fuzz(seed: number, commands: number) {
      const dice = seededDice(seed)
      for (let i = 0; i < commands; i++) {
        this.editor.fuzz(dice)
        // Lets changes of the other page in.
        if (dice.below(2) === 0) await new Promise(resolve => setTimeout(resolve))
      }
    },
    async close() {
      for (const editor of mounted.keys()) unmount(editor)
      await store.close()
    },
  }
}
