// Two accounts with a constant total and no overdrafts.

import { register, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const members = ['bank-1', 'bank-2', 'bank-3']
const schema = {
  checking: strong(register(50), { group: 'accounts' }),
  savings: strong(register(0), { group: 'accounts' }),
}
const openAt = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [one, two, three] = [await openAt('bank-1'), await openAt('bank-2'), await openAt('bank-3')]

const save = (bank: typeof one, amount: number) =>
  bank.update(['checking', 'savings'], ({ checking, savings }) =>
    checking < amount ? {} : { checking: checking - amount, savings: savings + amount },
  )
// The balance is 50, so only one transfer of 30 succeeds.
await Promise.all([save(one, 30), save(two, 30)])
const checking = await three.checking.read()
checking.kind === 'ok' && checking.value // => 20
const savings = await three.savings.read()
savings.kind === 'ok' && savings.value // => 30

await Promise.all([one.close(), two.close(), three.close()])
