/**
 * A Redis server as a CASPaxos acceptor for many keys, implemented as an atomic Lua script.
 *
 * An acceptor must never forget a promise. So a member's name is tied to the `run_id` of its process. A restarted
 * server or a promoted replica may have lost data, and answers every request with `stranger`. `redis-members.ts` adds
 * and replaces members.
 */
import type { AcceptorAnswer, AcceptorAsk } from '../../quorum/protocols/acceptor'
import { type Ballot, ballotOf, noBallot } from '../../quorum/protocols/ballot'
import type { CasState } from '../../quorum/protocols/cas-state'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import type { RedisArgument, RedisLink, RedisReply } from './redis-link'
import { mapOk } from './requests'

/** The content of one key's register. */
export type RedisState = CasState<Uint8Array>

/** A Paxos request, or `look`, which reads the accepted value without a promise. */
export type RedisAsk = AcceptorAsk<RedisState> | { readonly kind: 'look' }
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
export async function askMember(
  link: RedisLink,
  name: string,
  key: string,
  ask: RedisAsk,
  deadline: EngineDeadline,
): Promise<EngineOutcome<RedisAnswer>> {
  const command = evalCommand(script, name, key, ...argumentsOf(ask))
  const outcome = await (ask.kind === 'look' ? link.read(command, deadline) : link.write(command, deadline))
  return mapOk(outcome, answerOf)
}

function argumentsOf(ask: RedisAsk): readonly RedisArgument[] {
  if (ask.kind === 'look') return [ask.kind]
  const ballot = ballotText(ask.ballot)
  if (ask.kind === 'prepare') return [ask.kind, ballot]
  return [ask.kind, ballot, bytesOf(ask.value), ballotText(ask.next ?? ask.ballot)]
}

function answerOf(reply: RedisReply): RedisAnswer {
  const [first, second, bytes] = reply as readonly (Buffer | null)[]
  const [kind, ballot, value] = [String(first), String(second), bytes ? stateOf(bytes) : undefined]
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
