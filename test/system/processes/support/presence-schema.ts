// The schema of the page and the server in test/system/processes/pages.test.ts.

import { addWinsSet, eventual, presence, weak } from 'meldkit'
import type { Store } from 'meldkit/store'

export const schema = { here: weak(presence<string>(), { expire: '10m' }), todos: eventual(addWinsSet<string>()) }
export type PageStore = Store<typeof schema>
