// A name that only one user can claim.

import { lwwMap, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const members = ['n1', 'n2', 'n3']
const openAt = (replica: string) =>
  open({ names: strong(lwwMap<string>()) }, { replica, members, peers: [hub.transport(replica)] })
const [n1, n2, n3] = [await openAt('n1'), await openAt('n2'), await openAt('n3')]

const claim = (at: typeof n1, name: string, by: string) =>
  at.names.change((names, taken) => {
    if (taken.has(name)) return false
    names.set(name, by)
    return true
  })
const claims = await Promise.all([claim(n1, 'ada', 'ann'), claim(n2, 'ada', 'bob')])
const won = claims.map(claim => claim.kind === 'ok' && claim.value).sort() // => [false, true]

await Promise.all([n1.close(), n2.close(), n3.close()])
void won
