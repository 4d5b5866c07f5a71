// A member must repeat a lost value even if its own acceptor has moved on, or nothing would end its round.
// @module-tag slow

import { expect, test } from 'vitest'
import { withStores } from '../../../store/virtual-stores'

test(
  'a member finishes a change that was lost while another member took over',
  withStores(async stores => {
    const [a, b] = await stores.openMembers()
    await stores.wait(a.orders.update(count => count + 1))
    await stores.pass(10)
    for (const other of ['b', 'c']) stores.hub.cut('a', other)
    const lost = a.orders.update(count => count + 1)
    await stores.pass(5)
    for (const other of ['b', 'c']) stores.hub.heal('a', other)
    expect(await stores.wait(b.orders.update(count => count + 1))).toMatchObject({ kind: 'ok' })
    expect(await stores.wait(lost)).toMatchObject({ kind: 'ok' })
    expect(await stores.wait(b.orders.read())).toMatchObject({ value: 3 })
  }),
)
