/**
 * Recognizes what another version of Meldkit has made, when a program has loaded two.
 *
 * Copies of one build share all top-level values (`scripts/build/single-values.mjs`), so they count as one. Other
 * builds have their own classes and empty states, and would silently misread each other's objects.
 */

import { explained, InvariantError } from './error'

/** Its description is the version in package.json. */
const thisBuild = /* @__PURE__ */ Symbol('0.4.0')

/** All versions read this property of each other's objects, so its key and its form must never change. */
const madeBy = /* @__PURE__ */ Symbol.for('meldkit.madeBy')

/** Marks an object or function as made by this build, and returns it. The mark survives spreading. */
export function markedAsOurs<Made extends object>(made: Made): Made {
  return Object.assign(made, { [madeBy]: thisBuild })
}

/** The versions without marks. */
const unmarked = '0.2 or older'

/**
 * Throws if a value has the mark of another build.
 *
 * @param label names the value in the error.
 * @param needsMark true if only Meldkit makes such values, so that one without a mark is from an old version.
 */
export function checkSameBuild(label: string, value: unknown, needsMark = false): void {
  const build = (value as { readonly [madeBy]?: symbol } | null | undefined)?.[madeBy]
  if (build === thisBuild) return
  if (typeof build === 'symbol') throw twoCopies(label, build.description, thisBuild.description)
  if (needsMark) throw twoCopies(label, unmarked, thisBuild.description)
}

/** Throws the same error for a store that does not read marks. */
export function refuseOldStore(): never {
  throw twoCopies('The schema', thisBuild.description, unmarked)
}

function twoCopies(label: string, from: string | undefined, to: string | undefined): InvariantError {
  const maker = from === to ? `${from} (another build)` : from
  const message = explained(
    'two-copies',
    `${label} comes from Meldkit ${maker}, and was passed to Meldkit ${to}. These two copies cannot work together. ` +
      'Install one version; `npm ls meldkit` or `pnpm why -r meldkit` lists them.',
  )
  return new InvariantError('argument', message)
}
