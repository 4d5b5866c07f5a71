/** Signs a user out: asks all tabs, records the decision in the list of rooms, and deletes the data. */

import { forgetTabId } from '../../adapters/storage/tab-id'
import { failed, type Outcome, ok } from '../../core/base/outcome'
import { messageOf } from '../../store/persistence/disk'
import { exclusively, finishSignOuts, noteLeaving, tabsStopped, withTimeout } from './erase'
import { addressOf, type Host, nothing, randomName } from './host'
import { type Draft, mayHaveUnsent } from './room-list'
import type { Tab } from './tab'

const unsentError = (): Error =>
  new Error('Changes have not reached the server. Wait until they are sent, or pass { discard: true }.')

/** @param recount counts the changes in rooms whose tab has crashed or was left. */
export async function signOut(
  host: Host,
  tab: Tab,
  discard: boolean,
  recount: () => Promise<void>,
): Promise<Outcome<undefined>> {
  // Another tab may sign out at any point.
  const unlessSignedOut = (error: unknown): undefined => {
    if (tab.ending !== 'signedOut') throw error
  }
  try {
    const device = await tab.ready().catch(unlessSignedOut)
    if (!discard) await recount()
    await exclusively(host, async () => {
      if (device !== undefined && tab.ending !== 'signedOut') {
        // A full disk must not keep the data from being discarded.
        if (discard) await decide(host, tab, nothing).catch(nothing)
        else await askTabs(host, tab, device).catch(unlessSignedOut)
      }
      tab.post({ kind: 'signedOut' })
      await tab.end('signedOut')
      await finishSignOuts(host, 'own', device).finally(forgetTabId)
    })
    return ok(undefined)
  } catch (error) {
    const prefix = tab.ending === 'signedOut' ? 'The user is signed out, but not all data is deleted yet. ' : ''
    return failed(prefix + messageOf(error))
  }
}

/** The write that ends the sign-in, unless `check` throws. */
async function decide(host: Host, tab: Tab, check: (draft: Draft) => void): Promise<void> {
  await noteLeaving(host)
  await tab.edit(draft => {
    check(draft)
    draft.isSignedOut = true
  })
}

/** Decides once every tab has paused without unsent changes. Throws otherwise. */
async function askTabs(host: Host, tab: Tab, device: string): Promise<void> {
  if ([...tab.snapshot.rooms.values()].some(({ isOpen }) => !isOpen)) throw unsentError()
  const attempt = randomName(host)
  let isRefused = false
  const refused = new Promise<void>(resolve => {
    tab.onRefused = which => {
      isRefused ||= which === attempt
      if (isRefused) resolve()
    }
  })
  await withTimeout(host, 'Another tab does not respond, and may have unsent changes', async signal => {
    if (!(await tab.vote(attempt)) || signal.aborted) return
    tab.post({ kind: 'ask', attempt })
    await Promise.race([refused, tabsStopped(host, device, signal)])
  })
  if (isRefused) throw unsentError()
  await decide(host, tab, ({ rooms }) => {
    const [key, listed] = [...rooms].find(([, each]) => mayHaveUnsent(each) && each.clearedFor !== attempt) ?? []
    if (isRefused || listed?.count) throw unsentError()
    if (key === undefined) return
    const { path, room } = addressOf(key)
    throw new Error(`The room ${path}/${room} may have unsent changes. Try again, or pass { discard: true }.`)
  })
}
