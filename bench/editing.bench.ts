// `npm run bench -- editing`: the cost of a keystroke in the store and the core of the bindings, without an editor.
//
// Two stores share one process, each with storage and an undo history. Each keystroke is its own message, and is shown
// before the next. All CPU time counts, including garbage collection: for the author until the reader's store gets the
// bytes, then for the reader. "edit" is the elapsed time that the author's key handler waits for.

import { causal, richDocument, text, weak } from 'meldkit'
import { type Changes, carets, editable, richModel } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

interface Workload {
  readonly units: number
  /** Default: plain text. */
  readonly marks?: number
  readonly hasCarets?: boolean
}

const keystrokes = 3000

function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

function contentOf({ units, marks }: Workload): Changes {
  const words = (length: number): string => ''.padEnd(length, 'tea with milk ')
  if (!marks) return [{ insert: words(units) }]
  return Array.from({ length: 2 * marks }, (_, i) => ({
    insert: words(units / marks / 2),
    marks: i % 2 ? {} : { bold: true },
  }))
}

async function measure(workload: Workload): Promise<Record<string, number>> {
  const { units, marks, hasCarets } = workload
  const schema = { note: causal(marks === undefined ? text() : richDocument()), carets: weak(carets()) }
  const hub = inProcessHub()
  let receivedMs = 0
  let editMs = 0
  let bytes = 0
  let onShown = (): void => {}
  async function join(replica: string) {
    const transferred = (direction: string, count: number): void => {
      if (replica !== 'reader' || direction !== 'received') return
      receivedMs ||= cpuMs()
      bytes += count
    }
    const store = await open(schema, {
      replica,
      storage: memoryStorage(),
      peers: [hub.transport(replica)],
      observer: { transferred },
    })
    const editor = editable(
      store.note,
      {
        show: ({ changes }) => changes.length > 0 && onShown(),
        ...(marks !== undefined && { model: richModel(() => true) }),
      },
      { carets: hasCarets ? store.carets : undefined },
    )
    return { store, editor }
  }
  const [author, reader] = [await join('author'), await join('reader')]
  const type = (changes: Changes, caret: number): Promise<void> =>
    new Promise(resolve => {
      onShown = resolve
      const startMs = performance.now()
      author.editor.edit(changes)
      author.editor.select({ anchor: caret, head: caret }, true)
      editMs += performance.now() - startMs
    })
  await type(contentOf(workload), 0)
  reader.editor.select({ anchor: 5, head: 5 }, true)
  bytes = 0
  editMs = 0
  let [at, authorMs, readerMs] = [0, 0, 0]
  for (let i = 0; i < keystrokes; i++) {
    if (i % 30 === 0) at = (i * 7919) % units
    receivedMs = 0
    const startMs = cpuMs()
    await type(i % 10 === 9 ? [{ retain: --at }, { delete: 1 }] : [{ retain: at++ }, { insert: 'x' }], at)
    authorMs += receivedMs - startMs
    readerMs += cpuMs() - receivedMs
  }
  const each = (sum: number): number => Number((sum / keystrokes).toPrecision(2))
  const row = {
    'edit, ms': each(editMs),
    'author, ms': each(authorMs),
    'reader, ms': each(readerMs),
    bytes: each(bytes),
  }
  await Promise.all([author.store.close(), reader.store.close()])
  return row
}

const workloads: Record<string, Workload> = {
  '100 KB, cold': { units: 1e5 },
  '100 KB': { units: 1e5 },
  '100 KB, carets': { units: 1e5, hasCarets: true },
  '100 KB, rich, 2,000 marks, cold': { units: 1e5, marks: 2000 },
  '100 KB, rich': { units: 1e5, marks: 0 },
  '100 KB, rich, 2,000 marks': { units: 1e5, marks: 2000 },
  '1 MB': { units: 1e6 },
  '1 MB, rich, 20,000 marks': { units: 1e6, marks: 20_000 },
}
const alive = setInterval(() => {}, 1000)
const table: Record<string, object> = {}
for (const [name, workload] of Object.entries(workloads)) table[name] = await measure(workload)
clearInterval(alive)
console.table(table)
