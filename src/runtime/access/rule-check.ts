/**
 * The interface through which a store calls its rules. `store/content-rules.ts` declares them, and is bundled only when
 * used.
 */

import type { OperationId } from '../../core/base/outcome'
import type { DataClass } from '../../protocol/base/data-class'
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
  /** On a server: runs the rules of several rows, perhaps in slices. Returns the first answer that is not `true`. */
  readonly checkRows?: ((rows: RowChecks) => unknown) | undefined
}

/** The rules of a map, for the rows of one change. */
export interface RowChecks {
  readonly keys: ReadonlySet<string>
  /** Returns the contents of a row that its rules get. */
  inputOf(key: string): unknown
  answerOf(key: string, input: unknown, value: () => unknown): unknown
}

/** The rows of one map in one check. */
export interface RowsToCheck extends RowChecks {
  readonly label: string
  readonly user: unknown
  readonly value: () => object
  /** Returns true once the answers no longer matter. */
  readonly isMoot: () => boolean
}

/** The reason to reject a change of a row that its author may not read. */
export const unreadableRowReason = 'There is no permission to change this row.'

/**
 * A local change that a server rejected, or a queued call that did not succeed. `onRejected` receives it.
 *
 * @see docs/pending-changes.md#handle-a-rejected-change
 * @see docs/internals/outbox.md#rejections-of-allowed-changes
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
   * @remarks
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
   * @remarks
   * It is also absent for changes that did not wait in an outbox, which the server decides field by field. These are
   * unsent changes and exports from before an upgrade, and all but the last 10,000 changes of a store that never had
   * `peers`. Peers that know of no server give up their outboxes after 1,000 changes.
   */
  readonly change?: RejectedChange
  /**
   * The queued call, if this is about one. With the outcome `unknown`, it may have run.
   *
   * @remarks
   * It is reported in each open tab in which no promise waits for it. If neither a listener nor a promise receives a
   * failure, it stays in the storage until a store with `onRejected` opens. The last 1,000 are kept. After a crash, one
   * may be reported again.
   */
  readonly call?: PendingCall & { readonly outcome: 'failed' | 'unknown' }
}

/**
 * A rejected change, with enough of its content to offer it to the user again.
 *
 * @see docs/pending-changes.md#handle-a-rejected-change
 * @see docs/internals/outbox.md#data-that-remains-after-a-rejection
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
  rows: Pick<TimedChange, 'isPartial' | 'storedKeys' | 'checkRows'> & { readonly value: () => object },
): RuledChange<unknown, never> & TimedChange {
  return withValue(rows.value, {
    isPartial: rows.isPartial,
    storedKeys: rows.storedKeys,
    checkRows: rows.checkRows,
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
