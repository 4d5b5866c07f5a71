/**
 * The ways to the peers that a change goes to: mostly the same ones as for the change before, in the same order. So they are looked
 * up once, which for a thousand peers takes longer than all else that is done for each of them.
 */

/** What was found last, by position. */
export interface LinkCache<W> {
  /** The way to the peer that is the `at`-th one to get this. */
  readonly to: (name: string, at: number) => W | undefined
  /** Some peer has come or gone. */
  readonly forget: () => void
}

/** What finds a way. */
export interface LinkCacheHost<W> {
  readonly linkTo: (name: string) => W | undefined
}

export function linkCache<W>(host: LinkCacheHost<W>): LinkCache<W> {
  return new CachedLinks(host)
}

class CachedLinks<W> implements LinkCache<W> {
  private names: string[] = none
  private links: (W | undefined)[] = none

  constructor(private readonly host: LinkCacheHost<W>) {}

  to(name: string, at: number): W | undefined {
    if (this.names[at] === name) return this.links[at]
    const link = this.host.linkTo(name)
    if (this.names.length === 0 && at === 0) {
      // Mostly it is alone: an array that grows has room for many.
      this.names = [name]
      this.links = [link]
    } else {
      this.names[at] = name
      this.links[at] = link
    }
    return link
  }

  forget(): void {
    this.names = none
    this.links = none
  }
}

/** Nothing is written into it. */
const none: never[] = []
