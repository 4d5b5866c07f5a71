import { driver as lexical } from '../drivers/lexical'
import { driver as quill } from '../drivers/quill'
import { driver as tiptap } from '../drivers/tiptap'
import type { DrivenEditor, Driver } from './driver'

declare global {
  var mixed: DrivenEditor[]
}

/** Quill, Lexical and Tiptap on one field. */
export const driver: Driver = (parent, source) => {
  const all = [quill, lexical, tiptap].map(mount => mount(parent, source, {}))
  globalThis.mixed = all
  return {
    ...(all[0] as DrivenEditor),
    content: () => all.map(editor => editor.content?.()),
    fuzz: dice => dice.pick(all).fuzz(dice),
    destroy() {
      for (const editor of all) editor.destroy()
    },
  }
}
