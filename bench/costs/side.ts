/** A process of a measurement of costs: `side.ts PEER ROLE`. It also has the roles of `mixed` and `load`. */
import { answer } from '../shared/answer'

const role = process.argv[3] as string
if (role === 'page') {
  // A store that finds this global loads its code and data as it does in a page or a worker.
  Object.assign(globalThis, { importScripts() {} })
  answer((await import('./reload')).reloadActions)
} else if (role === 'edits') answer((await import('./edits')).editActions)
else if (role.startsWith('mixed-')) await import('../mixed/side')
else await import('../load/side')
