// The kinds of rules, the guarantees and the client versions that `rule-table.test.ts` crosses, and a world for each
// cell.

import {
  bounded,
  causal,
  eventual,
  lwwMap,
  lwwRegister,
  orMap,
  quorum,
  register,
  type Schema,
  session,
  strong,
  struct,
  weak,
} from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { z } from 'zod'
import type { AnyEdit, Story } from '../../protocol/outbox/stories'
import type { OpenOptions } from '../../support/world/world'

export const guarantees = {
  eventual,
  causal,
  session,
  bounded: (type: AnyEdit) => bounded(type, { staleness: '5s' }),
  weak,
  strong,
  quorum,
}
type Guarantee = keyof typeof guarantees
const all = Object.keys(guarantees) as Guarantee[]

/** The guarantees that each kind of rule supports. */
export const supported = {
  'a field rule': all,
  canApply: all,
  'a write rule': all.filter(each => each !== 'weak'),
  'a read rule': ['eventual', 'causal', 'strong'] as Guarantee[],
}

const validatorOf = (...statuses: [string, ...string[]]) =>
  z
    .object({ owner: z.string(), status: z.enum(statuses), tags: z.array(z.string()).default([]) })
    .refine(({ owner }) => owner !== 'throws' || new URL(owner))

/** The server runs `equal`. Each version writes the last property of its records. */
const versions = {
  older: { validator: z.any(), properties: ['owner', 'note'] },
  equal: { validator: validatorOf('open'), properties: ['owner', 'note', 'color'] },
  newer: { validator: validatorOf('open', 'paid'), properties: ['owner', 'note', 'color', 'account'] },
}
type Version = keyof typeof versions

export interface Cell {
  readonly kind: keyof typeof supported
  readonly guarantee: Guarantee
  readonly client: Version
}

export const cells: readonly Cell[] = Object.entries(supported).flatMap(([kind, names]) =>
  names.flatMap(guarantee => Object.keys(versions).map(client => ({ kind, guarantee, client }) as Cell)),
)

export const hasMaps = ({ guarantee }: Cell): boolean => guarantee !== 'weak'
export const hasRegister = ({ kind }: Cell): boolean => kind === 'a field rule' || kind === 'canApply'
export const isAgreed = ({ guarantee }: Cell): boolean => guarantee === 'strong' || guarantee === 'quorum'

export function schemaOf(cell: Cell, version: Version): Schema {
  const declare = guarantees[cell.guarantee] as AnyEdit
  const { validator: schema, properties } = versions[version]
  const record = struct(Object.fromEntries(properties.map(name => [name, lwwRegister('')])))
  return {
    ...(hasMaps(cell) && { values: declare(lwwMap({ schema })), records: declare(orMap(record)) }),
    ...(hasRegister(cell) && { single: declare(register<unknown>(null, { schema })) }),
  }
}

/** Every rule allows a user only their own rows, and those without an owner. */
function guardOf({ kind }: Cell, schema: Schema): OpenOptions {
  const isOwn = (id: string, value: AnyEdit): boolean =>
    value?.values ? [...value.values()].every(row => isOwn(id, row)) : !value?.owner || value.owner === id
  if (kind === 'canApply')
    return { canApply: ({ from, data, value }) => data.every(name => isOwn(from.split(':')[0]!, value[name])) }
  const write = ({ user, before, after }: AnyEdit) => (isOwn(user.id, before) && isOwn(user.id, after)) || 'Not yours'
  const read = ({ user, row }: AnyEdit) => isOwn(user.id, row)
  const rule = { 'a field rule': write, 'a write rule': { write }, 'a read rule': { read } }[kind]
  return { rules: rulesOf(schema, Object.fromEntries(Object.keys(schema).map(name => [name, rule])) as never) }
}

export type Stage = ReturnType<typeof stageOf>

/** The schema of each version, and the guard of the server. */
export interface Program {
  readonly schemaOf: typeof schemaOf
  readonly guardOf: typeof guardOf
}

export function stageOf(w: Story, cell: Cell, program: Program = { schemaOf, guardOf }) {
  const disk = w.disk()
  let server: AnyEdit
  let devices = 0
  return {
    w,
    cell,
    property: versions[cell.client].properties.at(-1)!,
    /** Starts a server on the same disk, in place of the running one. `empty` has none of the fields. */
    async serve(version: Version | 'empty' = 'equal', options: OpenOptions = {}): Promise<AnyEdit> {
      if (server) await w.close(server)
      const schema = version === 'empty' ? {} : program.schemaOf(cell, version)
      server = await w.serve(schema, {
        disk,
        authorize: (_, { credentials: id }) => ({ user: { id }, write: true, strong: true }),
        ...program.guardOf(cell, schema),
        ...options,
      })
      return server
    },
    async join(id: string, options: OpenOptions = {}): Promise<AnyEdit> {
      const usual = { replica: `${id}:${++devices}`, credentials: id, members: ['server'], peers: [w.at.line()] }
      const store = await w.open(program.schemaOf(cell, cell.client), { ...usual, ...options })
      await w.pass(500)
      return store
    },
    /** Resolves to `ok`, or to the reason of the failure. A weak change has no answer, so the server's value counts. */
    async write(handle: AnyEdit, recipe: (edit: AnyEdit) => unknown): Promise<string> {
      const before = cell.guarantee === 'weak' && server.single.value
      // A quorum register has `write` instead, and a strong one `update`.
      const result = handle.change
        ? handle.change((edit: AnyEdit) => void recipe(edit))
        : recipe({ set: (value: unknown) => handle.write?.(value) ?? handle.update(() => value) })
      await w.pass(500)
      if (cell.guarantee === 'weak') return server.single.value === before ? 'not forwarded' : 'ok'
      const outcome: AnyEdit = await w.wait(isAgreed(cell) ? result : result.reached('accepted', { deadline: '10s' }))
      return outcome.kind === 'failed' ? outcome.reason : outcome.kind
    },
    async read(handle: AnyEdit): Promise<AnyEdit> {
      const { value }: AnyEdit = handle.read ? await w.wait(handle.read()) : handle
      return ['session', 'bounded'].includes(cell.guarantee) ? value.value : value
    },
  }
}
