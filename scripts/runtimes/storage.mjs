// Checks `sqliteStorage` on a real driver. It imports nothing from Node, so it also runs in a Durable Object.

import { sqliteNames, sqliteStorage } from 'meldkit/storage/sqlite'

function same(actual, expected) {
  if (`${actual}` !== `${expected}`) throw new Error(`Expected ${expected}, got ${actual}.`)
}
const codeOf = promise =>
  promise.then(
    () => 'ok',
    error => error.code,
  )
const put = (key, ...bytes) => ({ key, value: Uint8Array.from(bytes) })

/** `other` is a second connection to the same data, and `exec` runs SQL on the first. */
export async function checkStorage(database, other, exec) {
  const storage = sqliteStorage(database, 'a')
  const large = new Uint8Array(2_500_000).map((_, i) => i % 251)
  let session = await storage.open()
  const reopen = async () => {
    await session.close()
    session = await storage.open()
    same(session.damaged, [])
    return session.records
  }
  same(await codeOf(sqliteStorage(database, 'a').open()), 'locked')
  await session.write([{ key: 'large', value: large }, put('empty'), put('ü\0%00😀', 1)])
  const read = (await reopen()).get('large')
  same(read.length === large.length && read.every((byte, i) => byte === large[i]), true)
  await session.write([put('large', 2), { key: 'empty', value: undefined }])
  same([...(await reopen())], ['large', 2, 'ü\0%00😀', 1])

  exec(
    "CREATE TRIGGER refuse BEFORE INSERT ON meldkit_records WHEN new.key = 'bad' BEGIN SELECT RAISE(ABORT, 'no'); END",
  )
  same(await codeOf(session.write([put('large', 3), put('bad')])), 'failed')
  same(await codeOf(session.write([put('large', 4)])), 'failed')
  same((await reopen()).get('large'), 2)

  const rival = await sqliteStorage(other, 'a').open()
  same(await codeOf(rival.write([put('large', 5)])), 'ok')
  same(await codeOf(session.write([put('large', 6)])), 'failed')
  same((await reopen()).get('large'), 5)
  same(await sqliteNames(database), ['a'])
  await Promise.all([session.close(), rival.close()])
}

/** The Durable Object that runs the check, in place of the example's. */
export class Shop {
  constructor({ storage }) {
    this.storage = storage
  }

  async fetch() {
    const { storage } = this
    const other = {
      sql: storage.sql,
      transactionSync: task => storage.transactionSync(task),
      sync: () => storage.sync(),
    }
    await checkStorage(storage, other, sql => storage.sql.exec(sql))
    return new Response('ok')
  }
}

export default { fetch: (request, env) => env.SHOPS.getByName('check').fetch(request) }
