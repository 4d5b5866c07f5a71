import * as fc from 'fast-check'
import { checkPeerVersion } from '../../core/base/peer-version'

/** @throws InvariantError `argument` if fast-check is too old for the arbitraries of histories and commands. */
export const checkFastCheck = (): void => checkPeerVersion('fast-check', '3', fc.__version)
