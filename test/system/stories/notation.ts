// Writes messages, dots and data as the stories show them. docs/internals/stories.md explains the notation.

import { type CausalContext, emptyContext, joinContexts } from '../../../src/clocks/causal-context'
import { filterWriters, hasDots, type Ledger, rewriteName } from '../../../src/protocol/base/ledger'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { markedDots } from '../../../src/protocol/outbox/common/agreement'
import { dotsOfAll } from '../../../src/protocol/state/entry'
import type { Body, Claim, Reason } from '../../../src/protocol/wire/outbox-messages'
import type { NodeMessage, NodeState } from '../../protocol/support/full-node'
import { carriedBy, entriesIn } from './messages'
import { Doc, kindOf, of } from './world'

type Detail = string | false | undefined

/** Appends the details that apply, in brackets. */
export function withDetails(text: string, ...details: Detail[]): string {
  const applying = details.filter(Boolean)
  return applying.length > 0 ? `${text} (${applying.join(', ')})` : text
}

/** Returns the data that the application sees. */
export function describeData(state: NodeState): string {
  const { cells, locked, note } = Doc.view(shownOf(state, of).state)
  const describeMap = (name: string, map: ReadonlyMap<string, string>) =>
    map.size > 9 ? `${map.size} ${name}` : [...map].map(([key, value]) => `${name}.${key}=${value}`).sort()
  return (
    [note ? `"${note}"` : [], describeMap('cells', cells), describeMap('locked', locked)].flat().join(' ') || 'nothing'
  )
}

export const withoutMarkers = (voids: CausalContext): CausalContext =>
  filterWriters(voids, id => !id.startsWith(rewriteName))

export function createNotation() {
  /** The writers, in the order of their first changes. */
  const writers: string[] = []
  let made = emptyContext()

  /** Each further writer of a node gets another apostrophe. */
  function describeWriter(id: string): string {
    const name = id.replace(/#.*/, '')
    return name + "'".repeat(writers.filter(other => other.startsWith(`${name}#`)).indexOf(id))
  }

  function describeDots({ ids, values }: CausalContext): string {
    const describeRuns = (at: number) =>
      `${values[at]}`.replace(/(\d+),(\d+)/g, (_, from, to) => (from === to ? from : `${from}-${to}`))
    return ids.map((id, at) => `${describeWriter(id)}:${describeRuns(at)}`).join(' ') || 'nothing'
  }

  const labelled = (label: string, dots: CausalContext): Detail => hasDots(dots) && `${label} ${describeDots(dots)}`
  const markersIn = (voids: CausalContext): Detail => labelled('marker for', markedDots(voids, made))
  const quoted = (reasons: readonly Reason[]): Detail[] => [...new Set(reasons.map(({ reason }) => `"${reason}"`))]

  const ofLedger = ({ voids, missing, missingElsewhere }: Ledger): Detail[] => [
    labelled('voids', withoutMarkers(voids)),
    markersIn(voids),
    ...[...missing].map(([field, dots]) => labelled(`missing in ${field}:`, dots)),
    labelled('missing', missingElsewhere),
  ]
  const ofClaim = ({ seen, ledger }: Claim): Detail[] => [labelled('has', seen), ...ofLedger(ledger)]

  function describeBody(body: Body, carried: string): string {
    switch (body.kind) {
      case 'hello':
        return withDetails('hello', body.role, body.path.length > 0 && `reaches ${body.path[0]}`)
      case 'follow':
        return withDetails('follow', ...ofClaim(body.claims[of]), body.hasRepaired && 'retry')
      case 'answer': {
        const verdict = body.verdicts[of]
        return withDetails(`answer ${verdict.action}`, ...ofClaim(verdict), ...quoted(verdict.reasons))
      }
      case 'compare':
        return withDetails('compare', ...ofClaim(body.claims[of]))
      case 'submit':
        return withDetails(
          `submit ${carried}`,
          body.isJoined ? 'joined' : 'split',
          body.isRestart && 'restart',
          labelled('placeholder for', dotsOfAll(entriesIn(body).filter(({ isVoid }) => isVoid))),
        )
      case 'repair':
        return `repair ${carried}`
      case 'resend':
        return withDetails('resend', body.isSplit && 'split')
      case 'voids':
        return hasDots(withoutMarkers(body.dots))
          ? withDetails(
              `voids ${describeDots(withoutMarkers(body.dots))}`,
              markersIn(body.dots),
              ...quoted(body.reasons),
            )
          : withDetails('voids', markersIn(body.dots))
      case 'drop':
        return withDetails(`drop ${describeDots(body.reason.dots)}`, ...quoted([body.reason]))
      case 'saved': {
        const members = body.by.filter(({ dots }) => hasDots(dots)).map(({ name }) => name)
        return withDetails(`saved ${describeDots(body.dots)}`, members.length > 0 && `by ${members.join(' and ')}`)
      }
      case 'held':
        return withDetails('held', labelled('has decided', body.dots))
      case 'chunk':
        return withDetails('chunk', body.isFirst && 'first', body.isLast && 'last')
      default:
        return 'dots' in body ? `${body.kind} ${describeDots(body.dots)}` : body.kind
    }
  }

  /** Returns undefined for the messages that the stories leave out. */
  function describeMessage(message: NodeMessage, sender: NodeState, to: string): string | undefined {
    const carried = carriedBy(message, sender)
    const dots = describeDots(carried ?? emptyContext())
    if (message.to === 'outbox')
      return 'of' in message.body && message.body.of !== of ? undefined : describeBody(message.body, dots)
    if (!carried || !('sync' in message) || message.sync.kind !== 'changes') return undefined
    // A short join travels as a `changes` message, and position 0 marks a restart.
    const isSubmit = kindOf(to) === 'server' && kindOf(sender.self) !== 'server'
    return isSubmit ? withDetails(`submit ${dots}`, 'joined', message.sync.from === 0 && 'restart') : `changes ${dots}`
  }

  return {
    describeDots,
    describeMessage,
    /** Learns the changes that a node has. A marker has only the hash of their writer. */
    meet(dots: CausalContext): void {
      made = joinContexts(made, dots)
      for (const id of dots.ids) if (!writers.includes(id)) writers.push(id)
    },
    /** Returns the id of a writer, such as `ann'`. */
    findWriter: (name: string): string | undefined => writers.find(id => describeWriter(id) === name),
  }
}
