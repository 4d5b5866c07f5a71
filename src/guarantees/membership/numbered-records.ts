/**
 * The names of the numbered records that follow a snapshot. Strong registers, live values and quorum fields share them.
 * Their content differs (docs/internals/strong-maps.md#what-stays-separate).
 */

/** Marks a numbered record. No key of a field or group starts with this character. */
export const numberMark = '\u0001'

export const numberedRecord = (prefix: string, key: string, number: number): string =>
  `${prefix}${numberMark}${number} ${key}`
