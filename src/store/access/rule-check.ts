/**
 * The interface through which a store calls its rules. `open/content-rules.ts` declares them, and is bundled only when
 * used.
 */

import type { OperationId } from '../../core/base/outcome'
import type { DataClass } from '../../node/node-message'
import type { PendingCall } from '../action-types'
import type { Grant } from '../connections/handshake'
import type { Plan } from '../plan'

/**
 * The argument of a content rule. For a weak field, it has the writer's own values, and `before` starts as undefined.
 */
export interface RuledChange<Value, User> {
  /** The `user` that `authorize` returned for the author. */
  readonly user: User
  /** The value of the field before the change. */
  readonly before: Value
  /** The value that the field would have after the change. */
  readonly after: Value
}

/** A change with the additional input that the rules for a map's rows need. */
export interface TimedChange extends RuledChange<unknown, unknown> {
  readonly now?: number
  /** The fields that commit with this one, before the change. */
  readonly value?: object
  /** True if a row that `before` lacks may exist on the server. */
  readonly isPartial?: boolean | undefined
  /** On a server: returns the keys whose stored content has changed, even if their rows look the same. */
  readonly storedKeys?: (() => readonly string[]) | undefined
}

/** The reason to reject a change of a row that its author may not read. */
export const unreadableRowReason = 'There is no permission to change this row.'

/**
 * A local change that a server rejected, or a queued call that did not succeed. `onRejected` receives it.
 *
 * An allowed change can be rejected because of another rejection:
 *
 * - An undo is rejected as a whole if it reverts accepted and rejected changes together. So is the undo of a change
 *   that had replaced or removed what a rejected one had written.
 * - A list item's deletion and its restoring undo may both be rejected. An edit of that item is then rejected if the
 *   item has changed otherwise meanwhile, or if it edits a tree, a movable list or a format inside it.
 * - A change may be rejected while its user may not read its field. If the user regains that permission, later pending
 *   changes to that field may be rejected too. In a register, a set or a map of values, that happens only if the
 *   rejected change had replaced or removed that value.
 * - Two tabs may change one counter or list item at the same time. If one change is rejected, a reset of that counter
 *   or an edit of that item may be rejected too.
 * - A server whose schema lacks a field with initial content may reject the first edit of that field. The later pending
 *   edits of that field are rejected too.
 *
 * A user who may write nothing cannot send changes that were made under another replica name. They are rejected, and so
 * are the later pending changes of that replica, and pending edits of their content. Their receipts are `unknown`. The
 * server keeps no record of the first ones, so another tab can send them again once they are allowed.
 *
 * A server may lose a change, of which no returning client may restore some field. The server logs a warning, the
 * author's receipt is `unknown`, and the rejection names the field:
 *
 * - Pending edits of the lost content are rejected, also if they arrive before a client that restores it.
 * - The server may already have accepted a change that removes or overwrites a lost value. A client that may not
 *   restore that field then restores none. If the server loses that change too, it cannot be restored while the value
 *   is missing.
 *
 * A restored server may decide differently about a change. That is reported alike, and the new verdict counts:
 *
 * - Clients that know the old verdict cannot restore the fields of that change. Later pending changes to those with
 *   counters may be rejected.
 * - A pending change is rejected if it would now have another effect than its author saw, such as a removal that leaves
 *   its element.
 * - A lost reset is not restored if it had included the rejected amount.
 * - Clients cannot restore any field if the server now accepts what it had rejected, or does not know the fields of
 *   that change. Its storage has them for its last 100 rejections, except those that an edge server or a client had
 *   asked for. An export has none.
 *
 * A client of an edge server may reach the central one directly, and pass on another user's provisional change. That
 * server may refuse it, by a rule or by this client's permissions. The client's pending edits of that content are then
 * rejected, and so are its edits of what that user wrote afterwards. The other user's changes get their own verdicts.
 */
export interface Rejection {
  /** The name of the server, or of this store if an edit in an editor broke a rule. */
  readonly by: string
  /** The fields that the change affected. Empty for a call. */
  readonly data: readonly string[]
  /** The reason for the rejection, such as the string that a rule returned. */
  readonly reason: string
  /**
   * Rows of the map `data[0]` as this client had them, if the server has lost their latest changes and refuses them.
   *
   * A client with lost changes uploads all its rows and downloads them again, and its pending changes wait for that.
   *
   * If another device made the lost changes, the client first gives that one 30 s to return them. Pending edits that
   * need such a row wait as long, and are then rejected.
   *
   * A returned row may need a membership or parent that only another client can return. Its client then waits up to
   * 30 s before it syncs again.
   *
   * @see docs/rows.md#after-a-data-loss
   */
  readonly rows?: ReadonlyMap<string, unknown>
  /**
   * The change itself. Absent if an editor's edit broke a rule, an import was refused, or the server has lost the
   * data.
   *
   * It is also absent for changes that did not wait in an outbox, which the server decides field by field. These are
   * unsent changes and exports from before an upgrade, and all but the last 10,000 changes of a store that never had
   * `peers`. Peers that know of no server give up their outboxes after 1,000 changes.
   */
  readonly change?: RejectedChange
  /**
   * The queued call, if this is about one. With the outcome `unknown`, it may have run.
   *
   * It is reported in each open tab in which no promise waits for it. If neither a listener nor a promise receives a
   * failure, it stays in the storage until a store with `onRejected` opens. The last 1,000 are kept. After a crash, one
   * may be reported again.
   */
  readonly call?: PendingCall & { readonly outcome: 'failed' | 'unknown' }
}

/**
 * A rejected change, with enough of its content to offer it to the user again.
 *
 * The changes after a rejected change keep the effect that their author saw. In five cases, more data remains than if
 * the rejected change had never been made:
 *
 * - `clear` removes only what its author saw. An element returns if the rejected change had removed it.
 * - Edits that cancel each other within one change have no effect. Adding and then removing a set element does not
 *   remove the element that returns.
 * - A restored change keeps its accepted form. A server may lose two accepted changes, and then reject the first. If
 *   the second had removed or overwritten its value, the value from before both returns.
 * - An undo can restore rejected content if it reverts a row deletion, a format or a move in a tree, and someone else
 *   overwrote that content at the same time. The server checks that as a new change.
 * - An undo can restore another user's rejected content that was accepted at first: by an edge server, or by a server
 *   that then lost it. That is a new change too.
 *
 * A server can also refuse a change that a client only passes on, and accept it or its successors later by another
 * route. Text and list items that this client had inserted next to that content stay, and the client logs a warning.
 * Their order relative to that content can change, as if both had been inserted at the same time.
 *
 * A write that changes nothing locally is no change, and its receipt has no `operation`. For example, it removes an
 * element that a pending change has removed. It does not take effect if that change is rejected.
 */
export interface RejectedChange {
  /** The id of the change, as its receipt has it. */
  readonly operation: OperationId
  /** The time at which it was made, in milliseconds since 1970. */
  readonly timeMs: number
  /** The values of all fields that it changed, without the change. */
  readonly before: { readonly [field: string]: unknown }
  /** The same values with the change. */
  readonly after: { readonly [field: string]: unknown }
}

/** The rules that decide who reads the rows of one map. */
export interface DeclaredReader {
  readonly read?: ((row: never) => unknown) | undefined
  readonly readRows?: ((reader: never) => unknown) | undefined
  readonly parent?: { readonly map: string; readonly by?: string } | undefined
}

/** The rules of a schema, for the option `rules` of servers and clients. */
export interface Rules<User = never> {
  /** Returns the reason to reject a change to a field, or undefined to allow it. */
  readonly check: (field: string, change: RuledChange<unknown, User>) => string | undefined
  /** The function of each field. Processes that share rooms compare their source text. @internal */
  readonly byField?: ReadonlyMap<string, unknown>
  /** The read rules of each map that has any. @internal */
  readonly readers?: ReadonlyMap<string, DeclaredReader>
  /** The maps with rules per row, and their parents. @internal */
  readonly rowMaps?: readonly string[]
  /** Returns why there is no memory for a change that adds so many bytes. A room server sets it. @internal */
  readonly checkGrowth?: (bytes: number) => string | undefined
  /** @internal */
  readonly preview: (context: PreviewHost, rejected: (rejection: Rejection) => void) => Preview
}

/** Applies rules to the changes that a client makes. */
export interface Preview {
  /** Throws an `InvariantError` with the code `rule` if a change to a field breaks its rule. */
  readonly check: (field: string, before: () => unknown, after: () => unknown) => void
  /** Returns a recipe that also checks each field that it changes. */
  readonly checked: (of: DataClass, recipe: (edit: never) => unknown) => (edit: never) => unknown
  /** Passes an error of `check` to `onRejected`, for editors, which have no caller. Returns false for other errors. */
  readonly report: (error: unknown) => boolean
}

/** The parts of a store that a preview uses. */
export interface PreviewHost {
  readonly plan: Plan
  readonly rights: { readonly grant: Grant | undefined }
  readonly options: { readonly onDemand?: readonly string[] }
  readonly self: () => string
}

/** `value` is not enumerable, so a rule that copies or logs its argument does not read the whole room. */
export const withValue = <Argument, Value>(
  get: () => Value,
  argument: Argument,
): Argument & { readonly value: Value } => Object.defineProperty(argument, 'value', { get }) as never

/** Computes each value only when a rule reads it, because building a long text is expensive. */
export function ruledChange(
  user: () => unknown,
  before: () => unknown,
  after: () => unknown,
  now: () => number,
  rows: Pick<TimedChange, 'isPartial' | 'storedKeys'> & { readonly value: () => object },
): RuledChange<unknown, never> & TimedChange {
  return withValue(rows.value, {
    isPartial: rows.isPartial,
    storedKeys: rows.storedKeys,
    get now() {
      return now()
    },
    get user() {
      return user() as never
    },
    get before() {
      return before()
    },
    get after() {
      return after()
    },
  })
}
