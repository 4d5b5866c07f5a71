/**
 * Recognizes what another version of Meldkit has made, when a program has loaded two.
 *
 * Copies of one build share all top-level values (`scripts/build/single-values.mjs`), so they count as one. Other
 * builds have their own classes and empty states, and would silently misread each other's objects.
 */

import { explained, InvariantError } from './error'

/** Its description is the version in package.json. */
const thisBuild = /* @__PURE__ */ Symbol('0.3.0')

/** All versions read this property of each other's objects, so its key and its form must never change. */
const madeBy = /* @__PURE__ */ Symbol.for('meldkit.madeBy')

/** Marks an object or function as made by this build, and returns it. The mark survives spreading. */
export function markedAsOurs<Made extends object>(made: Made): Made {
  return Object.assign(made, { [madeBy]: thisBuild })
}

/** Throws if a value has the mark of another build. `label` names the value in the error. */
export function checkSameBuild(label: string, value: unknown): void {
  const build = (value as { readonly [madeBy]?: symbol } | null | undefined)?.[madeBy]
  if (typeof build !== 'symbol' || build === thisBuild) return
  throw twoCopies(label, `${build.description}${build.description === thisBuild.description ? ' (another build)' : ''}`)
}

/** Returns the error for a value that comes from Meldkit of another `version`. */
export function twoCopies(label: string, version: string): InvariantError {
  const message = explained(
    'two-copies',
    `${label} comes from Meldkit ${version}, and was passed to Meldkit ${thisBuild.description}. These two copies ` +
      'cannot work together. Install one version; `npm ls meldkit` or `pnpm why -r meldkit` lists them.',
  )
  return new InvariantError('argument', message)
}
