// A mailbox on two servers: a message archived on the phone is also archived on the laptop.

import { lwwRegister, orMap, session, struct } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub({ delayMs: 20 })

const members = ['east', 'west']
const Letter = struct({ subject: lwwRegister(''), folder: lwwRegister('inbox') })
const openAt = (replica: string) =>
  open(
    { letters: session(orMap(Letter, { onConflict: 'delete' })) },
    { replica, members, peers: [hub.transport(replica)] },
  )
const [east, west] = [await openAt('east'), await openAt('west')]

// The phone uses one server and the laptop the other. The app passes the token between them.
const { token } = east.letters.change(letters => letters.at('7').folder.set('archive'))
const read = await west.letters.read({ token, deadline: '5s' })
read.kind === 'ok' && read.value.value.get('7')?.folder // => 'archive'

await Promise.all([east.close(), west.close()])
