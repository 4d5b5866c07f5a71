// Runs a command in a new Linux network namespace. It has only a loopback interface, and a packet filter of its own.

import { execFileSync, spawnSync } from 'node:child_process'
import { readlinkSync } from 'node:fs'

const outerVariable = 'MELDKIT_OUTER_NETWORK'
const namespace = () => readlinkSync('/proc/self/ns/net')

/** Returns the program and the arguments that run a command in a network of its own. */
export function inOwnNetwork(command) {
  const script = `export PATH="$PATH:/usr/sbin" ${outerVariable}="$0" && ip link set lo up && exec "$@"`
  const asRoot = process.getuid() === 0 ? [] : ['--map-root-user']
  return ['unshare', [...asRoot, '--net', 'sh', '-c', script, namespace(), ...command]]
}

/** Returns the reason why this machine cannot do that, or undefined. */
export function whyNoOwnNetwork() {
  const works = process.platform === 'linux' && spawnSync(...inOwnNetwork(['nft', 'list', 'ruleset'])).status === 0
  return works ? undefined : 'This needs Linux with network namespaces, and the packages iproute2 and nftables.'
}

/** Runs `nft` and returns its output. Throws outside such a namespace, where it would change the machine's firewall. */
export function nft(...args) {
  if ((process.env[outerVariable] ?? namespace()) === namespace())
    throw new Error('This must run in a network of its own. Start it with `npm test -- --webrtc` or `npm run bench`.')
  return execFileSync('nft', args, { encoding: 'utf8' })
}
