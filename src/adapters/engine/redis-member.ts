/**
 * One Redis server as a member of a register: a CASPaxos acceptor of many keys, in a script that Redis runs as one
 * step.
 *
 * An acceptor must never forget what it has promised. So a server has a name that holds for one life of its process:
 * one that was restarted, empty or with an older state from its disk, is a stranger and refuses everything, and so does
 * a copy of it that has taken its place. Left out: how strangers become members (`redis-members.ts`).
 */
import type { AcceptorAnswer, AcceptorAsk } from '../../quorum/protocols/acceptor'
import { type Ballot, ballotOf, noBallot } from '../../quorum/protocols/ballot'
import type { CasState } from '../../quorum/protocols/cas-state'
import type { EngineDeadline, EngineOutcome } from '../../store/engine-adapter'
import type { RedisArgument, RedisLink, RedisReply } from './redis-link'

/** What a register of a key holds. */
export type RedisState = CasState<Uint8Array>

/** What a member is asked: as an acceptor, or only to show what it has accepted. */
export type RedisAsk = AcceptorAsk<RedisState> | { readonly kind: 'look' }
export type RedisAnswer =
  | AcceptorAnswer<RedisState>
  | { readonly kind: 'found'; readonly ballot: string; readonly value: RedisState | undefined }
  | { readonly kind: 'stranger' }

/**
 * Its name, what it promised and accepted by key, the values, and the counter below which it promises nothing for a new
 * key.
 */
export const memberKeys = ['member', 'promised', 'accepted', 'values', 'floor'].map(key => `meldkit:register:${key}`)
/** Where each member tells which key it has accepted something for. */
export const newsChannel = 'meldkit:register:news'

/** The name of a server with the life of its process: a restart makes another. */
export const identity = `
  local function identity(name)
    return name .. '/' .. redis.call('INFO', 'server'):match('run_id:(%x+)')
  end
`

/**
 * ARGV: the member's name, the key, what is asked, the ballot, the value, the next ballot; ballots as counter and
 * proposer.
 */
const script = `${identity}
  if redis.call('GET', KEYS[1]) ~= identity(ARGV[1]) then return {'stranger'} end
  local key, kind = ARGV[2], ARGV[3]
  local accepted = redis.call('HGET', KEYS[3], key) or ''
  if kind == 'look' then return {'found', accepted, redis.call('HGET', KEYS[4], key)} end

  -- Not with "<", which goes by the locale of the server.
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
  -- Also for who may not publish: what was accepted is accepted, and who watches looks now and then.
  redis.pcall('PUBLISH', '${newsChannel}', key)
  return {'accepted'}
`

/** Asks a member about one key. */
export async function askMember(
  link: RedisLink,
  name: string,
  key: string,
  ask: RedisAsk,
  deadline: EngineDeadline,
): Promise<EngineOutcome<RedisAnswer>> {
  const command = ['EVAL', script, memberKeys.length, ...memberKeys, name, key, ...argumentsOf(ask)]
  const outcome = await (ask.kind === 'look' ? link.read(command, deadline) : link.write(command, deadline))
  return outcome.kind === 'ok' ? { ...outcome, value: answerOf(outcome.value) } : outcome
}

function argumentsOf(ask: RedisAsk): readonly RedisArgument[] {
  if (ask.kind === 'look') return [ask.kind]
  const ballot = ballotText(ask.ballot)
  if (ask.kind === 'prepare') return [ask.kind, ballot]
  return [ask.kind, ballot, bytesOf(ask.value), ask.next === undefined ? ballot : ballotText(ask.next)]
}

function answerOf(reply: RedisReply): RedisAnswer {
  const [kind, ballot, value] = reply as readonly (Buffer | null)[]
  const state = value ? stateOf(value) : undefined
  switch (String(kind)) {
    case 'accepted':
      return { kind: 'accepted' }
    case 'refused':
      return { kind: 'refused', ballot: ballotFrom(String(ballot)) }
    case 'promised':
      return { kind: 'promised', accepted: ballotFrom(String(ballot)), value: state }
    case 'found':
      return { kind: 'found', ballot: String(ballot), value: state }
    default:
      return { kind: 'stranger' }
  }
}

const ballotText = ({ counter, proposer }: Ballot): string => `${counter} ${proposer}`

function ballotFrom(text: string): Ballot {
  const space = text.indexOf(' ')
  return space < 0 ? noBallot : ballotOf(Number(text.slice(0, space)), text.slice(space + 1))
}

const newline = 0x0a

/** A line of JSON with all but the value, whether there is one, then its bytes. */
export function bytesOf({ value, ...rest }: RedisState): Buffer {
  return Buffer.concat([Buffer.from(`${JSON.stringify([value !== undefined, rest])}\n`), value ?? Buffer.alloc(0)])
}

/** The state of such bytes. */
export function stateOf(bytes: Buffer): RedisState {
  const end = bytes.indexOf(newline)
  const [hasValue, rest] = JSON.parse(bytes.toString('utf8', 0, end)) as [boolean, Omit<RedisState, 'value'>]
  return { value: hasValue ? new Uint8Array(bytes.subarray(end + 1)) : undefined, ...rest }
}
