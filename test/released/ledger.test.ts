// A server's ledger keeps opening. ledger.json has one rejected change, in a record without the fields of voids.

import { readFileSync } from 'node:fs'
import { addWinsSet, eventual } from 'meldkit'
import { expect, test } from 'vitest'
import { story } from '../protocol/outbox/stories'

const schema = { tags: eventual(addWinsSet<string>()) }

test(
  'the first format of ledger records',
  story(true, async w => {
    const { operation, records } = JSON.parse(readFileSync(new URL('ledger.json', import.meta.url), 'utf8'))
    const disk = w.disk()
    const session = await disk.storage(w.process('editor')).open()
    if (!('records' in session)) throw new Error('The disk is locked.')
    session.closeNow!(
      Object.entries<string>(records).map(([key, text]) => ({
        key,
        value: new Uint8Array(Buffer.from(text, 'base64')),
      })),
    )
    const server = await w.serve(schema, { disk })
    expect([[...server.tags.value], await w.reached(server.receipt(operation))]).toEqual([['good'], 'failed'])
  }),
)
