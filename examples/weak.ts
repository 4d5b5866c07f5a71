// The code of docs/guarantees/weak.md: a list of the users that are online.

// #region online
import { presence, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const schema = { online: weak(presence<{ name: string }>()) }
const hub = inProcessHub() // simulates a network
const ann = await open(schema, { replica: 'ann', peers: [hub.transport('ann')] })
const bob = await open(schema, { replica: 'bob', peers: [hub.transport('bob')] })

let names: string[] = []
bob.online.subscribe(users => {
  names = [...users.values()].map(user => user.name)
})
ann.online.change(me => me.set({ name: 'Ann' })) // names becomes ['Ann']
// #endregion

/** Waits until a condition is true. The timer also keeps the process alive, which a listener does not. */
async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise(resolve => setTimeout(resolve, 5))
}

await until(() => names.length === 1)
names // => ['Ann']

// Closing a store removes its entry.
await ann.close()
await until(() => names.length === 0)

bob.online.change(me => me.set({ name: 'Bob' }))
bob.online.change(me => me.leave())
bob.online.value.size // => 0
await bob.close()
