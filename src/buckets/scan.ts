/** Reads the stored keys of one server, a page at a time. */

import type { StepLimits } from '../quorum/kv/steps'
import type { RunOutcome } from '../quorum/protocols/run-operation'
import { startCall } from './call'
import type { Server, Servers } from './servers'

/** Passes each page to `onKeys`, and waits for it. Resolves to a `failed` outcome if a page is missing. */
export async function scanServer(
  servers: Servers,
  server: Server,
  prefix: string,
  limits: StepLimits,
  onKeys: (keys: readonly string[]) => unknown,
): Promise<RunOutcome<never> | undefined> {
  let cursor: string | undefined
  do {
    // A scan bypasses the server's queue, whose limit follows the times of single keys.
    const call = startCall(servers, limits)
    const page = await call.ask(server, () => server.scanKeys(prefix, cursor))
    call.end()
    if (page === undefined) return call.failure('A server did not list its keys.')
    await onKeys(page.keys.filter(key => key.startsWith(prefix)))
    cursor = page.cursor
  } while (cursor !== undefined)
  return undefined
}
