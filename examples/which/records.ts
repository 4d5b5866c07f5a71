// DNS-style records: one writer, and local reads with a known maximum age.

import { bounded, lwwMap } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const schema = { records: bounded(lwwMap<string>(), { staleness: '5m', otherwise: 'serve', serveUpTo: '1d' }) }
const members = ['primary']
const primary = await open(schema, { replica: 'primary', members, peers: [hub.transport('primary')] })
const resolver = await open(schema, { replica: 'resolver', peers: [hub.transport('resolver')] })

primary.records.change(records => records.set('example.org', '192.0.2.7'))
const read = await resolver.records.fresh({ deadline: '5s' })
read.kind === 'ok' && read.value.get('example.org') // => '192.0.2.7'

// Without the primary, reads stay fresh for five minutes. Then they are marked stale, and served for a day.
await primary.close()
resolver.records.value.kind // => 'fresh'
resolver.records.value.value?.get('example.org') // => '192.0.2.7'

await resolver.close()
