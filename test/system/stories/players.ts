// The entry of the bundle in which `faults.test.ts` turns the faults on.

export { followSchedule } from '../specification/traces'
export { play } from './script'
