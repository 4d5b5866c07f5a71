// Makes built-in methods throw where the library calls them, as a bug or a host without that method would.

const methods: readonly (readonly [object, string])[] = [
  [Array.prototype, 'map filter flatMap some every find findIndex includes slice sort concat reduce at join'],
  [Object, 'entries fromEntries keys values assign'],
  [Array, 'from'],
]

/** Selects the calls that throw. */
export interface Fault {
  /** A call in src/, from `Injector.sites`. */
  readonly site: string
  /** The first call there that throws, from 1. */
  readonly nth: number
  readonly isLasting: boolean
}

export interface Injector {
  /** Counts the calls of each site. */
  readonly sites: ReadonlyMap<string, number>
  readonly thrown: () => number
  readonly stop: () => void
}

export const injected = 'an injected exception'

/** More exceptions than this are a busy loop. The fault then ends, so that the test can fail. */
export const thrownMax = 3000

/** Without a fault, it only records the sites. Adapters are left out, since they play the network and the disk. */
export function inject(fault?: Fault): Injector {
  const sites = new Map<string, number>()
  const restores: (() => void)[] = []
  let thrown = 0
  for (const [owner, names] of methods)
    for (const name of names.split(' ')) {
      if (fault !== undefined && !fault.site.startsWith(`${name} `)) continue
      const real = Reflect.get(owner, name)
      function replaced(this: unknown, ...args: unknown[]): unknown {
        const caller = callerOf(replaced)
        if (caller !== undefined) {
          const site = `${name} ${caller}`
          const count = (sites.get(site) ?? 0) + 1
          sites.set(site, count)
          const isDue = site === fault?.site && (fault.isLasting ? count >= fault.nth : count === fault.nth)
          if (isDue && ++thrown <= thrownMax) throw new TypeError(injected)
        }
        return Reflect.apply(real, this, args)
      }
      Reflect.set(owner, name, replaced)
      restores.push(() => Reflect.set(owner, name, real))
    }
  return {
    sites,
    thrown: () => thrown,
    stop() {
      for (const restore of restores) restore()
    },
  }
}

function callerOf(callee: () => unknown): string | undefined {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder: { stack?: NodeJS.CallSite | string } = {}
  Error.stackTraceLimit = 1
  Error.prepareStackTrace = (_, frames) => frames[0]
  Error.captureStackTrace(holder, callee)
  const frame = holder.stack
  Error.stackTraceLimit = stackTraceLimit
  Error.prepareStackTrace = prepareStackTrace
  // V8 returns text while Vitest formats another stack. Such a call is not from src/.
  if (typeof frame === 'string') return undefined
  const file = frame?.getFileName()?.split(`${process.cwd()}/src/`)[1]
  if (frame === undefined || file === undefined || file.startsWith('adapters/')) return undefined
  return `${file} ${frame.getFunctionName()} ${frame.getPosition()}`
}
