/**
 * The code that opens the storages of release 0ea9a66 with retired writers. A store loads it on first use.
 */
import type { OldStorage } from '../replicated/peers'
import { loadAside, mergeAside, setAside } from './aside'
import { restoreWriters } from './retired-writers'

export const oldStorage: OldStorage = { restoreWriters, loadAside, setAside, mergeAside }
