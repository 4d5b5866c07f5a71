/**
 * Tracks the calls of an application's asynchronous functions, such as `authorize`, so that a test can wait for them.
 */

import { isPlainObject } from '../../codec/value'
import type { Storage } from '../../runtime/adapter'
import { realMs, realTurn } from './time'

/** The calls that are running. */
export interface HookCalls {
  /** Returns a copy of the options whose functions, feeds and storages are tracked. */
  readonly follow: <Options extends object>(options: Options) => Options
  /** Resolves when no call is running and the stores have nothing to do. Rejects if a call does not end. */
  readonly idle: () => Promise<void>
}

/** Test runners give up after five seconds, without naming a cause. */
const timeoutMs = 4000

const hooks = ['exists', 'authorize', 'credentials', 'load', 'save', 'onOpen', 'onChange', 'onClose', 'onRejected']

type Hook = (...args: unknown[]) => unknown

const mapProperties = <Given>(given: Given, map: (name: string, value: unknown) => unknown): Given =>
  Object.fromEntries(Object.entries(given as object).map(([name, value]) => [name, map(name, value)])) as Given

export function hookCalls(): HookCalls {
  const running = new Set<{ readonly name: string }>()

  function followed<Given>(name: string, hook: Given, self?: object): Given {
    if (typeof hook !== 'function') return hook
    return ((...args: unknown[]) => {
      const result = (hook as Hook).apply(self, args) as PromiseLike<unknown> | undefined
      if (typeof result?.then !== 'function') return result
      const call = { name }
      running.add(call)
      // A query builder runs again for each call of its `then`.
      return Promise.resolve(result).finally(() => running.delete(call))
    }) as Given
  }

  /** An instance of a class cannot be copied, so it is not tracked. */
  function methods<Given>(name: string, given: Given): Given {
    if (!isPlainObject(given)) return given
    return mapProperties(given, (key, each) => followed(`${name}.${key}`, each, given as object))
  }

  /** A `memoryStorage` takes no time, unless the test holds its writes on purpose. */
  function storage(given: Storage): Storage {
    if (typeof given?.open !== 'function' || 'hold' in given) return given
    const open: Storage['open'] = async whenFree =>
      methods('storage', await given.open(whenFree && (session => whenFree(methods('storage', session)))))
    return { label: given.label, open: followed('storage.open', open) }
  }

  function option(name: string, given: unknown): unknown {
    if (name === 'storage')
      return typeof given === 'function' ? (room: string) => storage(given(room)) : storage(given as Storage)
    if (name === 'feeds' && given) return mapProperties(given, (key, feed) => methods(`feeds.${key}`, feed))
    return hooks.includes(name) ? followed(name, given) : given
  }

  return {
    follow: options => mapProperties(options, option),
    async idle() {
      const sinceMs = realMs()
      for (await realTurn(); running.size > 0; await realTurn()) {
        if (realMs() - sinceMs < timeoutMs) continue
        const names = [...new Set(Array.from(running, ({ name }) => name))].join(' and ')
        running.clear()
        throw new Error(
          `testRooms: ${names} did not finish within ${timeoutMs / 1000} s. ` +
            'If it waits for a fake timer or for the test, end that wait before you await this call.',
        )
      }
    },
  }
}
