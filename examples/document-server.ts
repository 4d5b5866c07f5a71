// The code of docs/editors/server.md.

// #region markdown
import { causal, richDocument } from 'meldkit'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { open } from 'meldkit/store'

const store = await open({ page: causal(richDocument()) })
setMarkdown(store.page, '# Trip\n\n* Boots\n* Map')
getMarkdown(store.page) // => '# Trip\n\n- Boots\n- Map\n'
// #endregion

/** Stands in for a language model. A user types while it works. */
async function rewrite(markdown: string): Promise<string> {
  store.page.change(page => page.insert(4, ' to Oslo'))
  return markdown.replace('Boots', 'Warm boots')
}

// #region version
import { editing } from 'meldkit/edit'

const { version } = editing(store.page)
const answer = await rewrite(getMarkdown(store.page)) // meanwhile, a user types " to Oslo"
setMarkdown(store.page, answer, { version })
getMarkdown(store.page) // => '# Trip to Oslo\n\n- Warm boots\n- Map\n'

// #endregion

// #region json
import { getSchema } from '@tiptap/core'
import StarterKit from '@tiptap/starter-kit'
import { getProseMirror, setProseMirror } from 'meldkit/document/prosemirror'

const schema = getSchema([StarterKit])
const json = getProseMirror(store.page, schema)
json.content?.push({ type: 'paragraph', content: [{ type: 'text', text: 'Bye' }] })
setProseMirror(store.page, schema, json)

// #endregion

// #region blocks
import { changeBlocks, getBlocks } from 'meldkit/document'

changeBlocks(store.page, page => {
  const map = page.find(block => block.type === 'listItem' && block.text === 'Map')
  page.insertBefore(map, 'Tent')
  page.append({ type: 'table', children: [['Mon', '40 km']] })
})
getBlocks(store.page)[1]?.text // => 'Warm boots\nTent\nMap'
// #endregion
await store.close()
