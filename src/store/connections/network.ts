/**
 * The transports of a store: begun together, ended together.
 */
import type { TransportHost } from '../adapter'
import type { StoreOptions } from '../options'
import { noPage, type PageEvents } from '../page-events'
import type { Links } from './links'

/** The connections of a store. */
export interface Network {
  /** Resolves when all transports have begun; when one cannot, ends the others and rejects with its error, and may be called again. */
  readonly start: () => Promise<void>
  /** Closes all connections until the next start. What was sent before still leaves. */
  readonly pause: () => Promise<void>
  /** Closes all connections for good. Resolves when all transports have ended. */
  readonly stop: (reason: string) => Promise<void>
}

/** What transports need of a store. */
export interface NetworkParts {
  readonly options: Pick<StoreOptions, 'peers' | 'authorize'>
  readonly page: PageEvents
  readonly random: () => number
  readonly onError: (error: unknown) => void
}

/** The transports over the links of a node. */
export function network(links: Links, parts: NetworkParts): Network {
  return new StoreNetwork(links, parts)
}

class StoreNetwork implements Network {
  private stops: readonly (() => Promise<void>)[] = none

  constructor(
    private readonly links: Links,
    private readonly parts: NetworkParts,
  ) {}

  async start(): Promise<void> {
    const { options, random, onError, page } = this.parts
    const { peers = [], authorize } = options
    const { frameBytesMax } = this.links
    const connected: TransportHost['connected'] = connection => this.links.connected(connection)
    const isGuarded = authorize !== undefined
    const host = { isGuarded, onError, frameBytesMax, connected, random, subscribeNetwork: networkEventsOf(page) }
    const begun = await Promise.allSettled(peers.map(async transport => transport.start(host)))
    this.stops = begun.filter(each => each.status === 'fulfilled').map(each => each.value)
    const broken = begun.find(each => each.status === 'rejected')
    if (broken === undefined) return
    await this.pause()
    throw broken.reason
  }

  async pause(): Promise<void> {
    const all = this.stops
    this.stops = none
    await Promise.allSettled(all.map(stop => stop()))
  }

  async stop(reason: string): Promise<void> {
    this.links.close(reason)
    await this.pause()
  }
}

const none: readonly never[] = []

function networkEventsOf(page: PageEvents): NonNullable<TransportHost['subscribeNetwork']> {
  if (page === noPage) return noEvents
  return listener =>
    page.subscribe(event => {
      if (event === 'online' || event === 'offline' || event === 'visible') listener(event)
    })
}

const noEvents = () => () => {}
