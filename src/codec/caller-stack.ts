/**
 * Puts the caller's line into the stack of an error about bad input.
 *
 * V8 keeps ten frames, which a nested value or type uses up. And an asynchronous call may fail in another task. So the
 * functions that take such input repair the stack. Errors that the application throws stay as they are.
 */

import { InvariantError } from '../core/base/error'
import { DecodeError } from './format'

type AnyFunction = (...args: never[]) => unknown

interface Site {
  stack?: string
}

/** The frames of the throw that stay. They may have the line of a recipe, and leave room for a wrapper of the call. */
const framesKept = 7
const frameStart = '\n    at '

const isAboutInput = (error: unknown): error is Error => error instanceof InvariantError || error instanceof DecodeError

/** Records the stack of the code that called `entry`, if the engine can. */
export function callSite(entry: AnyFunction, site: Site = {}): Site {
  const engine = Error as { captureStackTrace?(site: Site, entry: AnyFunction): void }
  engine.captureStackTrace?.(site, entry)
  return site
}

/** Restarts the stack of an error at the caller of `entry`. It formats nothing, so it is cheap enough for decoders. */
export function fromCaller(error: unknown, entry: AnyFunction): unknown {
  return isAboutInput(error) && !Object.isFrozen(error) ? callSite(entry, error) : error
}

/** Continues the stack of an error at `site`, unless it gets there already. Use it for functions that run a recipe. */
export function withCaller(error: unknown, site: Site): unknown {
  if (!isAboutInput(error)) return error
  const [heading, ...frames] = String(error.stack).split(frameStart)
  const callers = String(site.stack).split(frameStart).slice(1)
  if (!callers.slice(0, 2).every(frame => frames.includes(frame)))
    Reflect.set(error, 'stack', [heading, ...frames.slice(0, framesKept), ...callers].join(frameStart))
  return error
}

/** Wraps a synchronous method in `withCaller`. */
export function traced<Args extends unknown[], Result>(run: (...args: Args) => Result): (...args: Args) => Result {
  return function method(...args) {
    try {
      return run(...args)
    } catch (error) {
      throw withCaller(error, callSite(method))
    }
  }
}

/** Wraps an asynchronous method in `withCaller`. Each call records its site, because the caller may not await it. */
export function tracedAsync<Args extends unknown[], Result>(
  run: (...args: Args) => Promise<Result>,
): (...args: Args) => Promise<Result> {
  return function method(...args) {
    const site = callSite(method)
    return run(...args).catch(error => {
      throw withCaller(error, site)
    })
  }
}
