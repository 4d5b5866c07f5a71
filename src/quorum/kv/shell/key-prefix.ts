/**
 * Chooses whether a backend uses the `keyPrefix` of node-redis, which that driver does not add to raw commands.
 *
 * Earlier releases ignored it, so their data has none. A server on which the prefix is used gets a pin, so that data
 * without the prefix cannot change the choice later. An emptied server follows the other servers: if two clients chose
 * differently, it would vote twice.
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

/** Resolves to true if a server without a pin should use the prefix, or to `undefined` if too few peers answer. */
function vote(own: Evidence, peers: readonly PrefixChoice[], spare: number): Promise<boolean | undefined> {
  const [decided, decide] = deferred<boolean | undefined>()
  const found = [own]
  function count(): void {
    // A pin is evidence against data without the prefix only if its server has such data too.
    const pinned = found.filter(each => each.isPinned && (each.hasBare || !own.hasBare)).length
    const bare = found.filter(each => each.hasBare && !each.isPinned).length
    const missing = peers.length + 1 - found.length
    const isClear = pinned === 0 || bare === 0 || missing === 0 || Math.abs(pinned - bare) > missing
    if (missing <= spare && isClear) decide(bare === 0 || pinned > bare)
  }
  const probes = peers.map(async peer => {
    found.push(await peer.probe())
    count()
  })
  count()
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
    if (isUsed === undefined) throw new Error('Too few other backends answered to show if the data has the keyPrefix.')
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
