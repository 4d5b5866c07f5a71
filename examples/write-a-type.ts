// The code of docs/write-a-type.md: two custom types. One uses `dotFunType`, and one implements `Crdt` directly.

// #region flag
import { type Crdt, type DotFun, dotFunFacets, dotFunType, liveEntries, overwrite } from 'meldkit/types'

interface FlagEdit {
  set(on: boolean): void
}
interface UnanimousFlag extends Crdt<DotFun<boolean>, boolean, FlagEdit, 'causal'> {}

function unanimousFlag(): UnanimousFlag {
  const type = dotFunType<boolean, boolean, FlagEdit>({
    tag: 'example.unanimousFlag',
    view(state) {
      const writes = liveEntries(state)
      return writes.length > 0 && writes.every(write => write.value === true)
    },
    edit: scope => ({ set: on => overwrite(scope, on, 0) }),
    stamped: false,
    writeValue: (writer, on) => writer.value(on),
    readValue(reader) {
      const on = reader.value()
      return typeof on === 'boolean' ? on : reader.refuse('a boolean', on)
    },
  })
  return { ...type, facets: dotFunFacets(type, { assign: (edit, next) => edit.set(next === true) }) }
}

// #endregion

import { change, merge, orMap, replica, view } from 'meldkit'

const Open = unanimousFlag()
const [on] = change(Open, replica(Open, 'alice'), open => open.set(true))
const bob = merge(Open, replica(Open, 'bob'), on)
const [off] = change(Open, bob, open => open.set(false))
const [stillOn] = change(Open, on, open => open.set(true))
view(Open, merge(Open, off, stillOn)) // => false

const Doors = orMap(unanimousFlag())
const [front] = change(Doors, replica(Doors, 'carol'), doors => doors.at('front').set(true))
view(Doors, front) // => { front: true }

import { emptyReplicaMap, type ReplicaMap } from 'meldkit/clocks'

/** The latest vote of one replica. */
interface Vote {
  /** The counter of the dot that wrote the choice, or 0 if it has not arrived. */
  readonly at: number
  readonly choice: string
  /** The counter of the last vote that was withdrawn or cleared, or 0. */
  readonly cleared: number
}

type BallotState = ReplicaMap<Vote>

const noVote = makeVote(0, '', 0)

/** Creates all votes, so that they share a hidden class. */
function makeVote(at: number, choice: string, cleared: number): Vote {
  return { at, choice, cleared }
}

/** True if the vote has not been withdrawn or cleared. */
function counts(vote: Vote): boolean {
  return vote.at > vote.cleared
}

import { joinReplicaMaps, mapReplicas } from 'meldkit/clocks'

/** Keeps the later vote and the later removal. Only one replica writes a row's votes, so `at` orders them. */
function joinVotes(a: Vote, b: Vote): Vote {
  if (b.at <= a.at && b.cleared <= a.cleared) return a
  if (a.at <= b.at && a.cleared <= b.cleared) return b
  return a.at > b.at ? makeVote(a.at, a.choice, b.cleared) : makeVote(b.at, b.choice, a.cleared)
}

const joinBallots = (a: BallotState, b: BallotState): BallotState => joinReplicaMaps(a, b, joinVotes)

/** Returns the delta that removes all votes. A concurrent vote has a higher counter and survives. */
const clearBallot = (state: BallotState): BallotState =>
  mapReplicas(state, vote => (counts(vote) ? makeVote(0, '', vote.at) : undefined))

import { InvariantError } from 'meldkit'
import { getOf } from 'meldkit/clocks'
import { checkValue, type Scope } from 'meldkit/types'

interface BallotEdit {
  /** Replaces this replica's vote. */
  vote(choice: string): void
  /** Withdraws this replica's vote, if it has one. */
  withdraw(): void
}

// #region ballot-mutators
const ownVote = (scope: Scope<BallotState>): Vote => getOf(scope.peek(), scope.writer) ?? noVote

const emitVote = (scope: Scope<BallotState>, vote: Vote): void => scope.emit({ ids: [scope.writer], values: [vote] })

function editBallot(scope: Scope<BallotState>): BallotEdit {
  return {
    vote(choice) {
      if (typeof choice !== 'string' || choice === '')
        throw new InvariantError('value', 'A choice must be a non-empty string.')
      const checked = checkValue(choice)
      emitVote(scope, makeVote(scope.take(), checked, 0))
    },
    withdraw() {
      const own = ownVote(scope)
      if (counts(own)) emitVote(scope, makeVote(0, '', own.at))
    },
  }
}

// #endregion

import { hasSeen } from 'meldkit/clocks'
import type { Gap } from 'meldkit/types'

function ballotSince(newer: BallotState, older: BallotState, gap: Gap): BallotState {
  return mapReplicas(newer, (vote, id) => {
    const known = getOf(older, id) ?? noVote
    // Send the vote if it is newer than the receiver's, or if the delta claims its dot.
    const isNewer = vote.at > known.at || (vote.at > 0 && hasSeen(gap.claimed, id, vote.at))
    // Send the removal if it is newer, or if the delta repeats dots that the receiver already has.
    const cleared = vote.cleared > known.cleared || gap.resend ? vote.cleared : 0
    if (isNewer) return makeVote(vote.at, vote.choice, cleared)
    return cleared > 0 ? makeVote(0, '', cleared) : undefined
  })
}

import type { ReplicaId } from 'meldkit'
import { counterMax } from 'meldkit/clocks'
import type { Reader, Writer } from 'meldkit/types'

/** Encodes bytes and JSON alike. In JSON, lists and tuples become arrays. */
function writeBallot(writer: Writer, state: BallotState): void {
  writer.list(state.ids, (id, i) =>
    writer.tuple(() => {
      const vote = state.values[i] as Vote
      writer.id(id)
      writer.uint(vote.at)
      if (vote.at > 0) writer.value(vote.choice)
      writer.uint(vote.cleared)
    }),
  )
}

/** Rejects everything that `writeBallot` would not write: unsorted rows, empty rows and unseen dots. */
function readBallot(reader: Reader): BallotState {
  const ids: ReplicaId[] = []
  const values = reader.list(() =>
    reader.tuple(() => {
      const id = reader.id()
      const last = ids.at(-1)
      if (last !== undefined && id <= last) reader.refuse('replica ids in ascending order', id)
      ids.push(id)
      return readVote(reader, id)
    }),
  )
  return ids.length === 0 ? emptyReplicaMap() : { ids, values }
}

function readVote(reader: Reader, id: ReplicaId): Vote {
  const at = reader.uint()
  if (at > 0 && !reader.hasSeen(id, at)) reader.refuse('the counter of a vote that was seen', at)
  const choice = at === 0 ? '' : reader.value()
  if (typeof choice !== 'string' || (at > 0 && choice === '')) return reader.refuse('a choice', choice)
  const cleared = reader.uint()
  if (cleared > counterMax || (at === 0 && cleared === 0)) reader.refuse('a non-empty row', cleared)
  return makeVote(at, choice, cleared)
}

import { memoByIdentity } from 'meldkit/types'

interface Ballot extends Crdt<BallotState, ReadonlyMap<string, number>, BallotEdit, 'causal'> {}

const ballotDescriptor: Ballot = {
  tag: 'example.ballot',
  version: 1,
  kind: 'causal',
  children: [],
  bottom: emptyReplicaMap(),
  join: joinBallots,
  view: memoByIdentity((state: BallotState) => {
    const sums = new Map<string, number>()
    for (const vote of state.values) if (counts(vote)) sums.set(vote.choice, (sums.get(vote.choice) ?? 0) + 1)
    return sums
  }),
  edit: editBallot,
  clear: clearBallot,
  alive: state => state.values.some(counts),
  compact: state => state,
  since: ballotSince,
  write: writeBallot,
  read: readBallot,
  facets: {
    reconcile() {
      throw new InvariantError('value', 'The sums of a ballot cannot be assigned. Vote in a change.')
    },
    // Undoes only this replica's vote. A restored vote has a new dot, which `restored` maps to the old one.
    inverse(scope, before, after, restored) {
      const id = scope.writer
      const was = getOf(before, id) ?? noVote
      const became = getOf(after, id) ?? noVote
      // Skip if the change did not vote, or if the replica has voted again since (other than by an undo).
      if (was === became || ownVote(scope).at !== restored.find({ id, counter: became.at }).counter) return
      const mutators = editBallot(scope)
      if (!counts(was)) mutators.withdraw()
      else {
        mutators.vote(was.choice)
        restored.note({ id, counter: was.at }, { id, counter: ownVote(scope).at })
      }
    },
    why: state => ({
      winners: state.ids.flatMap((id, i) => {
        const vote = state.values[i] as Vote
        return counts(vote) ? [{ dot: `${vote.at}@${id}`, value: vote.choice }] : []
      }),
      losers: [],
    }),
  },
}

/**
 * A poll in which each replica has one vote. Rows are kept forever, as in a `pnCounter`. A restarted replica has a new
 * id and can vote again, so a real poll would group votes by `replicaIdParts(id).name`.
 */
function ballot(): Ballot {
  return ballotDescriptor
}

import { decode, diff, encode, equal, toJson } from 'meldkit'

const Lunch = ballot()
const [al] = change(Lunch, replica(Lunch, 'al'), lunch => lunch.vote('soup'))
const [bo] = change(Lunch, replica(Lunch, 'bo'), lunch => lunch.vote('soup'))
const both = merge(Lunch, al, bo)
view(Lunch, both) // => { soup: 2 }
const [moved] = change(Lunch, both, lunch => lunch.vote('rice'))
view(Lunch, moved) // => { soup: 1, rice: 1 }
const [withdrawn] = change(Lunch, moved, lunch => lunch.withdraw())
view(Lunch, withdrawn) // => { soup: 1 }
toJson(Lunch, withdrawn).state // => [["al", 2, "rice", 2], ["bo", 1, "soup", 0]]
equal(Lunch, decode(Lunch, encode(Lunch, withdrawn)), withdrawn) // => true
view(Lunch, merge(Lunch, bo, diff(Lunch, withdrawn, bo))) // => { soup: 1 }

const Polls = orMap(ballot())
const [started] = change(Polls, replica(Polls, 'al'), polls => polls.at('lunch').vote('soup'))
const late = merge(Polls, replica(Polls, 'bo'), started)
const [closed] = change(Polls, started, polls => polls.remove('lunch'))
const [voted] = change(Polls, late, polls => polls.at('lunch').vote('rice'))
view(Polls, merge(Polls, closed, voted)).get('lunch') // => { rice: 1 }

// #region flag-laws
import * as fc from 'fast-check'
import { checkLaws, type Subject, type Write } from 'meldkit/laws'

const flagSubject: Subject<UnanimousFlag, boolean> = {
  name: 'unanimousFlag',
  type: unanimousFlag(),
  edits: fc.boolean(),
  apply: (edit, on) => edit.set(on),
  oracle(writes) {
    const current = writes.filter(write => !writes.some(other => other.saw.has(write.number)))
    return current.length > 0 && current.every(write => write.op)
  },
}
checkLaws(flagSubject, { histories: 50 }).issues // => []
// #endregion

const latestBy = (writes: readonly Write<string>[]): readonly Write<string>[] =>
  writes.filter(write => !writes.some(other => other.by === write.by && other.number > write.number))

const ballotSubject: Subject<Ballot, string> = {
  name: 'ballot',
  type: ballot(),
  edits: fc.constantFrom('', 'soup', 'rice'),
  apply: (edit, choice) => (choice === '' ? edit.withdraw() : edit.vote(choice)),
  oracle(writes) {
    const sums = new Map<string, number>()
    for (const { op } of latestBy(writes)) if (op !== '') sums.set(op, (sums.get(op) ?? 0) + 1)
    return sums
  },
  reconciles: () => false,
}
checkLaws(ballotSubject, { histories: 50 }).issues // => []
