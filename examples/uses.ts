// The code of docs/uses.md: seven use cases, each tested on concurrent peers. With an engine:
// `npm run uses -- --engine etcd`.

import { uses } from './uses/index'
import { embedded } from './uses/places'

for (const [name, { run }] of Object.entries(uses)) {
  const problems = await run(embedded, 3, 12)
  if (problems.length > 0) throw new Error(`${name}: ${problems.join('; ')}`)
}
