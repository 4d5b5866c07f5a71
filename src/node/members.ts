/** The members of an epoch. A larger epoch replaces a smaller one. */
export interface Members {
  /** 0 until the node knows any members. */
  readonly epoch: number
  readonly members: readonly string[]
  /** The future members during a joint epoch, when both lists vote (as in Raft). Otherwise undefined. */
  readonly next: readonly string[] | undefined
  /** Former members, oldest first. Their names cannot be reused. */
  readonly removed: readonly string[]
}

/** The key of the consensus register that holds the members. No strong field may have this name. */
export const membersKey = '/members'
/** The storage key of the members that this node knows. */
export const membersRecord = 'members'

/** Returns true for the records that other members rely on. */
export const isReliedOn = (key: string): boolean => /^(strong\/|quorum\/|members$|recovery\/report)/.test(key)

/** The only constructor of `Members`, so that all share a hidden class. */
export function membersOf(
  epoch: number,
  members: readonly string[],
  next: readonly string[] | undefined = undefined,
  removed: readonly string[] = [],
): Members {
  return { epoch, members, next, removed }
}

/** The value before any members are known. */
export const noMembers: Members = /* @__PURE__ */ membersOf(0, [])

/** Returns the members that vote. In a joint epoch, these are both the current and the next members. */
export function votersOf({ members, next }: Members): readonly string[] {
  return next === undefined ? members : [...members, ...next.filter(name => !members.includes(name))]
}

export function isAlone({ self, members }: { readonly self: string; readonly members: Members }): boolean {
  const voters = votersOf(members)
  return voters.length === 1 && voters[0] === self
}
