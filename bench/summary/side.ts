/** A process that replays one short session without any warm-up: `side.ts PEER`. */
import { peers } from '../peers'
import { answer } from '../shared/answer'
import { sessionActions } from './sessions'

const name = process.argv[2]
if (name === 'meldkit-store') answer((await import('./store-sessions')).storeActions)
else {
  const text = (await peers.find(peer => peer.name === name)?.load())?.text
  if (text === undefined) throw new Error(`No library with a text is called ${name}.`)
  answer(sessionActions(text))
}
