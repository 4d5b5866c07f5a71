// A mailbox on two servers: who has moved a letter on the phone does not find it in its old place on the laptop.

import { lwwRegister, orMap, session, struct } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub({ delayMs: 20 })

// #region story
const members = ['east', 'west']
const Letter = struct({ subject: lwwRegister(''), folder: lwwRegister('inbox') })
const openAt = (replica: string) =>
  open(
    { letters: session(orMap(Letter, { onConflict: 'delete' })) },
    { replica, members, peers: [hub.transport(replica)] },
  )
const [east, west] = [await openAt('east'), await openAt('west')]

// The phone talks to one server, the laptop to the other. The token goes along, as a cookie does.
const { token } = east.letters.change(letters => letters.at('7').folder.set('archive'))
const read = await west.letters.read({ token, deadline: '5s' })
read.kind === 'ok' && read.value.value.get('7')?.folder // => 'archive'
// #endregion

await Promise.all([east.close(), west.close()])
