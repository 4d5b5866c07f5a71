/** The dates of the lists and reviews of writers, which outlast a start. */

import type { StepContext } from '../kernel/part'

/** Returns the wall time in the form that records have. */
export const wallMsOf = ({ moment }: StepContext): number => Math.max(0, Math.floor(moment.wallMs))

/** Returns true if a record is `ms` old. A date that far in the future comes from a wrong clock, and counts too. */
export const isOlder = ({ moment }: StepContext, { wallMs }: { readonly wallMs: number }, ms: number): boolean =>
  Math.abs(moment.wallMs - wallMs) >= ms
