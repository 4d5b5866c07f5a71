// `npm run game [-- HOST]`: starts the game, and prints its address. Ends with Ctrl-C.

import { serve } from './server'

const { url, close } = await serve(0, process.argv[2] ?? '127.0.0.1')
console.log(`Open ${url} and steer with the pointer. Ctrl-C ends the game.`)
process.once('SIGINT', () => void close())
