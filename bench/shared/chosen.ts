/** Which jobs and products a run takes: all, or those that were named. */
export interface Choice<P> {
  readonly isWanted: (job: string) => boolean
  readonly peers: readonly P[]
}

interface All<P> {
  /** The benchmark's name, as in “No job of growth is called …”. */
  readonly of: string
  readonly jobs: readonly string[]
  readonly peers: readonly P[]
  /** The noun for its products, in error messages. */
  readonly kind: string
}

/**
 * Returns the jobs named in `wanted`, also by a prefix before a hyphen, and the products of `--peer`.
 *
 * @throws Error for a name that no job has, and where `--write` would leave something out.
 */
export function chosen<P extends { readonly name: string }>(
  { of, jobs, peers: all, kind }: All<P>,
  wanted: readonly string[],
  options: { readonly peer?: readonly string[] | undefined; readonly write: boolean },
): Choice<P> {
  const isCalled = (name: string, by: string): boolean => name === by || name.startsWith(`${by}-`)
  const unknown = wanted.find(by => !jobs.some(name => isCalled(name, by)))
  if (unknown !== undefined) throw new Error(`No job ${of} is called ${unknown}. There are: ${jobs.join(', ')}.`)
  const peers = all.filter(({ name }) => options.peer === undefined || options.peer.includes(name))
  if (options.write && (wanted.length > 0 || peers.length < all.length))
    throw new Error(`--write takes all jobs and ${kind}: leave out names and --peer.`)
  return { peers, isWanted: job => wanted.length === 0 || wanted.some(by => isCalled(job, by)) }
}
