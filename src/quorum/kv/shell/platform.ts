/** This machine's clock, timers and random ids. */
import { toBase64Url } from '../../../codec/byte-values'
import type { KvPlatform } from '../client'

/** The main entry point imports this file, and compiles without the types of browsers and Node. */
interface Globals {
  readonly setTimeout: (run: () => void, ms: number) => unknown
  readonly clearTimeout: (timer: unknown) => void
  readonly crypto: { readonly getRandomValues: (into: Uint8Array) => Uint8Array }
  readonly console: { warn(text: string): void }
}

const here = (): Globals => globalThis as unknown as Globals

export const systemPlatform: KvPlatform = {
  now: () => Date.now(),
  random: () => Math.random(),
  newId: () => toBase64Url(here().crypto.getRandomValues(new Uint8Array(12))),
  sleep: (ms, over) =>
    new Promise<void>(resolve => {
      const timer = here().setTimeout(resolve, ms)
      void over.then(() => here().clearTimeout(timer))
    }),
}

export const warn = (text: string): void => here().console.warn(text)
