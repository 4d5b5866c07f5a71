/** A process of a measurement under load: `side.ts PEER ROLE`. */
import { answer } from '../shared/answer'
import { clientActions } from './clients'
import { loadPeers } from './peers'
import { serverActions } from './server'

const [name, role] = process.argv.slice(2)
const peer = loadPeers.find(peer => peer.name === name)
if (role === 'relay-server') answer((await import('./relay-server')).relayServerActions())
else if (role === 'register-server') answer((await import('./register')).registerServerActions())
else if (role === 'register-clients') answer((await import('./register')).registerClientActions())
else if (peer === undefined) throw new Error(`No server is called ${name}.`)
else answer(role === 'server' ? serverActions(await peer.load()) : clientActions(await peer.load()))
