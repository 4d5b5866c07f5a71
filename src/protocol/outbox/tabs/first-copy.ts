/**
 * Lets a new tab take its first copy of the data from the tab that holds the storage's lock.
 *
 * The tab follows the holder as if it had no server, and turns to its server once it has caught up. That handshake is
 * then as cheap as one after a reload.
 */

import { contextLeq } from '../../../clocks/causal-context'
import { checksum } from '../../../codec/checksum'
import { encodeUtf8 } from '../../../codec/utf8'
import { classes, type DataClass } from '../../base/data-class'
import { cancelTimer, partFor } from '../../kernel/effects'
import {
  allContacts,
  findContact,
  isFollower,
  isServer,
  isSourceOpen,
  setOutbox,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import { type FirstCopy, holderOf, type WithTabs } from '../../state/tab-state'
import { awaitsTab } from '../client/queries'
import { isNewTab } from '../client/roles'
import type { OutboxSettings } from '../common/settings'

/** The wait counts ticks, so that a page which is busy starting does not miss the holder's messages. */
const tickMs = 250
/** The most ticks until the holder has connected, between two of its messages, and in all. */
const absentMax = 2
const silentMax = 8
const ticksMax = 40

type Context = StepContext & WithTabs

export function hashOf(value: unknown): number {
  const bytes = encodeUtf8(JSON.stringify([value]))
  return checksum(bytes, 0, bytes.length, 0) >>> 0
}

/** Returns a hash of all that decides which data a server sends to this store. */
export const viewHash = ({ traffic }: StepContext): number => hashOf(traffic.local?.().view)

const hasServer = (context: StepContext): boolean => allContacts(context).some(each => isServer(context.outbox, each))

/** Returns the holder if it is a client with the same user, permissions and `onDemand`. */
function donorIn(context: Context): string | undefined {
  const name = holderOf(context)
  if (name === undefined) return undefined
  const holder = context.tabs.siblings.get(name)
  const hello = findContact(context, name)?.hello
  return hello?.role === 'follower' && !hello.decides && holder?.view === viewHash(context) ? name : undefined
}

const copyIn = (context: StepContext): FirstCopy => (context as Context).tabs.firstCopy as FirstCopy

function setCopy(context: StepContext, firstCopy: FirstCopy): void {
  const node = context as Context
  node.tabs = { ...node.tabs, firstCopy }
}

/** Starts the wait when a new tab first meets its server. */
export function beginFirstCopy(context: StepContext, settings: OutboxSettings): void {
  const { timers, decides } = context.outbox
  if (timers.tab !== undefined || decides || !isNewTab(context, settings) || !hasServer(context)) return
  partFor(context, 'tabs')
  setCopy(context, { donor: donorIn(context as Context), ticks: 0, silentTicks: 0, mark: '' })
  startTimer(context, 'tab', tickMs)
}

/** Returns false for the peers that a waiting tab must not follow yet. */
export const mayFollow = (context: StepContext, name: string): boolean =>
  !awaitsTab(context) || name === copyIn(context).donor

/** Notes the holder, or ends the wait. Returns true if the sources must be chosen again. */
export function advanceFirstCopy(context: StepContext, settings: OutboxSettings): boolean {
  if (!awaitsTab(context)) return false
  const node = context as Context
  const copy = copyIn(context)
  const donor = donorIn(node)
  const hasMetHolder = copy.donor !== undefined || holderOf(node) !== undefined
  const isOver = donor === undefined ? hasMetHolder : hasCaughtUp(node, settings, donor)
  if (isOver || !isFollower(context) || !hasServer(context)) {
    cancelTimer(context, ['outbox', 'tab'])
    setOutbox(context, { timers: { ...context.outbox.timers, tab: false } })
    return true
  }
  if (donor === copy.donor) return false
  setCopy(context, { ...copy, donor })
  return true
}

function hasCaughtUp(context: Context, settings: OutboxSettings, donor: string): boolean {
  const hasFields = (of: DataClass): boolean => {
    const { peers, replica } = context[of].sync
    const peer = peers.get(donor)
    const hasHandshake = of === 'eventual' || settings[of].type.children.length > 0
    return !hasHandshake || (peer?.out !== undefined && contextLeq(peer.seen, replica.seen))
  }
  if (!isSourceOpen(context, donor) || !classes.every(hasFields)) return false
  // The first patch precedes the sync handshake. Tabs also hold each other's filters, which they announce later.
  return rowsHooks(context)?.isCaughtUp(context) ?? true
}

/** Continues the wait after its timer, unless the holder is frozen or too slow. */
export function tickFirstCopy(context: StepContext): void {
  const { donor, ...last } = copyIn(context)
  const portions = rowsHooks(context)?.receivedPortions(context)
  const mark = `${classes.map(of => context[of].sync.peers.get(donor ?? '')?.heardMs)} ${portions}`
  const ticks = last.ticks + 1
  const silentTicks = mark === last.mark ? last.silentTicks + 1 : 1
  setCopy(context, { donor, ticks, silentTicks, mark })
  if (ticks < (donor === undefined ? absentMax : ticksMax) && silentTicks < silentMax)
    startTimer(context, 'tab', tickMs)
}
