/**
 * What a node is asked for, and what it answers.
 */
import type { OperationId } from '../base/operation-id'
import type { Json } from '../codec/value'
import type { AnyCrdt, Edit } from '../crdt/contract'
import type { Unreachable } from '../policy/guarantee'
import type { Delta } from '../replica/replica'
import type { DataClass } from './node-message'
import type { StrongDatum } from './register-value'
import type { WeakNews } from './weak-message'

/** What the application asks its node for. `E` and `C` are the types of the eventual and the causal data, as structs. */
export type NodeRequest<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> =
  /** Changes data of one class, all of it or nothing. Answered in the same step. A recipe that throws has changed nothing. */
  | { readonly kind: 'change'; readonly of: 'eventual'; readonly recipe: (edit: Edit<E>) => unknown; readonly now?: number } // biome-ignore format: one line
  | { readonly kind: 'change'; readonly of: 'causal'; readonly recipe: (edit: Edit<C>) => unknown; readonly now?: number } // biome-ignore format: one line
  /** Joins what was exported elsewhere, perhaps `without` some fields; `isOwn`: what the last life had, of which no peer has anything if `isUnsent`. Answered in the same step. */
  | { readonly kind: 'join'; readonly of: 'eventual'; readonly delta: Delta<E>; readonly isOwn?: true; readonly isUnsent?: boolean; readonly without?: readonly string[] } // biome-ignore format: one line
  | { readonly kind: 'join'; readonly of: 'causal'; readonly delta: Delta<C>; readonly isOwn?: true; readonly isUnsent?: boolean; readonly without?: readonly string[] } // biome-ignore format: one line
  /** Makes anew what only a node had that was removed; this one has taken in what the others have. Answered like a change. */
  | { readonly kind: 'offer'; readonly of: DataClass; readonly ghost: Delta<AnyCrdt> }
  /** Makes a causal change that edits nothing: it stands for all that is here. Answered like a change. */
  | { readonly kind: 'attest'; readonly of: 'causal' }
  /** Reads all data of a register of strong data. */
  | { readonly kind: 'read'; readonly key: string; readonly otherwise?: Unreachable }
  /**
   * Changes strong data of one register by a pure function, which may be called several times; one call counts. The result must be
   * plain data: it is kept with the register, so that a retry is answered as the first attempt was.
   */
  | { readonly kind: 'update'; readonly key: string; readonly change: RegisterChange; readonly otherwise?: Unreachable }
  /** Reads a quorum datum, or changes it by a recipe, which is called with its mutators and what it shows. */
  | { readonly kind: 'quorum'; readonly key: string; readonly recipe?: QuorumRecipe }
  /** Ends an operation that is asked again until then. Answered in the same step as that operation is. */
  | { readonly kind: 'end'; readonly of: OperationId }
  /** Adds and removes members, through a joint epoch. */
  | { readonly kind: 'members'; readonly add: readonly string[]; readonly remove: readonly string[] }
  /** Leaves the writers of this node to its next start, where the storage allows that. Not answered. */
  | { readonly kind: 'leave' }
  | WeakRequest

/** What is asked for of weak data. Answered in the same step. */
export type WeakRequest =
  /** Says something in the node's name; undefined takes it back. */
  | { readonly kind: 'say'; readonly datum: string; readonly content: Json | undefined }
  /** Takes in what was kept elsewhere, as if a peer had told it. */
  | { readonly kind: 'hear'; readonly news: readonly WeakNews[] }
  /** Takes back all that lasts as long as the node, and says so at once. */
  | { readonly kind: 'quit' }

/** Changes a quorum datum by its mutators; it also gets what the datum shows before. */
export type QuorumRecipe = (edit: never, value: never) => unknown

/** The data of a register by name, as a function may change them; the same reference when nothing changes. */
export type RegisterChange = (
  data: { readonly [name: string]: StrongDatum },
  version: number,
) => { readonly data: { readonly [name: string]: StrongDatum }; readonly result: unknown }

/** What a node answers when it went well. */
export type NodeReply =
  /** A change: by its operation the receipt is found, also after a restart. Nothing was done if there is none. */
  | { readonly kind: 'changed'; readonly operation: OperationId | undefined }
  /** A read of strong data. */
  | { readonly kind: 'data'; readonly data: { readonly [name: string]: StrongDatum }; readonly version: number }
  /** A change of strong data: what its function gave as result, and the register's version after it. */
  | { readonly kind: 'updated'; readonly result: unknown; readonly version: number }
  /** What a quorum datum shows, after the change if there was one. */
  | { readonly kind: 'shown'; readonly value: unknown }
  | { readonly kind: 'members'; readonly epoch: number; readonly members: readonly string[] }
  /** A request of weak data. */
  | { readonly kind: 'said' }
