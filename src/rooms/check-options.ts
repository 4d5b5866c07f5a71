/** Validates the options of a room server. */

import { checkValue } from '../codec/check-value'
import { isPlainObject } from '../codec/value'
import { duration } from '../core/base/duration'
import { invariant, kindOf, show } from '../core/base/error'
import { publicAddress } from '../core/base/public-address'
import { checkEngines, checkOptions, type StoreOptions } from '../store/options'
import { type ClientFilter, type RoomServerOptions, storeOptions } from './options'
import { ratesMin } from './rate-limits'

const hooks = [
  'exists',
  'authorize',
  'storage',
  'load',
  'save',
  'remove',
  'list',
  'onOpen',
  'onChange',
  'onClose',
  'onRefused',
  'onError',
] as const
const known: readonly (keyof RoomServerOptions)[] = [
  ...(['port', 'host', 'server', 'path', 'allowedOrigins', 'isOriginAllowed'] as const),
  ...(['bufferedBytesMax', 'connectionsMax', 'requestMs', 'rules', 'saveAfter', 'engine', 'address', 'idle'] as const),
  ...(['version', 'budget', 'rateLimits', 'feeds', 'actions', 'closeDeadline'] as const),
  ...hooks,
  ...storeOptions,
]

/** Returns the options that are passed on to the store of each room. */
export function storeOptionsOf(options: RoomServerOptions): StoreOptions {
  return Object.fromEntries(
    [...storeOptions, 'rules' as const].flatMap(name => (options[name] ? [[name, options[name]]] : [])),
  )
}

const check = (fact: boolean, message: string): void => invariant(fact, 'argument', () => `rooms: ${message}`)

/** Checks an option that is an object. Each of its properties is a number of at least the one in `least`. */
function checkNumbers(name: string, given: object | undefined, least: Readonly<Record<string, number>>): void {
  checkKeys(name, given, Object.keys(least))
  for (const [key, value] of Object.entries(given ?? {})) {
    const isValid = value === undefined || (typeof value === 'number' && value >= (least[key] as number))
    check(isValid, `${name}.${key} must be a number of at least ${least[key]}, got ${show(value)}.`)
  }
}

function checkKeys(name: string, given: object | undefined, keys: readonly string[]): void {
  const isValid = given === undefined || (isPlainObject(given) && Object.keys(given).every(key => keys.includes(key)))
  check(isValid, `${name} must be an object with ${keys.join(' or ')}, got ${show(given)}.`)
}

/**
 * Messages never show a value that may be a connection string.
 *
 * @throws InvariantError `argument`, also for a misspelt option: that could leave a server without `authorize`.
 */
export function checkRoomsOptions(options: RoomServerOptions): void {
  check(
    typeof options === 'object' && options !== null,
    `expected options such as { port: 8080 }, got ${kindOf(options)}.`,
  )
  for (const name of Object.keys(options) as (keyof RoomServerOptions)[])
    check(known.includes(name), `there is no option ${show(name)}. The options are ${known.join(', ')}.`)
  for (const name of hooks)
    check(
      options[name] === undefined || typeof options[name] === 'function',
      `${name} must be a function, got ${kindOf(options[name])}.`,
    )
  const { path = '', storage, load, save, engine, address, idle = 0, saveAfter = 0 } = options
  check(typeof path === 'string' && /^(\/[^?#]*)?$/.test(path), `path must look like "/rooms", got ${show(path)}.`)
  check(!load === !save, 'load and save belong together. Pass both.')
  check(
    [storage, save, engine].filter(Boolean).length <= 1,
    'storage, save and engine are alternatives. Pass only one.',
  )
  check(
    engine === undefined || engine?.capability === 'relay',
    'engine must come from redisRelay, natsRelay or postgresRelay.',
  )
  check(
    address === undefined || (/^wss?:\/\/[^/]+\/?$/.test(address) && URL.canParse(address)),
    `address must look like "ws://10.0.0.5:8080", without a path, got ${show(publicAddress(String(address)))}.`,
  )
  const { remove, version = '', budget, rateLimits, feeds = {}, closeDeadline = 0 } = options
  check(!remove || save !== undefined, 'remove belongs to load and save. A storage or an engine needs none.')
  check(typeof version === 'string', `version must be a string, got ${kindOf(version)}.`)
  check(
    isPlainObject(feeds),
    `feeds must be an object such as { sql: { fields, position, apply } }, got ${kindOf(feeds)}.`,
  )
  checkNumbers('budget', budget, { memoryBytesMax: 2 ** 20, bufferBytesMax: 2 ** 20 })
  checkKeys('rateLimits', rateLimits, ['user', 'room'])
  for (const scope of ['user', 'room'] as const) checkNumbers(`rateLimits.${scope}`, rateLimits?.[scope], ratesMin)
  for (const time of [idle, saveAfter, closeDeadline]) duration(time)
  const ofStores = storeOptionsOf(options)
  checkOptions({ ...ofStores, ...('actions' in options && { actions: options.actions }) })
  checkEngines(ofStores)
}

/** Returns a filter as plain data. @throws InvariantError `argument` */
export function checkedFilter(given: ClientFilter): ClientFilter {
  const keys = typeof given === 'object' && given !== null ? Object.keys(given) : ['']
  invariant(
    keys.every(key => key === 'room' || key === 'user'),
    'argument',
    () => {
      return `reauthorize: expected a filter such as { room: "board-7" } or { user: { id: "ann" } }, got ${show(given)}.`
    },
  )
  return checkValue(given)
}
