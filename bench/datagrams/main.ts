// `npm run bench -- datagrams`: the age of weak values under packet loss, and the bytes that a read rule saves.

import { measureAges } from './ages'
import { measurePlayers, servePlayers } from './players'

const [job, variant] = process.argv.slice(2)
if (job === 'serve') await servePlayers(variant === 'rule')
else {
  if (job !== 'players') await measureAges()
  if (job !== 'ages') await measurePlayers()
}
