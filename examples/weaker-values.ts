// The code of docs/guarantees/strong.md: a strong change reads a value that may be stale.

import { assume, eventual, pnCounter, register, strong } from 'meldkit'
import { open } from 'meldkit/store'

const schema = { likes: eventual(pnCounter()), shown: strong(register(0)) }
const page = await open(schema, { replica: 'page-1', members: ['page-1'] })
page.likes.change(likes => likes.increment(3))

await page.shown.update(shown => shown + page.likes.value) // logs a warning

const likes = page.likes.value
const sum = await page.shown.update(shown => shown + likes)
sum.kind === 'ok' && sum.value // => 6

const newest = await page.shown.update(() => assume(() => page.likes.value))
newest.kind === 'ok' && newest.value // => 3

await page.close()
