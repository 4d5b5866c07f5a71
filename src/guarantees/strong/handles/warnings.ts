/**
 * Warns during development when the function of a strong change reads a field with a weaker guarantee. That value may
 * be stale, and may differ when the function runs again.
 *
 * There is one warning per call site, identified by the stack from the function to the read.
 */
import { show } from '../../../core/base/error'
import { type ReadReport, reporting } from '../../../development/weaker-reads'
import { logWarning } from '../../../runtime/platform'

/** The limit of remembered call sites. Further ones are not logged. */
const sitesMax = 1000
const warned = new Set<string>()

/** Wraps `f` with warnings that name `caller`, such as `stock.update`. */
export function watched<Args extends readonly unknown[], R>(caller: string, f: (...args: Args) => R): typeof f {
  return (...args) => {
    if (isProduction()) return f(...args)
    const report: ReadReport = (field, guarantee) => warnOnce(caller, field, guarantee)
    return reporting(() => marked.meldkitStrongFunction(f, args), report)
  }
}

/** Bundlers replace the whole expression. Without a bundler or `process`, production is assumed. */
function isProduction(): boolean {
  try {
    return process.env.NODE_ENV === 'production'
  } catch {
    return true
  }
}
declare const process: { readonly env: { readonly NODE_ENV?: string } }

/** A property, since minifiers rename functions: the stack is searched for its name. */
const marked = {
  meldkitStrongFunction<Args extends readonly unknown[], R>(f: (...args: Args) => R, args: Args): R {
    const result = f(...args)
    // Not returned at once: a tail call would leave no trace in the stack.
    return result
  },
}

function warnOnce(caller: string, field: string, guarantee: string): void {
  const lines = callSite()
  // Repeated frames are ignored, so recursion is one call site. So are built-in frames, which optimized code omits.
  const places = lines.filter(line => /:\d+\)?$/.test(line))
  const site = places.length > 0 ? [...new Set(places)].join() : `${caller} ${field}`
  if (warned.has(site) || warned.size >= sitesMax) return
  warned.add(site)
  const read = /^[\p{L}_$][\p{L}\p{N}_$]*$/u.test(field) ? `store.${field}.value` : `store[${show(field)}].value`
  logWarning(
    [
      `Meldkit: ${caller} reads "${field}" (${guarantee}), ` +
        'which may be out of date, and may differ when the function runs again. ' +
        `Read it before the change, or wrap it: assume(() => ${read}). ` +
        `If it must be up to date, make "${field}" strong, too.`,
      ...lines.slice(-1),
    ].join('\n'),
  )
}

/**
 * The lines of the stack from a read to the function of the strong change, which is the last; none if it cannot be
 * found.
 */
function callSite(): readonly string[] {
  const limit = Error as { stackTraceLimit?: number | undefined }
  const before = limit.stackTraceLimit
  // V8 keeps ten frames by default, too few for a read inside nested helpers.
  limit.stackTraceLimit = 100
  const lines = new Error().stack?.split('\n') ?? []
  limit.stackTraceLimit = before
  return lines.slice(
    0,
    Math.max(
      0,
      lines.findIndex(line => line.includes('meldkitStrongFunction')),
    ),
  )
}
