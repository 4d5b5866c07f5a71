// Bank accounts with atomic transfers and no overdrafts.

import { register, strong } from 'meldkit'
import { checkTransactions, historyRecorder, type TransactionStep, verdictText } from 'meldkit/check'
import type { AskOptions, Store } from 'meldkit/store'
import { resumed } from './crowd'

/** An account is a list of entries. Its balance is their sum. */
type Account = readonly { readonly id: string; readonly amount: number }[]
const account = strong(register<Account>([{ id: 'opening', amount: 100 }]), { group: 'bank' })

export const schema = { ann: account, ben: account, cleo: account }
export type Bank = Store<typeof schema>
type Name = keyof typeof schema

export interface Order {
  readonly id: string
  readonly from: Name
  readonly to: Name
  readonly amount: number
}

const balance = (entries: Account) => entries.reduce((sum, { amount }) => sum + amount, 0)

/** Changes both accounts, or neither if the balance is too low. */
export const transfer = (bank: Bank, { id, from, to, amount }: Order, options?: AskOptions) =>
  bank.update(
    ['ann', 'ben', 'cleo'],
    accounts =>
      balance(accounts[from]) < amount
        ? {}
        : {
            [from]: [...accounts[from], { id, amount: -amount }],
            [to]: [...accounts[to], { id, amount }],
          },
    options,
  )

const names = Object.keys(schema) as readonly Name[]

/** All stores transfer concurrently. Returns the problems found. */
export async function crowd(banks: readonly Bank[], rounds: number, move = transfer): Promise<readonly string[]> {
  const problems: string[] = []
  const recorder = historyRecorder()
  async function order(bank: Bank, at: number, round: number): Promise<void> {
    const [from, to] = [names[(at + round) % 3] as Name, names[(at + 2 * round + 1) % 3] as Name]
    if (from === to) return
    const id = `${at}/${round}`
    const appends: readonly TransactionStep[] = [from, to].map(name => ['append', name, id])
    const call = recorder.invoke(`counter ${at}`, { name: 'txn', key: '' })
    const accounts = await resumed(options => move(bank, { id, from, to, amount: 10 + ((7 * round) % 50) }, options))
    const isDone = accounts[from].some(entry => entry.id === id)
    const seen = names.map((name): TransactionStep => {
      return ['r', name, accounts[name].map(entry => entry.id).filter(other => other !== id && other !== 'opening')]
    })
    recorder.ok(call, { output: isDone ? [...seen, ...appends] : seen })
    const balances = names.map(name => balance(accounts[name]))
    if (balances.some(each => each < 0)) problems.push(`a balance is negative: ${balances}`)
    if (balances.reduce((sum, each) => sum + each, 0) !== 300) problems.push(`money was lost or made: ${balances}`)
  }
  await Promise.all(
    banks.map(async (bank, at) => {
      for (let round = 0; round < rounds; round++) await order(bank, at, round)
    }),
  )
  const verdict = checkTransactions(recorder.history(), 'strict serializable')
  return verdict.kind === 'ok' ? problems : [...problems, verdictText(verdict)]
}
