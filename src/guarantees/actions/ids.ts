/**
 * A call id is `<caller>/<number>`. A caller is `<random>.<start>`, with its start time in base 36. The start time
 * determines when a server may forget the caller. Each follow-up has its own caller, which starts with `~`.
 */

import { type OperationId, operationId } from '../../core/base/operation-id'

/** How long a store uses one caller. */
export const callerMs: number = 60 * 60 * 1000
/** How long a server remembers a caller after its start: 30 days for each of its calls. */
export const rememberedMs: number = 30 * 24 * 60 * 60 * 1000 + callerMs

const form = /^~?[\w-]{1,40}\.[\da-z]{1,10}\/[1-9]\d{0,14}$/

export const isCallId = (text: unknown): text is OperationId => typeof text === 'string' && form.test(text)

export const callerOf = (random: string, startMs: number): string => `${random}.${Math.ceil(startMs).toString(36)}`

export const startOf = (caller: string): number => Number.parseInt(caller.slice(caller.indexOf('.') + 1), 36)

export const followUpId = (instanceId: number, count: number, atMs: number): OperationId =>
  operationId(callerOf(`~${instanceId.toString(36)}-${count.toString(36)}`, atMs), 1)

/** Accepts a call or a caller. */
export const isFollowUp = (id: string): boolean => id.startsWith('~')
