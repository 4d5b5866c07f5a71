/** Turns the reports of connections into the `upload` and `download` of a store's status. */

import { memoByIdentity } from '../../../core/base/memo'
import type { TransferProgress } from '../../status'
import type { FramedLink, FramingSetup } from '../framed-link'
import type { Report } from './report'

/** The progress in one direction. It follows one link at a time, and continues on the next one after a break. */
export class ProgressBar {
  value: TransferProgress | undefined
  #link: FramedLink | undefined
  /** The bytes of earlier links that this one does not repeat. */
  #earlierBytes = 0
  /** The bytes that were done when this link took over. */
  #startBytes = 0

  /** Returns true if the value has changed. */
  update(link: FramedLink, { sentBytes, leftBytes }: Report): boolean {
    const { doneBytes = 0, totalBytes = 0 } = this.value ?? {}
    if (link !== this.#link) {
      if (this.#link !== undefined || leftBytes === 0) return false
      this.#link = link
      this.#earlierBytes = this.#startBytes = doneBytes
    }
    this.#earlierBytes = Math.max(0, Math.min(this.#earlierBytes, totalBytes - sentBytes - leftBytes))
    const reached = this.#earlierBytes + sentBytes
    const done = Math.max(doneBytes, reached)
    this.value = leftBytes === 0 ? undefined : { doneBytes: done, totalBytes: Math.max(done, reached + leftBytes) }
    if (leftBytes === 0) this.#link = undefined
    return true
  }

  /** Keeps the value for the next link. Returns true if this one has brought it further than any before. */
  leave(link: FramedLink): boolean {
    if (link !== this.#link) return false
    this.#link = undefined
    return (this.value?.doneBytes ?? 0) > this.#startBytes
  }

  /** Removes the value of a transfer that no link has continued. */
  dropIfLeft(): void {
    if (this.#link === undefined) this.value = undefined
  }
}

export type ProgressBars = Readonly<Record<'upload' | 'download', ProgressBar>>

export const barsOf: (setup: FramingSetup) => ProgressBars = /* @__PURE__ */ memoByIdentity(() => ({
  upload: new ProgressBar(),
  download: new ProgressBar(),
}))
