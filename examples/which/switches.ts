// A feature flag: once it is switched off, no read returns on.

import { quorum, register } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const members = ['n1', 'n2', 'n3']
const openAt = (replica: string) =>
  open({ checkout: quorum(register(true)) }, { replica, members, peers: [hub.transport(replica)] })
const [n1, n2, n3] = [await openAt('n1'), await openAt('n2'), await openAt('n3')]

const saved = await n1.checkout.write(false)
saved.kind // => 'ok'
await n1.close()
const read = await n3.checkout.read()
read.kind === 'ok' && read.value // => false

await Promise.all([n2.close(), n3.close()])
