/** The members of an epoch. A larger epoch replaces a smaller one. */
export interface Members {
  /** 0 for a node that knows nobody yet. */
  readonly epoch: number
  readonly members: readonly string[]
  /** The members to be, while the epoch is joint; undefined in a settled one. */
  readonly next: readonly string[] | undefined
  /** Those that were members and are not any more, oldest first: their names are not given again. */
  readonly removed: readonly string[]
}

/** The register that decides on the members; no strong datum may have its name. */
export const membersKey = '/members'
/** The record of the members as they are known here. */
export const membersRecord = 'members'

/** Returns true for the records that other members rely on. */
export const isReliedOn = (key: string): boolean => /^(strong\/|quorum\/|members$|recovery\/report)/.test(key)

/** Makes all of them, so that they share a hidden class. */
export function membersOf(
  epoch: number,
  members: readonly string[],
  next: readonly string[] | undefined = undefined,
  removed: readonly string[] = [],
): Members {
  return { epoch, members, next, removed }
}

/** The members as long as none are known. */
export const nobody: Members = /* @__PURE__ */ membersOf(0, [])

/** All who have a vote now: of a joint epoch, the members of both sides. */
export function votersOf({ members, next }: Members): readonly string[] {
  return next === undefined ? members : [...members, ...next.filter(name => !members.includes(name))]
}

export function isAlone({ self, members }: { readonly self: string; readonly members: Members }): boolean {
  const voters = votersOf(members)
  return voters.length === 1 && voters[0] === self
}
