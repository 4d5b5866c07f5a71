// A call: the mute status is weak, and the guest list is eventual.

import { eventual, presence, removeWinsSet, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const schema = {
  people: weak(presence<{ isMuted: boolean; hasHandUp: boolean }>(), { expire: '5s' }),
  invited: eventual(removeWinsSet<string>()),
}
const members = ['ann', 'bob']
const openFor = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [ann, bob] = [await openFor('ann'), await openFor('bob')]

const joined = new Promise<void>(resolve => ann.people.subscribe(people => people.has('bob') && resolve()))
bob.people.change(me => me.set({ isMuted: true, hasHandUp: true }))
await joined
ann.people.value.get('bob')?.hasHandUp // => true

// Ann removes Cy while Bob adds him. The removal wins.
const first = ann.invited.change(list => list.add('cy'))
await first.reached('all')
hub.cut('ann', 'bob')
const out = ann.invited.change(list => list.remove('cy'))
const back = bob.invited.change(list => list.add('cy'))
hub.heal('ann', 'bob')
await Promise.all([out.reached('all'), back.reached('all')])
bob.invited.value.has('cy') // => false

await Promise.all([ann.close(), bob.close()])
