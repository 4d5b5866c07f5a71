// The code of docs/storage.md: storage in a browser and in a folder, locks, write failures and crashes.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const folder = join(mkdtempSync(join(tmpdir(), 'meldkit-')), 'shop')

// #region browser
import { addWinsSet, eventual } from 'meldkit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'

const schema = { cart: eventual(addWinsSet<string>()) }
export const openShop = () => open(schema, { storage: indexedDbStorage('shop') })

// #endregion

// #region folder
import { classicLevelStorage } from 'meldkit/storage/classic-level'

const shop = await open(schema, { storage: classicLevelStorage(folder) })
const receipt = shop.cart.change(cart => cart.add('milk'))
const saved = await receipt.reached('saved', { deadline: '5s' })
saved.kind // => 'ok'
// #endregion

const second = await open(schema, { storage: classicLevelStorage(folder) }).catch(error => error)
second.code // => 'locked'

const next = await open(schema, {
  storage: classicLevelStorage(folder, { whenLocked: 'wait', retryMs: 10 }),
})
next.status().storage.kind // => 'waiting'
await shop.close()
while (next.status().storage.kind === 'waiting') await new Promise(resolve => setTimeout(resolve, 10))
next.cart.value.has('milk') // => true
await next.close()
rmSync(folder, { recursive: true, force: true })

const errors: unknown[] = []
const full = memoryStorage()
const phone = await open(schema, { storage: full, onError: error => errors.push(error) })
full.failWith(new Error('no space left'))
phone.cart.change(cart => cart.add('bread'))
await phone.close()
String(errors[0]).includes('a change was saved, in "cart"') // => true
full.failWith(undefined)
const reopened = await open(schema, { storage: full })
reopened.import(phone.export())
reopened.cart.value.has('bread') // => true
await reopened.close()

import { memoryStorage } from 'meldkit/storage/memory'

const disk = memoryStorage()
const before = await open(schema, { storage: disk })
await before.cart.change(cart => cart.add('kept')).reached('saved', { deadline: '5s' })
disk.hold()
before.cart.change(cart => cart.add('lost'))
disk.crash()
disk.release()
const after = await open(schema, { storage: disk })
after.cart.value.has('lost') // => false
after.cart.value.has('kept') // => true
await after.close()
