/** The cost of a keystroke in a rich document of 100 KB, by number of marks: the edit, and then reading its effect. */
import { change, type Replica, replica, richDocument, view } from 'meldkit'
import { bench } from './harness'

const Page = richDocument()
type Page = Replica<typeof Page>
type Read = (before: Page, after: Page) => unknown
const length = 100_000

function typing(marks: number, read: Read): () => void {
  let [page] = change(Page, replica(Page, 'a'), edit => {
    edit.insert(0, 'x'.repeat(length))
    for (let i = 0; i < marks; i++) edit.mark((i * length) / marks, (i * length) / marks + 3, 'bold')
  })
  let at = length / 2
  return () => {
    for (let i = 0; i < 1000; i++) {
      const before = page
      page = change(Page, page, edit => edit.insert(at++, 'y', {}))[0]
      read(before, page)
    }
  }
}

const reads: Record<string, Read> = {
  changes: (before, after) => Page.changes(before.state, after.state),
  text: (_, after) => view(Page, after).text,
  spans: (_, after) => view(Page, after).spans,
}
for (const [name, read] of Object.entries(reads))
  bench(
    `1,000 keystrokes, reading ${name}`,
    Object.fromEntries([0, 2000, 20_000].map(marks => [`${marks} marks`, typing(marks, read)])),
  )
