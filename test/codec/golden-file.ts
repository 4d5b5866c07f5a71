// The committed goldens, from the disk.

import { readFileSync } from 'node:fs'
import type { Golden } from './golden'

export const goldenFile = new URL('golden.json', import.meta.url)
export const readGoldens = (file = goldenFile) => JSON.parse(readFileSync(file, 'utf8')) as readonly Golden[]

/** Goldens of release 4cafbd4 that the histories no longer produce, since it inserted in front of tombstones. */
export const releasedFile = new URL('../released/4cafbd4/encodings.json', import.meta.url)
