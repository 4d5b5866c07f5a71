// The carets of the users in a document.

import { presence, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const schema = { carets: weak(presence<{ line: number }>(), { expire: '10s' }) }
const openFor = (replica: string) => open(schema, { replica, peers: [hub.transport(replica)] })
const [ann, bob] = [await openFor('ann'), await openFor('bob')]

const seen = new Promise<void>(resolve => bob.carets.subscribe(carets => carets.has('ann') && resolve()))
ann.carets.change(caret => caret.set({ line: 3 }))
await seen
bob.carets.value.get('ann') // => { line: 3 }

// Closing the store removes its caret. After a crash it disappears in 5 s, or at the latest after 10 s.
const left = new Promise<void>(resolve => bob.carets.subscribe(carets => carets.size === 0 && resolve()))
await ann.close()
await left
bob.carets.value.size // => 0

await bob.close()
