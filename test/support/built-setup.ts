// Reads the lazy modules of dist/ before the tests, because virtual time does not wait for files.

import { readdirSync } from 'node:fs'

const folder = new URL('../../dist/lazy/', import.meta.url)
await Promise.all(readdirSync(folder).map(name => import(/* @vite-ignore */ new URL(name, folder).href)))
