/** The commands of the server process. */
import { usageActions } from '../load/server'
import { wire } from '../shared/wire'
import type { Database, MixedLibrary, Served } from './peer'

export function serverActions(library: MixedLibrary) {
  const net = wire()
  let served: Served = {}
  return {
    ...usageActions(net),
    async serve(names: readonly string[], database: Database) {
      const port = await net.listen(0)
      served = await library.serve(net.server, names, database)
      return port
    },
    batches: () => served.batches?.(),
    residentBytes: () => process.memoryUsage.rss(),
  }
}
