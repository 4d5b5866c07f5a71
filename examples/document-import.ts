// The code of docs/editors/importing.md.

// #region import
import { causal, richDocument } from 'meldkit'
import { type Dropped, getHtml, setHtml } from 'meldkit/document/html'
import { open } from 'meldkit/store'

const store = await open({ page: causal(richDocument()) })
const html = `<p>Pay by <span style="font-weight:700">Friday</span></p>
<video src="tour.mp4"></video>`

const dropped: Dropped[] = []
setHtml(store.page, html, { onDropped: each => dropped.push(each) })
getHtml(store.page) // => '<p>Pay by <strong>Friday</strong></p>'
dropped // => [{ kind: 'video', line: 2, column: 1 }]
// #endregion

function refuseMedia({ kind, line }: Dropped): void {
  if (kind === 'video' || kind === 'audio') throw new Error(`Remove the ${kind} in line ${line}.`)
}

try {
  setHtml(store.page, '<audio src="talk.mp3"></audio>', { onDropped: refuseMedia })
} catch (error) {
  String(error) // => 'Error: Remove the audio in line 1.'
}
await store.close()
