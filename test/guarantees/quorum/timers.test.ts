// A quorum operation that has ended leaves nothing running.

import { quorum, register } from 'meldkit'
import { expect, test } from 'vitest'
import { strongCode } from '../../../src/guarantees/runtimes'
import { virtualGroup } from '../../store/virtual-group'
import { preload } from '../../support/lazy-code'
import { inVirtualTime } from '../../support/virtual-time'

test(
  'the reads of a live value leave no timers behind',
  inVirtualTime(async time => {
    await preload(strongCode)
    const { openStore, hub, closeAll } = virtualGroup(time)
    const schema = { notice: quorum(register(0)) }
    const start = (replica: string) => openStore(schema, { replica, members: ['a'], peers: [hub.transport(replica)] })
    const [a, reader] = [await start('a'), await start('reader')]
    reader.notice.subscribe(() => {})
    async function timersAfter(writes: number): Promise<number> {
      for (let n = 0; n < writes; n++) {
        await time.wait(a.notice.write(writes * 100 + n))
        await time.pass(200)
      }
      await time.pass(15_000)
      return time.pending().length
    }
    const few = await timersAfter(1)
    expect(await timersAfter(10)).toBeLessThan(few + 3)
    await closeAll()
  }),
)
