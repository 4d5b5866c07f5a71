/**
 * The messages of the sync protocol.
 *
 * States and deltas travel as the canonical bytes of `encode`; the rest is plain data, which the node serializes.
 *
 * Every message states a fact about one session of the sender and one of the receiver, and stays true while both last. So messages may be
 * lost, duplicated, delayed or reordered. Messages of other sessions are dropped.
 */
import type { CausalContext } from '../../core/clock/causal-context'
import type { VersionVector } from '../../core/clock/version-vector'
import type { Brief } from './brief'

/** Identifies one run of a node. It is drawn at the start. */
export type SyncSession = number

/** What a replica of one class of data sends to another. */
export type SyncMessage =
  /** Who I am in this session, whom I heard, and what I have. Repeated until answered, then as heartbeat. */
  | {
      readonly kind: 'hello'
      readonly session: SyncSession
      /** The other's session as far as it was heard; undefined before. */
      readonly heard: SyncSession | undefined
      readonly seen: CausalContext
      /** The part of it that would survive a crash, and the epoch in which that is said. */
      readonly saved: VersionVector
      readonly epoch: number
    }
  /**
   * The deltas of my outbox from number `from` to before `upTo`, joined into one, less what you are known to have. From 0: all
   * that you lack of mine before `upTo`, after what you have told me.
   */
  | {
      readonly kind: 'changes'
      readonly session: SyncSession
      /** The session of the receiver for which it was made; any other does not take it. */
      readonly to: SyncSession
      readonly from: number
      readonly upTo: number
      readonly bytes: Uint8Array
      /** The same in fewer bytes, where it is a single change. What comes may have just this, and no `bytes`. */
      readonly brief?: Brief | undefined
      /** Whether the acknowledgement may come late. Earlier releases do not say it, and do not wait. */
      readonly isPatient?: boolean | undefined
    }
  /** I have joined all of your outbox to before `upTo`; this much of everything would survive a crash here. */
  | {
      readonly kind: 'ack'
      /** Of whom is acknowledged. */
      readonly session: SyncSession
      /** Of whom acknowledges. */
      readonly by: SyncSession
      readonly upTo: number
      readonly saved: VersionVector
      readonly epoch: number
    }
  /**
   * A part of all that I have, for who has nothing of it; it stands for my outbox to before `upTo`. The first has the head.
   */
  | {
      readonly kind: 'fragment'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly upTo: number
      readonly number: number
      readonly isLast: boolean
      readonly head: Uint8Array | undefined
      readonly bytes: Uint8Array
    }
  /** A part of a long fragment, which has `size` bytes: those from `from` on. */
  | {
      readonly kind: 'part'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly upTo: number
      readonly number: number
      readonly isLast: boolean
      readonly head: Uint8Array | undefined
      readonly from: number
      readonly size: number
      readonly bytes: Uint8Array
      /** The whole fragment, for peers that know no parts; undefined where the message has come. */
      readonly whole: Uint8Array | undefined
    }
  /** I have so many bytes of a fragment. */
  | {
      readonly kind: 'had part'
      readonly session: SyncSession
      readonly by: SyncSession
      readonly upTo: number
      readonly number: number
      readonly had: number
    }
  /** I have the first `count` fragments of what stands for your outbox to before `upTo`. */
  | {
      readonly kind: 'had'
      readonly session: SyncSession
      readonly by: SyncSession
      readonly upTo: number
      readonly count: number
    }
  /** I do not take these changes of yours, and nothing that you have joined after them. */
  | {
      readonly kind: 'rejected'
      /** Whose changes they are, and who rejects them. */
      readonly session: SyncSession
      readonly by: SyncSession
      readonly seen: CausalContext
      /** Changes of others that I had given up and have made again myself. */
      readonly again: CausalContext
      /** The fields that they would change. */
      readonly data: readonly string[]
      readonly reason: string
      /** The peer at whose word I gave them up; undefined if I reject them myself. */
      readonly word: string | undefined
      /** My time, if your clock is the reason. */
      readonly wallMs: number | undefined
    }
  /** What do you have in these ranges, where I have this? The version that I compare was begun with at `begun`, by my clock. */
  | {
      readonly kind: 'ask'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly begun: number
      readonly round: number
      readonly bytes: Uint8Array
    }
  /** What I have there, all of one version of mine; the first answer has its head. */
  | {
      readonly kind: 'answer'
      readonly session: SyncSession
      readonly to: SyncSession
      readonly begun: number
      readonly round: number
      readonly head: Uint8Array | undefined
      readonly bytes: Uint8Array
    }

/** The message of one kind. */
export type MessageOf<Kind extends SyncMessage['kind']> = Extract<SyncMessage, { kind: Kind }>
