// A member that is restored from an old backup.

import { register, strong } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Storage } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()
const schema = { stock: strong(register(10)) }
const members = ['a', 'b', 'c']
const start = (replica: string, storage: Storage = memoryStorage()) =>
  open(schema, { replica, members, storage, peers: [hub.transport(replica)] })
const [a, b, c] = [await start('a'), await start('b'), await start('c')]

const copy = memoryStorage()
await a.backup(copy)
await a.stock.update(left => left - 1)
await a.close()

const restored = await start('a', copy) // opens member a on the backup
Object.keys(restored.status().recovering) // => ['a']
const left = await restored.stock.read()
left.kind === 'ok' && left.value // => 9

await Promise.all([restored, b, c].map(store => store.close()))
