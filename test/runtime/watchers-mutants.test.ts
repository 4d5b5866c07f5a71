// Faulty implementations of subscriptions, which show that the checks on listeners can fail.
// @module-tag slow

import { describe, expect, test } from 'vitest'
import { type Watched, Watchers } from '../../src/runtime/watchers'

type Listeners = Pick<Watchers, 'watch' | 'notify'>

/** Checks the rules for listeners on any implementation, and returns the first violation. */
function complaintAbout(make: (onError: (error: unknown) => void) => Listeners): string | undefined {
  const errors: unknown[] = []
  const all = make(error => errors.push(error))
  let value = 0
  const received: string[] = []
  const watched = all.watch(() => value)
  watched.subscribe(now => {
    received.push(`a ${now}`)
    endC()
    if (now === 1) throw new Error('mine')
  })
  watched.subscribe(now => {
    received.push(`b ${now}`)
    if (now === 2) value = 3
  })
  const endC = watched.subscribe(now => received.push(`c ${now}`))
  for (const next of [0, 1, 2]) {
    value = next
    all.notify()
  }
  all.notify()
  const expected = ['a 1', 'b 1', 'a 2', 'b 2', 'a 3', 'b 3']
  if (received.join() !== expected.join()) return received.join()
  return errors.length === 1 ? undefined : `${errors.length} errors`
}

/** A naive implementation, with optional bugs. */
function naive({
  callsAlways = false,
  callsUnsubscribed = false,
  stopsAtErrors = false,
}): (onError: (error: unknown) => void) => Listeners {
  return onError => {
    const reads: { read: () => unknown; listeners: ((value: never) => void)[]; last: unknown[] }[] = []
    return {
      watch<T>(read: () => T): Watched<T> {
        const group = { read, listeners: [] as ((value: never) => void)[], last: [] as unknown[] }
        reads.push(group)
        return {
          subscribe(listener) {
            group.listeners.push(listener)
            group.last.push(read())
            return () => {
              group.listeners[group.listeners.indexOf(listener)] = () => undefined
            }
          },
        }
      },
      notify() {
        for (const { read, listeners, last } of reads) {
          const value = read()
          const called = callsUnsubscribed ? [...listeners] : listeners
          try {
            called.forEach((listener, i) => {
              const now = value
              if (!callsAlways && last[i] === now) return
              last[i] = now
              try {
                listener(now as never)
              } catch (error) {
                if (stopsAtErrors) throw error
                onError(error)
              }
            })
          } catch (error) {
            onError(error)
          }
        }
      },
    }
  }
}

describe('listeners', () => {
  test('keep the rules, also written naively', () => {
    expect(complaintAbout(onError => new Watchers(onError))).toBe(undefined)
    expect(complaintAbout(naive({}))).toBe(undefined)
  })

  test.each([
    ['a component renders needlessly', { callsAlways: true }],
    ['a component is called after unsubscribing', { callsUnsubscribed: true }],
    ['one broken component silences the rest', { stopsAtErrors: true }],
  ])('%s', (_, mistake) => {
    expect(complaintAbout(naive(mistake))).not.toBe(undefined)
  })
})
