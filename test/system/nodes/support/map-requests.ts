// The registers of the node scenarios as rows of one strong map.

import { type Edit, lwwMap, type Value } from 'meldkit'
import { recording } from '../../../../src/guarantees/row-log/used-keys'
import { valueIn, withChange } from '../../../../src/guarantees/strong/register/field-data'
import type { RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import type { RegisterChange, StrongRequest } from '../../../../src/guarantees/strong/wire/messages'
import type { NodeReply } from '../../../../src/protocol/kernel/node-event'
import type { Request } from './cluster-request'

const Rows = lwwMap<readonly [value: number, padding: string]>()
export const mapField = { name: 'map', key: 'map', type: Rows }
const rows = { fields: [mapField] }

/** Long rows make a register save differences, and take a new snapshot after a few writes. */
const padded = (value: number) => [value, `${value}`.padEnd(600, '.')] as const

export function mapRequestOf(request: Extract<Request, { strong: string }>): StrongRequest {
  if ('read' in request) return { kind: 'read', key: 'map', rows }
  const recipe = (edit: Edit<typeof Rows>, now: Value<typeof Rows>) => {
    const isAllowed = 'write' in request || (now.get(request.strong)?.[0] ?? null) === request.cas[0]
    if (isAllowed) edit.set(request.strong, padded('write' in request ? request.write : request.cas[1]))
    return 'write' in request ? null : isAllowed
  }
  const change: RegisterChange = (before, _, used) => {
    let result: unknown
    const data = withChange(mapField, before, (edit, now) => {
      result = used ? recipe(recording(edit, used), recording(now, used)) : recipe(edit, now)
    })
    return { data, result }
  }
  return { kind: 'update', key: 'map', change, rows }
}

/** A read returns all rows, of which the history takes one. */
export function mapReply(reply: NodeReply): unknown {
  if (reply.kind !== 'data') return reply.kind === 'updated' ? reply.result : null
  const map = valueIn(mapField, reply.data as RegisterValue) as Value<typeof Rows>
  return Object.fromEntries([...map].map(([key, [value]]) => [key, value]))
}
