// Transactions in short: `a 1-4: x+1 y[1 2]` is alice's from 1 to 4, who appends 1 to x and reads 1, 2 in y.

import type { Operation, TransactionStep } from 'meldkit/check'

/** A transaction; `?` before the name is an unknown outcome, `!` a failure. Without times it is from 0 to 9. */
export function transaction(text: string): Operation {
  const [, mark, who, call = '0', end = '9', steps] = /^([?!]?)(\w+)(?: (\d+)-(\d+))?:(.*)$/.exec(
    text,
  ) as RegExpExecArray
  const parsed = (steps as string).trim().match(/\w+(?:\+\d+|\[[^\]]*\])/g) ?? []
  const done = parsed.map(stepOf)
  const asked = { process: who as string, key: '', name: 'txn', input: done.map(withoutAnswer), call: Number(call) }
  if (mark === '?') return { ...asked, outcome: 'unknown' }
  if (mark === '!') return { ...asked, outcome: 'failed', return: Number(end) }
  return { ...asked, output: done, outcome: 'ok', return: Number(end) }
}

function stepOf(text: string): TransactionStep {
  const [key, value] = text.split(/[+[]/) as [string, string]
  return text.includes('+') ? ['append', key, Number(value)] : ['r', key, (value.match(/\d+/g) ?? []).map(Number)]
}

const withoutAnswer = (step: TransactionStep): TransactionStep => (step[0] === 'r' ? ['r', step[1], null] : step)
