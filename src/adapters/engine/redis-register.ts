/** Linearizable registers on a majority of Redis servers: the acceptor and the proposer of CASPaxos. */

import { type OperationId, operationId } from '../../core/base/outcome'
import { type AcceptorAnswer, type AcceptorAsk, type Ballot, ballotOf, noBallot } from '../../quorum/protocols/acceptor'
import type { CasAnswer, CasHint, CasOperation, CasOptions } from '../../quorum/protocols/cas-operation'
import { casChange, casRead } from '../../quorum/protocols/cas-paxos'
import type { CasChange, CasState } from '../../quorum/protocols/cas-state'
import { runOperation } from '../../quorum/protocols/run-operation'
import type { QuorumSystem } from '../../quorum/systems/quorums'
import type { EngineDeadline, EngineEntry, EngineOutcome, EngineSwap, EngineWrite } from '../../runtime/engine-adapter'
import type { RedisArgument, RedisLink, RedisReply } from './redis-link'
import { addTo, conflict, mapOk, removeFrom, swapped, timeLeft } from './requests'

// A Redis server as a CASPaxos acceptor for many keys, implemented as an atomic Lua script.
//
// An acceptor must never forget a promise. So a member's name is tied to the `run_id` of its process. A restarted
// server or a promoted replica may have lost data, and answers every request with `stranger`. `redis-members.ts` adds
// and replaces members.

/** The content of one key's register. */
export type RedisState = CasState<Uint8Array>

/** A Paxos request, or `look`, which reads the accepted value without a promise. */
export type MemberRequest = AcceptorAsk<RedisState> | { readonly kind: 'look' }
export type RedisAnswer =
  | AcceptorAnswer<RedisState>
  | { readonly kind: 'found'; readonly ballot: string; readonly value: RedisState | undefined }
  | { readonly kind: 'stranger' }

/**
 * A member's Redis keys: its name, three hashes by register, and the lowest ballot counter that it promises for a new
 * register.
 */
export const memberKeys = ['member', 'promised', 'accepted', 'values', 'floor'].map(key => `meldkit:register:${key}`)
/** The channel on which a member publishes the key of each value that it accepts. */
export const newsChannel = 'meldkit:register:news'

/** Joins a member's name with the `run_id`, which changes on every restart. */
export const identity = `
  local function identity(name)
    return name .. '/' .. redis.call('INFO', 'server'):match('run_id:(%x+)')
  end
`

/**
 * ARGV: member name, key, kind of request, ballot, value, next ballot. A ballot is a counter and a proposer.
 *
 * `isLess` compares bytes, since Lua's `<` depends on the server's locale. PUBLISH runs in `pcall`, so that a user who
 * may not publish can still write. Watchers then find the change by polling.
 */
const script = `${identity}
  if redis.call('GET', KEYS[1]) ~= identity(ARGV[1]) then return {'stranger'} end
  local key, kind = ARGV[2], ARGV[3]
  local accepted = redis.call('HGET', KEYS[3], key) or ''
  if kind == 'look' then return {'found', accepted, redis.call('HGET', KEYS[4], key)} end

  local function isLess(a, b)
    for at = 1, math.min(#a, #b) do
      local left, right = a:byte(at), b:byte(at)
      if left ~= right then return left < right end
    end
    return #a < #b
  end
  local function isBelow(a, b)
    local left, right = tonumber(a:match('^%d+')), tonumber(b:match('^%d+'))
    return left < right or left == right and isLess(a:match(' (.*)'), b:match(' (.*)'))
  end

  local ballot = ARGV[4]
  local promised = redis.call('HGET', KEYS[2], key) or (redis.call('GET', KEYS[5]) or '0') .. ' '
  if kind == 'prepare' then
    if not isBelow(promised, ballot) then return {'refused', promised} end
    redis.call('HSET', KEYS[2], key, ballot)
    return {'promised', accepted, redis.call('HGET', KEYS[4], key)}
  end
  if ballot == accepted then return {'accepted'} end
  if isBelow(ballot, promised) then return {'refused', promised} end
  redis.call('HSET', KEYS[2], key, ARGV[6])
  redis.call('HSET', KEYS[3], key, ballot)
  redis.call('HSET', KEYS[4], key, ARGV[5])
  redis.pcall('PUBLISH', '${newsChannel}', key)
  return {'accepted'}
`

/** Returns the command that runs a script on a member's keys. */
export function evalCommand(lua: string, ...args: readonly RedisArgument[]): readonly RedisArgument[] {
  return ['EVAL', lua, memberKeys.length, ...memberKeys, ...args]
}

/** Sends a request about one key to a member. */
export async function sendToMember(
  link: RedisLink,
  name: string,
  key: string,
  request: MemberRequest,
  deadline: EngineDeadline,
): Promise<EngineOutcome<RedisAnswer>> {
  const command = evalCommand(script, name, key, ...argumentsOf(request))
  const outcome = await (request.kind === 'look' ? link.read(command, deadline) : link.write(command, deadline))
  return mapOk(outcome, answerOf)
}

function argumentsOf(request: MemberRequest): readonly RedisArgument[] {
  if (request.kind === 'look') return [request.kind]
  const ballot = ballotText(request.ballot)
  if (request.kind === 'prepare') return [request.kind, ballot]
  return [request.kind, ballot, bytesOf(request.value), ballotText(request.next ?? request.ballot)]
}

function answerOf(reply: RedisReply): RedisAnswer {
  const [first, second, bytes] = reply as readonly (Buffer | null)[]
  const kind = String(first)
  const ballot = String(second)
  const value = bytes ? stateOf(bytes) : undefined
  if (kind === 'refused') return { kind, ballot: ballotFrom(ballot) }
  if (kind === 'promised') return { kind, accepted: ballotFrom(ballot), value }
  if (kind === 'found') return { kind, ballot, value }
  return { kind: kind === 'accepted' ? kind : 'stranger' }
}

const ballotText = ({ counter, proposer }: Ballot): string => `${counter} ${proposer}`

function ballotFrom(text: string): Ballot {
  const space = text.indexOf(' ')
  return space < 0 ? noBallot : ballotOf(Number(text.slice(0, space)), text.slice(space + 1))
}

const newline = 0x0a

/** Encodes a state as a line of JSON, `[hasValue, metadata]`, followed by the bytes of the value. */
export function bytesOf({ value, ...rest }: RedisState): Buffer {
  return Buffer.concat([Buffer.from(`${JSON.stringify([value !== undefined, rest])}\n`), value ?? Buffer.alloc(0)])
}

/** The inverse of `bytesOf`. */
export function stateOf(bytes: Buffer): RedisState {
  const end = bytes.indexOf(newline)
  const [hasValue, rest] = JSON.parse(bytes.toString('utf8', 0, end)) as [boolean, Omit<RedisState, 'value'>]
  return { value: hasValue ? new Uint8Array(bytes.subarray(end + 1)) : undefined, ...rest }
}

/** A key's revision counts how often its value was replaced. */
const entryOf = (key: string, value: Uint8Array | undefined, version = 0): EngineEntry => ({
  key,
  value,
  revision: `${version}`,
})

/** The registers, by key. */
export interface RedisRegisters {
  /** Reads without side effects. Resolves to undefined unless a majority agrees, as during a write or an outage. */
  readonly peek: (key: string, deadline: EngineDeadline) => Promise<EngineEntry | undefined>
  /** Reads with a full Paxos round, which also completes an interrupted write. */
  readonly read: (key: string, deadline: EngineDeadline) => Promise<EngineOutcome<EngineEntry>>
  /** Replaces the value, at most once, if the key has the expected revision. */
  readonly replace: (write: EngineWrite, deadline: EngineDeadline) => Promise<EngineOutcome<EngineSwap>>
}

/**
 * A register remembers the last operation of this many writers, to detect retries. An operation lasts seconds, in which
 * more writers are rare.
 */
const rowsMax = 32
/** High enough that the deadline ends an operation first. */
const attemptsMax = 10_000

export function redisRegisters(links: ReadonlyMap<string, RedisLink>, system: QuorumSystem): RedisRegisters {
  // A unique proposer name, so that no ballot is used for two values.
  const self = [...crypto.getRandomValues(new Uint32Array(3))].map(part => part.toString(36)).join('')
  const hints = new Map<string, CasHint<Uint8Array>>()
  /**
   * The writer ids in use, by key. A writer's operations must arrive in order, so concurrent ones need different ids.
   */
  const writing = new Map<string, Set<string>>()
  /** The last error of each failing member. */
  const problems = new Map<string, string>()
  let runs = 0

  async function send(to: string, key: string, request: Parameters<typeof sendToMember>[3], deadline: EngineDeadline) {
    const outcome = await sendToMember(links.get(to) as RedisLink, to, key, request, deadline)
    if (outcome.kind === 'ok' && outcome.value.kind !== 'stranger') {
      problems.delete(to)
      return outcome.value
    }
    const problem =
      outcome.kind === 'ok'
        ? `${to} is new or was restarted. Call introduceRedis for a new set of servers, ` +
          'or replaceRedis after a restart.'
        : outcome.reason
    problems.set(to, problem)
    throw Object.assign(new Error(problem), { isCertain: outcome.kind !== 'unknown' })
  }

  async function run<Result>(
    key: string,
    writer: string,
    operation: (id: OperationId, options: CasOptions<Uint8Array>) => CasOperation<Uint8Array, Result>,
    deadline: EngineDeadline,
  ): Promise<EngineOutcome<CasAnswer<Uint8Array, Result>>> {
    const left = timeLeft(deadline)
    const number = ++runs
    const hint = hints.get(key)
    // A hint holds a ballot that the members have already promised, which saves a round trip. Only one operation may
    // use that ballot.
    hints.delete(key)
    const options = { system, proposer: `${self}#${number}`, hint, rowsMax, attemptsMax }
    const outcome = await runOperation(operation(operationId(writer, number), options), {
      ask: (to, request: AcceptorAsk<RedisState>) =>
        send(to, key, request, left()) as Promise<AcceptorAnswer<RedisState>>,
      now: Date.now,
      random: () => (crypto.getRandomValues(new Uint32Array(1))[0] as number) / 2 ** 32,
      sleep,
      signal: AbortSignal.timeout(Math.max(1, Math.ceil(deadline.deadlineMs))),
    })
    if (outcome.kind !== 'ok')
      return { kind: outcome.kind, reason: `${outcome.reason} ${[...problems.values()].join('; ')}` }
    hints.set(key, outcome.value.hint)
    return outcome
  }

  return {
    peek(key, deadline) {
      const seen = new Map<string, number>()
      return new Promise(resolve => {
        const answers = system.members.map(async member => {
          const answer = await send(member, key, { kind: 'look' }, deadline)
          if (answer.kind !== 'found') return
          // A value that a majority accepted is chosen, and a newer chosen value would have reached one of them.
          const count = (seen.get(answer.ballot) ?? 0) + 1
          seen.set(answer.ballot, count)
          if (count > system.members.length / 2) resolve(entryOf(key, answer.value?.value, answer.value?.version))
        })
        void Promise.allSettled(answers).then(() => resolve(undefined))
      })
    },
    async read(key, deadline) {
      const outcome = await run(key, self, casRead<Uint8Array>, deadline)
      return mapOk(outcome, ({ result, version }) => entryOf(key, result, version))
    },
    async replace({ key, revision, value }, deadline) {
      let writer = self
      for (let at = 1; writing.get(key)?.has(writer); at++) writer = `${self}.${at}`
      addTo(writing, key, writer)
      const sent = value && new Uint8Array(value)
      const change: CasChange<Uint8Array, boolean> = (before, version) =>
        version === Number(revision) ? { value: sent, result: true } : { value: before, result: false }
      const outcome = await run(key, writer, (id, options) => casChange(id, change, options), deadline)
      removeFrom(writing, key, writer)
      return mapOk(outcome, ({ result, version }) => (result ? swapped([entryOf(key, value, version)]) : conflict()))
    },
  }
}

function sleep(ms: number, over: Promise<void>): Promise<void> {
  return new Promise(resolve => {
    const timer = setTimeout(resolve, ms)
    void over.then(() => {
      clearTimeout(timer)
      resolve()
    })
  })
}
