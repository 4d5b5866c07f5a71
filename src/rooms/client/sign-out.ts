/** Signs a user out. Unless the work is discarded, nothing is erased before the servers have saved it. */

import { forgetTabId } from '../../adapters/storage/tab-id'
import { messageOf } from '../../core/base/error'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { exclusively, finishSignOuts, noteLeaving, tabsStopped, timeoutMs, whileSigningOut, withTimeout } from './erase'
import { addressOf, type Host, nothing, randomName, unlistedGroup } from './host'
import type { Pool } from './pool'
import { type Draft, mayHaveUnsent } from './room-list'
import type { Sender } from './sender'
import type { Tab } from './tab'

interface Client {
  readonly host: Host
  readonly tab: Tab
  readonly pool: Pool
  readonly sender: Sender
}

const unsentError = (): Error =>
  new Error('Changes have not reached the server, or it has not saved them. Try again, or pass { discard: true }.')

export async function signOut(client: Client, discard: boolean): Promise<Outcome<undefined>> {
  const { host, tab } = client
  // Another tab may sign out at any point.
  const unlessSignedOut = (error: unknown): undefined => {
    if (tab.ending !== 'signedOut') throw error
  }
  try {
    await tab.ready().catch(unlessSignedOut)
    if (!discard) await sendRest(client).catch(unlessSignedOut)
    const work = async (): Promise<void> => {
      if (tab.ending !== 'signedOut') await (discard ? force(client) : askTabs(client).catch(unlessSignedOut))
      tab.post({ kind: 'signedOut' })
      await tab.end('signedOut')
      await finishSignOuts(host, 'own', tab.device).finally(forgetTabId)
    }
    const run = () => Promise.reject(new Error('Another tab does not respond. Close the other tabs, and try again.'))
    await exclusively(host, () => whileSigningOut(host, work), { ms: timeoutMs, run })
    return ok(undefined)
  } catch (error) {
    const prefix = tab.ending === 'signedOut' ? 'The user is signed out, but not all data is deleted yet. ' : ''
    return failed(prefix + messageOf(error))
  }
}

/** Counts the changes in rooms whose tab has crashed or was left, and starts to send all closed rooms. */
async function sendRest({ tab, sender }: Client): Promise<void> {
  // Only the stored list covers all tabs, so it must exist and be right.
  await tab.edit(nothing)
  tab.list.forgetAssumed()
  await sender.recount()
  sender.sendNow()
}

/** A full disk must not keep the data from being discarded. */
async function force({ host, tab }: Client): Promise<void> {
  // Writing the list would move this tab away from those that have none.
  if (tab.device === undefined) tab.post({ kind: 'signedOut' })
  await decide(host, tab, nothing).catch(nothing)
}

/** Records the sign-out in the list of rooms, unless `check` throws. */
async function decide(host: Host, tab: Tab, check: (draft: Draft) => void): Promise<void> {
  await noteLeaving(host)
  await tab.edit(draft => {
    check(draft)
    draft.isSignedOut = true
  })
}

/** Records the sign-out once every tab has paused without unsent changes. Throws otherwise. */
async function askTabs({ host, tab, pool }: Client): Promise<void> {
  const attempt = randomName(host)
  let isRefused = false
  const refused = new Promise<void>(resolve => {
    tab.onRefused = which => {
      isRefused ||= which === attempt
      if (isRefused) resolve()
    }
  })
  const obstacle = 'Another tab does not respond, and may have unsent changes'
  // Tabs that had no list must have joined this group, or they would not be asked.
  await withTimeout(host, obstacle, signal => tabsStopped(host, unlistedGroup(host), signal))
  const hasAgreed = await withTimeout(host, obstacle, () => tab.vote(attempt))
  if (hasAgreed) {
    tab.post({ kind: 'ask', attempt })
    const device = tab.device ?? unlistedGroup(host)
    await withTimeout(host, obstacle, signal => Promise.race([refused, tabsStopped(host, device, signal)]))
  }
  if (isRefused) throw unsentError()
  await decide(host, tab, ({ rooms }) => {
    const [key, listed] = [...rooms].find(([, each]) => mayHaveUnsent(each) && each.clearedFor !== attempt) ?? []
    // This is the last moment before the erasure, so it checks the stores again.
    const isSaved = [...pool.rooms.values()].every(room => room.isSaved())
    if (isRefused || !isSaved || listed?.count) throw unsentError()
    if (key === undefined) return
    const { path, room } = addressOf(key)
    throw new Error(`The room ${path}/${room} may have unsent changes. Try again, or pass { discard: true }.`)
  })
}
