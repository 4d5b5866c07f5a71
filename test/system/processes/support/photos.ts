// Imports a photo in every format and position, and edits, merges and reloads it. The argument is its size in bytes.

import { ok } from 'node:assert'
import { randomBytes } from 'node:crypto'
import { causal, richDocument } from 'meldkit'
import { getHtml, setHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { getProseMirror, setProseMirror } from 'meldkit/document/prosemirror'
import { editing } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { schema } from 'prosemirror-schema-basic'

const fields = { page: causal(richDocument()) }
/** It has a space, so that it cannot occur in a photo's base64. */
const caption = 'Blue lake'
const photo = () => `data:image/jpeg;base64,${randomBytes(Number(process.argv[2])).toString('base64')}`

async function importAndEdit(prefix: string): Promise<void> {
  const storage = memoryStorage()
  const ann = await open(fields, { replica: 'ann', storage })
  const bob = await open(fields, { replica: 'bob' })
  setMarkdown(ann.page, `${prefix}[${caption}](${photo()})`)
  const { version } = editing(ann.page)
  setProseMirror(ann.page, schema, getProseMirror(ann.page, schema))
  ok(editing(ann.page).version === version, 'setting it again writes nothing')
  bob.import(ann.export())
  const second = photo()
  setHtml(bob.page, getHtml(bob.page).replace(caption, `${caption}s`))
  setMarkdown(ann.page, `${prefix}[${caption}](${second})`)
  ann.import(bob.export())
  await Promise.all([ann.close(), bob.close()])
  const reloaded = await open(fields, { replica: 'ann', storage })
  const merged = getMarkdown(reloaded.page)
  ok(merged.includes(second) && (!prefix || merged.includes(`${caption}s`)), 'both changes survive')
  await reloaded.close()
}

// A block, an inline image and a link.
for (const prefix of ['!', 'See !', '']) await importAndEdit(prefix)
