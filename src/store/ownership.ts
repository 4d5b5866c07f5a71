/**
 * Keeps a client's pending work with its user.
 *
 * All work of a store has one owner (`runtime/access/owner.ts`). Work can reach another user only through a connection
 * or the storage, so both are checked here before the node sees them. The node knows only the id, to compare it with
 * that of other tabs.
 */

import { explained, invariant, show } from '../core/base/error'
import { classes } from '../protocol/base/data-class'
import { hasDots } from '../protocol/base/ledger'
import { shownOf } from '../protocol/kernel/outbox-context'
import { countPending } from '../protocol/outbox/client/queries'
import type { NodeState } from '../protocol/state/node-state'
import { endOf } from '../protocol/state/pages'
import {
  deletionsOf,
  guest,
  idOf,
  isConfirmed,
  isGuestName,
  isOtherUser,
  namesUser,
  OtherUserError,
  type Owner,
  type OwnerGuard,
  ownerRecord,
  ownerText,
  presumedOwner,
  storedOwner,
} from '../runtime/access/owner'
import type { StorageSession } from '../runtime/adapter'
import type { Grant } from '../runtime/connections/handshake'
import type { StoreContext } from '../runtime/context'
import { storedName } from '../runtime/persistence/identity'
import { logWarning } from '../runtime/platform'
import type { UserMismatch } from '../runtime/status'
import { loadState } from './load-state'

/** The user of a room client. The server may know that user under another id, which the store then learns. */
export interface ClientUser {
  readonly name: string
  /** Returns true if a grant is not for this user. It is asked only until the store has learned the id. */
  readonly isStranger: (grant: Grant, store: StoreContext) => boolean
  /** Called with the id of each accepted connection. */
  readonly admitted: (id: string) => void
}

/** A storage that a store may use. */
export interface Claim {
  /** It appears empty if it has only another user's copy of the server's data. */
  readonly session: StorageSession
  /** The owner of the store once it has the storage's data. */
  readonly owner: Owner
  /** Records the owner. Call it once the node has started under this name, before any other write. */
  readonly commit: (name: string) => void
}

export class Ownership implements OwnerGuard {
  owner: Owner
  /** Set from a connection as another user until the next one as the owner. */
  mismatch: UserMismatch | undefined
  /** The owner that the options name. */
  readonly #named: Owner
  /** The user of the last accepted connection to a server. */
  #admitted: Owner | undefined
  #hasWarned = false
  readonly #store: StoreContext & { readonly changed: () => void }
  readonly #client: ClientUser | undefined

  constructor(store: StoreContext & { readonly changed: () => void }, client?: ClientUser) {
    const { user, replica, credentials } = store.options
    this.#store = store
    this.#client = client
    if (user !== undefined) this.#named = { source: 'option', id: user, replica }
    else this.#named = credentials ? presumedOwner(replica) : guest
    this.owner = this.#named
  }

  userId(): string | undefined {
    const { owner } = this
    if (this.#admitted) return owner.id ?? ''
    // A signed-out tab adopts the owner of its neighbor's work, but does not become that user.
    return !this.#isOpenedByOwner() && isOtherUser(owner, this.#named) ? '' : owner.id
  }

  meetServer(grant: Grant, isFromPermit: boolean): boolean {
    const { owner } = this
    const next = this.#ownerOf(idOf(grant.user))
    // A server may assign another user to a plain replica name on purpose.
    const isAssigned = isFromPermit && owner.source === 'server' && !owner.replica?.includes(':')
    const isRefused = !isAssigned && this.#refuses(next, grant)
    this.mismatch = isRefused ? { owner: owner.id ?? (this.#client?.name as string), signedIn: next.id } : undefined
    this.#store.changed()
    if (isRefused) return false
    if (owner.source !== 'replica' && owner.id !== undefined && owner.id !== next.id) this.#warn(next)
    if (next.id !== undefined) this.#client?.admitted(next.id)
    this.#admitted = next
    this.#set(next.id === undefined ? this.#named : next)
    return true
  }

  meetNeighbor(theirs: Owner, label: string): boolean {
    const { owner } = this
    const { replica, credentials } = this.#store.options
    // Other transports than that of tabs may connect different users on purpose.
    const isTab = label.startsWith('broadcast-channel ')
    if (!isTab && owner.source !== 'option' && theirs.source !== 'option') return true
    if (theirs.source === 'guest' || this.#store.state().outbox.role === 'authority') return true
    const own = this.#admitted ?? owner
    if ((own !== guest && isOtherUser(theirs, own)) || isOtherUser(owner, theirs)) return false
    if (this.#admitted !== undefined || isConfirmed(owner) || !isConfirmed(theirs)) return true
    // This store may sign in as someone else, so it waits for its server.
    if (credentials && replica && namesUser(theirs.replica, theirs.id) && !namesUser(replica, theirs.id)) return false
    // It is about to receive their work.
    this.#set(theirs)
    return true
  }

  assertOwn(): void {
    const { mismatch, owner } = this
    const isOwn = mismatch?.signedIn === undefined || this.#isOpenedByOwner()
    invariant(isOwn, 'permission', () => {
      return `This store has pending work of the user ${show(owner.id)}. Call handOverWork or discardWork first.`
    })
  }

  /**
   * Decides whether the store may use a storage. It writes nothing. Throws `OtherUserError`.
   *
   * @param from the owner after the earlier claims of the same start.
   */
  claim(found: StorageSession, from: Owner = this.owner): Claim {
    const { user, replica, storage } = this.#store.options
    const stored = storedOwner(found)
    let owner = from
    let session = found
    if (owner.source !== 'guest' && isOtherUser(stored, owner)) {
      const state = this.#stateIn(found)
      if (this.#client !== undefined || this.#holdsWork(state, stored))
        throw new OtherUserError(storage?.label as string, stored.id as string)
      const isPersonal = user !== undefined || state.partial.lacks.length > 0
      if (isPersonal && isCopy(state)) session = without(found, '')
    } else if (!isConfirmed(owner) && (stored.source !== 'guest' || owner === guest)) {
      // Only the server knows who has opened the storage. Until then, its work keeps its owner.
      const isSignedOut = !this.#isAsNamed(stored)
      const isAsBefore = stored.source === 'guest' || (stored.replica === replica && !isSignedOut)
      const state = isAsBefore ? undefined : this.#stateIn(found)
      // A store without peers, such as one that only exports, signs nobody in.
      if (state === undefined || !this.#store.isWaitedFor || this.#holdsWork(state, stored)) owner = stored
      else if (isSignedOut && state.partial.lacks.length > 0) session = without(found, '')
    }
    // Nothing shows which saved strong and quorum values only the previous user may read.
    if (stored.id !== undefined && stored.id !== owner.id && (this.#admitted || isOtherUser(stored, owner)))
      session = without(session, 'live/')
    return {
      session,
      owner,
      commit: name => {
        this.adopt(owner)
        const deletions = session === found ? [] : deletionsOf(found).filter(({ key }) => !session.records.has(key))
        const changes = new Map(deletions.map(change => [change.key, change]))
        const record = ownerRecord(owner)
        if (ownerText(storedOwner(session, name)) !== ownerText(owner)) changes.set(record.key, record)
        // After a failure, all later writes fail too, and are reported.
        if (changes.size > 0) found.write([...changes.values()]).catch(() => {})
      },
    }
  }

  /** Sets the owner for a new node, which has not met its server yet. */
  adopt(owner: Owner): void {
    this.owner = owner
    this.#admitted = undefined
  }

  /** Makes another user the owner. The connections start over, so that each is checked again. */
  handOver(id: string): void {
    const { source } = this.#ownerOf(id)
    for (const link of [...this.#store.currentNode().peers.links.all]) link.stop('restarting')
    this.#admitted = undefined
    this.mismatch = undefined
    this.#set({ source: source === 'guest' ? 'server' : source, id, replica: this.#store.options.replica })
    this.#store.changed()
  }

  /** Returns true while changes that the server has not saved would keep the next user from opening the storage. */
  awaitsSave(): boolean {
    const { user, storage } = this.#store.options
    return user !== undefined && storage !== undefined && hasEntries(this.#store.state())
  }

  /** Returns true if the application has passed `user`, so that the store never switches by itself. */
  #isPinned(): boolean {
    return this.#named.source === 'option' || this.#client !== undefined
  }

  /** Returns false if the owner was named with `user`, and this store was opened without it. */
  #isAsNamed({ source }: Owner = this.owner): boolean {
    return source !== 'option' || this.#isPinned()
  }

  #isOpenedByOwner(): boolean {
    return this.owner.replica === this.#store.options.replica && this.#isAsNamed()
  }

  /** Returns the owner for a connection on which the server has returned this id. */
  #ownerOf(id: string | undefined): Owner {
    const { replica, credentials } = this.#store.options
    const isKept = this.owner.source === 'option' && this.owner.id === id
    if (id !== undefined && (this.#isPinned() || isKept)) return { source: 'option', id, replica }
    const isGuest = id === undefined || (replica === undefined ? !credentials : isGuestName(replica))
    return { source: isGuest ? 'guest' : 'server', id, replica }
  }

  #refuses(next: Owner, grant: Grant): boolean {
    const { owner } = this
    const client = this.#client
    if (client !== undefined && next.id === client.name) return false
    if (client !== undefined && !isConfirmed(owner)) return client.isStranger(grant, this.#store)
    return isOtherUser(owner, next) && (this.#isPinned() || this.#hasWork() || this.#mayReceiveWork())
  }

  #hasWork(): boolean {
    return Boolean(this.#store.questions?.hasChanges()) || this.#holdsWork(this.#store.state(), this.owner)
  }

  /** Returns true if the node has not processed all messages of other tabs yet. */
  #mayReceiveWork(): boolean {
    const { shell, peers } = this.#store.currentNode()
    return !shell.inbound.isEmpty() && [...peers.links.all].some(link => link.theirOwner !== undefined)
  }

  #holdsWork(state: NodeState & WithCalls, { source }: Owner): boolean {
    const { calls } = state
    if (countPending(state, this.#store.plan) > 0 || (calls !== undefined && calls.unfinished < calls.end)) return true
    // The storage of a named user is emptied for the next one, so it must have nothing that the server could lack.
    return source === 'option' && !isCopy(state)
  }

  #stateIn(session: StorageSession): NodeState {
    return loadState(this.#store, storedName(session) ?? 'unnamed', session).state
  }

  #set(owner: Owner): void {
    if (ownerText(owner) === ownerText(this.owner)) return
    const { disk, peers } = this.#store.currentNode()
    this.owner = owner
    disk.keep(ownerRecord(owner))
    for (const link of [...peers.links.all]) if (link.stage === 'open') link.compareOwners()
  }

  #warn({ id }: Owner): void {
    if (this.#hasWarned || !this.#hasWork()) return
    this.#hasWarned = true
    logWarning(
      explained(
        'user-changed',
        `Meldkit: pending work of the user ${show(this.owner.id)} is sent as ${show(id)}. If users sign in, pass ` +
          'the option user to open().',
      ),
    )
  }
}

interface WithCalls {
  readonly calls?: { readonly unfinished: number; readonly end: number }
}

/** A change stays in the outbox until the server has saved it. */
const hasEntries = ({ outbox }: NodeState): boolean =>
  classes.some(of => {
    const entries = outbox[of].follower?.outbox
    return entries !== undefined && entries.first < endOf(entries)
  })

/** Returns true if a server has saved all data of a state without pending work. */
const isCopy = (state: NodeState): boolean =>
  !hasEntries(state) &&
  state.kept.length === 0 &&
  state.outbox.role !== 'authority' &&
  (state.outbox.role === 'follower' || classes.every(of => !hasDots(shownOf(state, of).seen)))

/** Hides the records whose keys start with a prefix. */
const without = (session: StorageSession, prefix: string): StorageSession => ({
  records: new Map([...session.records].filter(([key]) => !key.startsWith(prefix))),
  damaged: session.damaged.filter(key => !key.startsWith(prefix)),
  write: changes => session.write(changes),
  hurry: () => session.hurry?.(),
  close: () => session.close(),
  ...(session.closeNow && { closeNow: changes => session.closeNow?.(changes) }),
})
