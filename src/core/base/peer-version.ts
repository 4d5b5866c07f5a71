/**
 * Optional peer dependencies accept every version, so that they never block an install. Their entry points check them
 * instead.
 */
import { invariant } from './error'

/**
 * @param isSupported true if the package has a feature that came with the `oldest` supported version.
 * @throws InvariantError `argument`
 */
export function checkPeer(name: string, oldest: string, isSupported: boolean): void {
  invariant(isSupported, 'argument', () => `This entry point needs ${name} ${oldest} or newer. Update that package.`)
}

/**
 * @param version the version that the package reports. A build that reports none counts as unsupported.
 * @throws InvariantError `argument`
 */
export const checkPeerVersion = (name: string, oldest: string, version = ''): void =>
  checkPeer(name, oldest, sortable(version) >= sortable(oldest))

/** Returns a string that sorts in the order of versions. */
export const sortable = (version: string): string => version.replace(/\d+/g, digits => digits.padStart(9, '0'))
