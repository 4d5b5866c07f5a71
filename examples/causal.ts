// The code of docs/guarantees/causal.md.

// #region use
import { addWinsSet, causal } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // simulates a network
const schema = { chat: causal(addWinsSet<string>()) }
const members = ['ann', 'bob', 'cy']
const start = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [ann, bob, cy] = await Promise.all([start('ann'), start('bob'), start('cy')])

hub.cut('ann', 'cy') // Cy can only reach Bob
const seen: string[] = []
cy.chat.subscribe(chat => seen.push([...chat].join(' ')))
await ann.chat.change(chat => chat.add('Tea?')).reached(2)
await bob.chat.change(chat => chat.add('Yes!')).reached(3)
seen.includes('Yes!') // => false
seen.at(-1) // => 'Tea? Yes!'
// #endregion
await Promise.all([ann.close(), bob.close(), cy.close()])
