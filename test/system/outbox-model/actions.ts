// The actions of the model. Each run of one gets a number, which it writes to a strong and to an eventual field. A
// server that crashes before its write runs the action again, so only the numbers in the strong field count.

import { addWinsSet, eventual, lwwMap, strong } from 'meldkit'
import { action, actionsOf, type Store } from 'meldkit/store'
import { z } from 'zod'
import { plans } from './app-schedule'
import type { History } from './history'
import { kinds } from './kinds'
import type { Field } from './schedule'
import { countsOf } from './tokens'

/** `ledger` counts each run, follow-up and `orElse`. */
export const actionFields = { ledger: strong(lwwMap<number>()), runs: eventual(addWinsSet<number>()) }
export const withActionFields = (store: object) => store as Store<typeof actionFields>

export const otherRoom = 'other'
const plannedFailure = 'The action fails as planned.'

const Work = z.object({ call: z.number(), plan: z.enum(plans), afterMs: z.number() })
const Entry = z.object({ key: z.string(), isRefused: z.boolean() })

export const actionsFor = (schema: object, fields: readonly Field[], history: History, nowMs: () => number) =>
  actionsOf<typeof actionFields, string | { readonly name: string }>(schema as typeof actionFields)({
    work: action(Work, ({ user, now, edit, value, later }, { call, plan, afterMs }) => {
      const number = history.runs.length + 1
      const tokensOf = ({ name, kind }: Field) => countsOf(kinds[kind]!.tokens(Reflect.get(value, name) as never))
      const seen = new Map(fields.map(field => [field.name, tokensOf(field)]))
      const made = history.calls[call - 1]!
      const name = typeof user === 'string' ? user : user.name
      history.runs.push({ number, call: made, atMs: nowMs(), seen })
      history.log(`  run ${number} of call ${call}`)
      if (name !== made.instance.user) history.find('wrong user', `call ${call} runs as ${name}`)
      edit.ledger.set(`run ${number}`, 1)
      edit.runs.add(number)
      if (plan === 'throw') throw new Error(plannedFailure)
      if (plan !== 'nothing')
        later({
          action: 'enter',
          args: { key: `follow-up ${number}`, isRefused: plan === 'refused' },
          at: now + afterMs,
          orElse: { action: 'enter', args: { key: `orElse ${number}`, isRefused: false } },
          ...(plan !== 'here' && { room: otherRoom }),
        })
      return number
    }),
    enter: action(Entry, ({ edit, room }, { key, isRefused }) => {
      history.log(`  ${key} ${isRefused ? 'throws' : 'runs'} in ${room}`)
      if (isRefused) throw new Error(plannedFailure)
      edit.ledger.set(key, (edit.ledger.get(key) ?? 0) + 1)
    }),
  })

export type ModelActions = ReturnType<typeof actionsFor>
