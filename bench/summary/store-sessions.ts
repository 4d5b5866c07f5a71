/** The short sessions of `sessions.ts` through Meldkit's store. */
import { eventual, text } from 'meldkit'
import { type Handles, open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import type { Trace } from '../jobs/traces'
import { replace } from '../peers/meldkit-text'
import { nowMs, turn } from '../shared/clock'
import { stopwatch } from '../shared/stopwatch'

const schema = { note: eventual(text()) }
type Store = Handles<typeof schema>

const limitMs = 60_000

export const storeActions = {
  async edit(trace: Trace): Promise<number> {
    const store = await open(schema)
    return timed(store, store, trace)
  },

  async sync(trace: Trace): Promise<number> {
    const hub = inProcessHub()
    const server = await open(schema, { peers: [hub.server('server')] })
    const client = await open(schema, { peers: [hub.client('client', 'server')] })
    await client.synced()
    return timed(client, server, trace)
  },
}

/** The time until the reader shows the end of the trace. */
async function timed(writer: Store, reader: Store, { patches, end }: Trace): Promise<number> {
  globalThis.gc?.()
  const elapsed = stopwatch()
  let made = 0
  for (const [index, count, inserted] of patches) {
    writer.note.change(note => replace(note, index, count, inserted))
    // As in `changeMicros`: a store finishes a change in a microtask, and its timers need a turn now and then.
    if (++made % 100 === 0) await turn()
    else await null
  }
  for (const endMs = nowMs() + limitMs; reader.note.value !== end; await turn())
    if (nowMs() > endMs) throw new Error('The text is not that of the trace.')
  return elapsed()
}
