// The code about `why` in docs/debugging.md.

// #region absent
import { eventual, lwwRegister, orMap, struct } from 'meldkit'
import { open } from 'meldkit/store'

const Issues = orMap(struct({ title: lwwRegister('') }), { onConflict: 'delete' })
const store = await open({ issues: eventual(Issues) }, { replica: 'bob' })
store.issues.change(issues => issues.at('i1').title.set('Fix it'))
store.issues.change(issues => issues.delete('i1'))

const answer = store.issues.why(['i1'])
answer.absent // => 'deleted'
answer.winners[0]?.dot.includes('@bob') // => true
// #endregion
await store.close()
