// The globals that browsers and Node share, as far as the store and the adapters use them. That code is compiled
// without the types of either platform. An adapter declares any other global that it needs.

declare function setTimeout(run: () => void, afterMs: number): unknown
declare function clearTimeout(timer: unknown): void

declare const performance: { now(): number }
declare const crypto: { getRandomValues<Numbers extends Uint8Array | Uint32Array>(into: Numbers): Numbers }

interface AbortSignal {
  readonly aborted: boolean
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener(type: 'abort', listener: () => void): void
}
declare const AbortController: new () => { readonly signal: AbortSignal; abort(): void }
