/** The values of `--guarantee` and `--model`, with their checkers and models. */
import { checkCausal } from '../check/causal'
import { checkCausalDots } from '../check/causal-dots'
import type { History } from '../check/history'
import { checkLinearizable } from '../check/linearizable'
import type { Model } from '../check/model'
import { checkRegister } from '../check/register-zones'
import { checkRegular } from '../check/regular'
import { checkSequential } from '../check/sequential'
import { checkSessionVersions } from '../check/session-versions'
import { checkSessions, type SessionGuarantee } from '../check/sessions'
import { checkTransactions, type IsolationLevel } from '../check/transactions'
import type { Verdict } from '../check/verdict'
import { checkWeak } from '../check/weak'
import { UsageError } from './usage-error'

export interface Question {
  readonly history: History
  /** The value of registers at the start. */
  readonly initial: unknown
  readonly model: () => Model<unknown>
  readonly stepsMax: number
}

interface Guarantee {
  readonly text: string
  /** True if the checker needs a model and can run out of steps. */
  readonly searches: boolean
  readonly check: (question: Question) => Verdict
}

const guarantees = {
  linearizable: {
    text: 'each operation takes effect at one instant between call and return',
    searches: true,
    check: ({ model, history, stepsMax }) => checkLinearizable(model(), history, { stepsMax }),
  },
  sequential: {
    text: 'one order of all operations that preserves the order of each process',
    searches: true,
    check: ({ model, history, stepsMax }) => checkSequential(model(), history, { stepsMax }),
  },
  register: {
    text: 'linearizable, for registers where no value is written twice; fast at any length',
    searches: false,
    check: ({ history, initial }) => checkRegister(history, { initial }),
  },
  regular: {
    text: 'a read sees the last write before it or a concurrent one',
    searches: false,
    check: ({ history, initial }) => checkRegular(history, 'weak', { initial }),
  },
  weak: {
    text: 'a read sees some value that had been written',
    searches: false,
    check: ({ history, initial }) => checkWeak(history, { initial }),
  },
  causal: {
    text: 'no process sees an effect without its causes; for registers where no value is written twice',
    searches: false,
    check: ({ history, initial }) => checkCausal(history, 'CC', { initial }),
  },
  'causal-memory': {
    text: 'causal, and one order of writes explains all reads of a process',
    searches: false,
    check: ({ history, initial }) => checkCausal(history, 'CM', { initial }),
  },
  'causal-convergence': {
    text: 'causal, and all processes agree on the order of concurrent writes',
    searches: false,
    check: ({ history, initial }) => checkCausal(history, 'CCv', { initial }),
  },
  'causal-dots': {
    text: 'causal, for objects of any kind whose operations have `dot` and `seen`',
    searches: false,
    check: ({ history }) => checkCausalDots(telling(history, ['dot', 'seen'])),
  },
  sessions: {
    text: 'all of the four below; operations must have `version`, or `dot` and `seen`',
    searches: false,
    check: ({ history }) => sessionVerdict(history),
  },
  'read-your-writes': session('read your writes', 'a process sees its own writes'),
  'monotonic-reads': session('monotonic reads', 'a process never sees older data than before'),
  'monotonic-writes': session('monotonic writes', 'the writes of a process are seen in order'),
  'writes-follow-reads': session(
    'writes follow reads',
    'a write is visible only with the writes that its author had read',
  ),
  'read-committed': isolation('read committed', 'transactions read only committed data'),
  'snapshot-isolation': isolation(
    'snapshot isolation',
    'each transaction reads from one snapshot, and no update is lost',
  ),
  serializable: isolation('serializable', 'transactions appear to run one at a time'),
  'strict-serializable': isolation('strict serializable', 'serializable, in an order that respects real time'),
} satisfies Readonly<Record<string, Guarantee>>

function session(guarantee: SessionGuarantee, text: string): Guarantee {
  return { text, searches: false, check: ({ history }) => sessionVerdict(history, [guarantee]) }
}

function isolation(level: IsolationLevel, text: string): Guarantee {
  return { text, searches: false, check: ({ history }) => checkTransactions(history, level) }
}

function sessionVerdict(history: History, guarantees?: readonly SessionGuarantee[]): Verdict {
  const told = telling(history, ['dot', 'seen', 'version'])
  return told.some(({ version }) => version !== undefined)
    ? checkSessionVersions(told, guarantees)
    : checkSessions(told, guarantees)
}

/** Throws if no operation has the metadata that the checker needs, because everything would pass. */
function telling(history: History, fields: readonly ('dot' | 'seen' | 'version')[]): History {
  if (history.length === 0 || history.some(operation => fields.some(field => operation[field] !== undefined))) {
    return history
  }
  throw new UsageError(
    `this guarantee needs operations with ${fields.join(' or ')}, but this history has none. Record these fields, or choose another --guarantee.`,
  )
}

export type GuaranteeName = keyof typeof guarantees

export const guaranteeNames = Object.keys(guarantees) as readonly GuaranteeName[]

/** The default is the strongest guarantee that applies. */
export function usualGuarantee(history: History): GuaranteeName {
  return history.length > 0 && history.every(({ name }) => name === 'txn') ? 'strict-serializable' : 'linearizable'
}

export const guaranteeTexts: readonly (readonly [GuaranteeName, string])[] = guaranteeNames.map(name => [
  name,
  guarantees[name].text,
])

export function searches(name: GuaranteeName): boolean {
  return guarantees[name].searches
}

export function ask(name: GuaranteeName, question: Question): Verdict {
  return guarantees[name].check(question)
}
