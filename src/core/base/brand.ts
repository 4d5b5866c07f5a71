/**
 * Nominal types, for strings or numbers that must not be mixed up.
 *
 * A brand exists only at compile time. Each brand has one constructor that checks its input, and no other file casts to
 * it.
 */

declare const brand: unique symbol

/** A `Base` value that the constructor for `Name` has checked. At run time it is a plain string or number. */
export type Brand<Base, Name extends string> = Base & { readonly [brand]: Name }
