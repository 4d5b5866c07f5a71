// Matchers for the facts in a message, so that its wording can change without a test failing.

import { expect } from 'vitest'

/** Matches a text that has all the facts, in this order. */
export function naming(...facts: readonly [string, ...string[]]): RegExp {
  return new RegExp(facts.map(fact => fact.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('.*'), 's')
}

/** Matches an error with this code, whose message has all the facts. For `toThrow`. */
export function errorNaming(code: string, ...facts: readonly [string, ...string[]]): Error {
  return expect.objectContaining({ code, message: expect.stringMatching(naming(...facts)) })
}
