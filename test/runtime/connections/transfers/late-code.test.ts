// In a browser, the code for transfers can arrive after the transfer that has asked for it.

import { eventual, lwwMap } from 'meldkit'
import { expect, onTestFinished, test, vi } from 'vitest'
import { transfersCode } from '../../../../src/runtime/connections/framing'
import { inVirtualTime } from '../../../support/virtual-time'
import { slowWorld } from '../../../system/slow-lines/rows-support'

test(
  'a download that ends while that code loads leaves no progress in the status',
  inVirtualTime(async time => {
    const w = await slowWorld(time, { files: eventual(lwwMap<Uint8Array>()) })
    const { store, line } = await w.client('ann', 100_000)
    await time.pass(1000)
    let finishLoading = () => {}
    onTestFinished(() => void vi.restoreAllMocks())
    // The server has started its transfer by then.
    line.onFrame = ({ length }) => {
      if (length < 1000) return
      line.onFrame = undefined
      vi.spyOn(transfersCode, 'isLoaded').mockReturnValue(false)
      vi.spyOn(transfersCode, 'load').mockReturnValue(new Promise(resolve => (finishLoading = resolve)))
    }
    w.server.files.change(files => files.set('a', w.noise(100_000)))
    await time.pass(5000)
    expect(transfersCode.load).toHaveBeenCalled()
    vi.restoreAllMocks()
    finishLoading()
    await time.pass(1000)
    expect([store.files.value.size, store.status().download]).toEqual([1, undefined])
    await w.end()
  }),
)
