// What the shell and the adapters use of the platform, and what browsers and Node have alike; src/ is compiled without
// the types of either. What only one of them has, an adapter looks up itself and says what it needs of it.

declare function setTimeout(run: () => void, afterMs: number): unknown
declare function clearTimeout(timer: unknown): void
declare function queueMicrotask(run: () => void): void

declare const performance: { now(): number }
declare const crypto: { getRandomValues<Numbers extends Uint8Array | Uint32Array>(into: Numbers): Numbers }
declare class TextEncoder {
  encode(text: string): Uint8Array
}

interface AbortSignal {
  readonly aborted: boolean
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener(type: 'abort', listener: () => void): void
}
declare const AbortController: new () => { readonly signal: AbortSignal; abort(): void }
