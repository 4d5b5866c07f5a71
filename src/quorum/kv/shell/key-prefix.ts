/**
 * Chooses whether a backend uses the `keyPrefix` of node-redis, which that driver does not add to raw commands.
 *
 * Earlier releases ignored it, so their data has none. A server on which the prefix is used gets a pin, so that data
 * without the prefix cannot change the choice later. A server without a pin follows the other servers. All clients must
 * choose the same for it, or it would vote twice. So a client that lacks the answers to be certain does not use it.
 */

import { show } from '../../../core/base/error'
import { majorityOf } from '../../systems/standard'
import { deferred, type KvBackend } from '../backend'
import { markerKey } from '../record'
import { warn } from './platform'
import { type AnyRedisClient, getText, send } from './redis-driver'

interface Evidence {
  readonly isPinned: boolean
  /** True if the server has data without the prefix. */
  readonly hasBare: boolean
}

export interface PrefixChoice {
  /** Resolves to the start of all keys. */
  readonly base: () => Promise<string>
  /** Chooses again, because the server may have been emptied. */
  readonly renew: () => Promise<string>
  readonly probe: () => Promise<Evidence>
  /** Receives the other servers that have a choice, and how many servers may be down. */
  readonly link: (peers: readonly PrefixChoice[], spare: number) => void
}

/** The property of a backend that holds its choice. */
export const choiceKey = 'meldkit.keyPrefix'

/** Lets the backends of one `quorumKv` choose together. */
export function linkPrefixChoices(backends: readonly KvBackend[]): void {
  const choices = backends.flatMap(backend => (backend as { [choiceKey]?: PrefixChoice })[choiceKey] ?? [])
  for (const choice of choices) {
    const peers = choices.filter(other => other !== choice)
    choice.link(peers, backends.length - majorityOf(backends.length))
  }
}

/** Pools and clusters have no public property for the option. */
function keyPrefixOf(client: AnyRedisClient): string {
  const { _keyPrefix, options } = client as { _keyPrefix?: unknown; options?: { keyPrefix?: unknown } }
  return 'call' in client ? '' : String(_keyPrefix ?? options?.keyPrefix ?? '')
}

/**
 * Returns true if a server without a pin uses the prefix, given the evidence of all its peers.
 *
 * An empty server uses the prefix, and one with data without the prefix keeps that data. Only more than `spare` peers
 * can overrule that, so a majority that does not object can choose without the rest. Acting on the result never changes
 * it, for this server or another.
 */
function usesPrefix(own: Evidence, peers: readonly Evidence[], spare: number): boolean {
  const bare = [own, ...peers].filter(each => each.hasBare && !each.isPinned).length
  if (!own.hasBare) return bare <= spare
  // A pin shows that the data without the prefix belongs to another store only if its server has such data too.
  const pinned = peers.filter(each => each.hasBare && each.isPinned).length
  return pinned > spare && pinned > bare
}

/** The answers that count most for the prefix, and most against it. */
const mostFor: Evidence = { isPinned: true, hasBare: true }
const mostAgainst: Evidence = { isPinned: false, hasBare: true }

/**
 * Resolves to the result of `usesPrefix` as soon as the missing answers cannot change it, so their order does not
 * matter. Resolves to `undefined` if it depends on a peer that has failed.
 */
function vote(own: Evidence, peers: readonly PrefixChoice[], spare: number): Promise<boolean | undefined> {
  const [decided, decide] = deferred<boolean | undefined>()
  const answers = new Map<PrefixChoice, Evidence>()
  function resultIfMissingAre(assumed: Evidence): boolean {
    const all = peers.map(peer => answers.get(peer) ?? assumed)
    return usesPrefix(own, all, spare)
  }
  function decideIfCertain(): void {
    const result = resultIfMissingAre(mostFor)
    if (result === resultIfMissingAre(mostAgainst)) decide(result)
  }
  const probes = peers.map(async peer => {
    answers.set(peer, await peer.probe())
    decideIfCertain()
  })
  decideIfCertain()
  void Promise.allSettled(probes).then(() => decide(undefined))
  return decided
}

/** Returns nothing if the client has no `keyPrefix`, or adds it by itself. */
export function prefixChoice(client: AnyRedisClient, prefix: string): PrefixChoice | undefined {
  const keyPrefix = keyPrefixOf(client)
  if (keyPrefix === '') return undefined
  const pinKey = `${keyPrefix}${prefix}~prefix`
  let group: Parameters<PrefixChoice['link']> = [[], 0]
  let chosen: string | undefined
  let choosing: Promise<string> | undefined
  let hasWarned = false

  async function probe(): Promise<Evidence> {
    const [pin, marker] = await Promise.all([getText(client, pinKey), getText(client, prefix + markerKey)])
    return { isPinned: pin !== undefined, hasBare: marker !== undefined }
  }

  function warnOnce(): void {
    if (hasWarned) return
    hasWarned = true
    warn(
      `redisBackend: ignoring the keyPrefix ${show(keyPrefix)}, because unprefixed data is under ${show(prefix)}. ` +
        'Clients with another keyPrefix share that data. To separate them, see docs/quorums.md#key-prefixes.',
    )
  }

  async function choose(): Promise<string> {
    const own = await probe()
    const isUsed = own.isPinned || (await vote(own, ...group))
    if (isUsed === undefined)
      throw new Error(
        'Too few other backends answered to show if the data has the keyPrefix. Retry when the other servers are up.',
      )
    if (!isUsed) warnOnce()
    else if (keyPrefix.includes('\ufffd')) throw new Error('The keyPrefix is not valid UTF-8. Use a string.')
    else if (!own.isPinned) await send(client, pinKey, 'set', pinKey, 'meldkit-prefix-1', 'NX')
    chosen = isUsed ? keyPrefix + prefix : prefix
    return chosen
  }

  function renew(): Promise<string> {
    choosing ??= choose().finally(() => (choosing = undefined))
    return choosing
  }

  return {
    probe,
    renew,
    base: async () => chosen ?? renew(),
    link(...given) {
      group = given
    },
  }
}
