/** Refuses an unsupported fast-check, and explains the failures of one that is newer than the tested ones. */

import * as fc from 'fast-check'
import { InvariantError, messageOf } from '../../core/base/error'
import { checkPeerVersion } from '../../core/base/peer-version'
import { findFailure } from './find-failure'

const newestTested = 5

/**
 * Runs code that uses fast-check. A later major version is allowed for as long as it works.
 *
 * @throws InvariantError `argument` if fast-check is older than 3, or if it is untested and `use` throws.
 */
export function withFastCheck<Result>(use: () => Result): Result {
  checkPeerVersion('fast-check', '3', fc.__version)
  if (Number.parseInt(fc.__version, 10) <= newestTested) return use()
  try {
    checkShrinking()
    return use()
  } catch (cause) {
    if (cause instanceof InvariantError && cause.code === 'law') throw cause
    const message =
      `meldkit/laws failed with fast-check ${fc.__version}, and is tested with fast-check 3, 4 and 5. ` +
      `Run \`npm install --save-dev fast-check@${newestTested}\`. The error was: ${messageOf(cause)}`
    throw Object.assign(new InvariantError('argument', message), { cause })
  }
}

/** A version that generates differently might not throw, and the checks would then report on the wrong values. */
function checkShrinking(): void {
  const failure = findFailure(fc.nat(99), { seed: 1, runs: 100, shrink: true }, value => value >= 10)
  if (failure?.value !== 10) throw new Error('Its arbitraries do not generate and shrink values synchronously.')
}
