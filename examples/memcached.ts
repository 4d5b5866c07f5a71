// The code of docs/engines/memcached.md. It runs with and without servers at these addresses.

// #region open
import { presence, weak } from 'meldkit'
import { memcached } from 'meldkit/engine/memcached'
import { open } from 'meldkit/store'

const cache = memcached({ servers: ['127.0.0.41:11211', '127.0.0.42:11211'] })
const schema = { where: weak(presence<string>(), { expire: '10s' }) }
const game = await open(schema, { replica: 'ann', store: 'example', engine: { cache } })
// #endregion

game.where.change(where => where.set('the kitchen'))
game.where.value.get('ann') // => 'the kitchen'
await game.close()
