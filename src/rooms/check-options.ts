/** Validates the options of a room server. */

import { isPlainObject } from '../codec/value'
import { duration } from '../core/base/duration'
import { kindOf, show } from '../core/base/error'
import { publicAddress } from '../core/base/log-text'
import { checkEngines, checkOptions } from '../runtime/options'
import { checkArgument } from './errors'
import { type RoomServerOptions, storeOptions, storeOptionsOf } from './options'
import { ratesMin } from './rate-limits'

const hooks = [
  'exists',
  'authorize',
  'canApply',
  'storage',
  'load',
  'save',
  'remove',
  'list',
  'onOpen',
  'onChange',
  'onClose',
  'onRefused',
  'onRejected',
  'onError',
] as const
const known: readonly (keyof RoomServerOptions)[] = [
  'port',
  'host',
  'server',
  'path',
  'allowedOrigins',
  'isOriginAllowed',
  'bufferedBytesMax',
  'connectionsMax',
  'userConnectionsMax',
  'requestMs',
  'rules',
  'saveAfter',
  'engine',
  'address',
  'idle',
  'version',
  'budget',
  'rateLimits',
  'datagrams',
  'feeds',
  'actions',
  'closeDeadline',
  ...hooks,
  ...storeOptions,
]

/** Checks an option that is an object. Each of its properties is a number of at least the one in `least`. */
function checkNumbers(name: string, given: object | undefined, least: Readonly<Record<string, number>>): void {
  checkKeys(name, given, Object.keys(least))
  for (const [key, value] of Object.entries(given ?? {})) {
    const isValid = value === undefined || (typeof value === 'number' && value >= (least[key] as number))
    checkArgument(isValid, () => `${name}.${key} must be a number of at least ${least[key]}, got ${show(value)}.`)
  }
}

/** Checks an optional whole number. `Infinity` stands for no limit. */
export function checkCount(name: string, given: number | undefined, least: number): void {
  const isValid = given === undefined || given === Infinity || (Number.isInteger(given) && given >= least)
  checkArgument(isValid, () => `${name} must be a whole number of at least ${least}, got ${show(given)}.`)
}

function checkKeys(name: string, given: object | undefined, keys: readonly string[]): void {
  const isValid = given === undefined || (isPlainObject(given) && Object.keys(given).every(key => keys.includes(key)))
  checkArgument(isValid, () => `${name} must be an object with ${keys.join(' or ')}, got ${show(given)}.`)
}

/**
 * Messages never show a value that may be a connection string.
 *
 * @throws InvariantError `argument`, also for a misspelt option: that could leave a server without `authorize`.
 */
export function checkRoomsOptions(options: RoomServerOptions): void {
  checkArgument(
    typeof options === 'object' && options !== null,
    () => `expected options such as { port: 8080 }, got ${kindOf(options)}.`,
  )
  for (const name of Object.keys(options) as (keyof RoomServerOptions)[])
    checkArgument(known.includes(name), () => `there is no option ${show(name)}. The options are ${known.join(', ')}.`)
  for (const name of hooks)
    checkArgument(
      options[name] === undefined || typeof options[name] === 'function',
      () => `${name} must be a function, got ${kindOf(options[name])}.`,
    )
  const { path = '', storage, load, save, engine, address, idle = 0, saveAfter = 0 } = options
  checkArgument(
    typeof path === 'string' && /^(\/[^?#]*)?$/.test(path),
    () => `path must look like "/rooms", got ${show(path)}.`,
  )
  checkArgument(!load === !save, () => 'load and save belong together. Pass both.')
  checkArgument(
    [storage, save, engine].filter(Boolean).length <= 1,
    () => 'storage, save and engine are alternatives. Pass only one.',
  )
  checkArgument(
    engine === undefined || engine?.capability === 'relay',
    () => 'engine must come from redisRelay, natsRelay or postgresRelay.',
  )
  checkArgument(
    address === undefined || (/^wss?:\/\/[^/]+\/?$/.test(address) && URL.canParse(address)),
    () => `address must look like "ws://10.0.0.5:8080", without a path, got ${show(publicAddress(String(address)))}.`,
  )
  const { remove, version = '', budget, rateLimits, feeds = {}, closeDeadline = 0 } = options
  checkArgument(
    !remove || save !== undefined,
    () => 'remove belongs to load and save. A storage or an engine needs none.',
  )
  checkArgument(typeof version === 'string', () => `version must be a string, got ${kindOf(version)}.`)
  checkArgument(
    isPlainObject(feeds),
    () => `feeds must be an object such as { sql: { fields, position, apply } }, got ${kindOf(feeds)}.`,
  )
  checkArgument(
    options.datagrams === undefined || typeof options.datagrams?.accept === 'function',
    () => 'datagrams must come from datagramServer in meldkit/transport/webrtc.',
  )
  checkCount('userConnectionsMax', options.userConnectionsMax, 1)
  checkNumbers('budget', budget, { memoryBytesMax: 2 ** 20, bufferBytesMax: 2 ** 20 })
  checkKeys('rateLimits', rateLimits, ['user', 'room'])
  for (const scope of ['user', 'room'] as const) checkNumbers(`rateLimits.${scope}`, rateLimits?.[scope], ratesMin)
  for (const time of [idle, saveAfter, closeDeadline]) duration(time)
  const ofStores = storeOptionsOf(options)
  checkOptions({ ...ofStores, ...('actions' in options && { actions: options.actions }) })
  checkEngines(ofStores)
}
