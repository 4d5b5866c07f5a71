// Uses every function of meldkit/laws that calls fast-check, on a correct and on a wrong subject.
// scripts/check/peers.mjs compiles and runs it beside each major version, as an ES module and as CommonJS.

import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import * as fc from 'fast-check'
import { addWinsSet, type Edit, eventual, type PnCounter, pnCounter } from 'meldkit'
import {
  assertLaws,
  assertReplicas,
  checkInvariant,
  checkLaws,
  healReplicas,
  histories,
  lawTests,
  replicaCommands,
  replicaSetup,
  type Write,
} from 'meldkit/laws'

const sum = (writes: readonly Write<number>[]): number => writes.reduce((total, { op }) => total + op, 0)
const apply = (edit: Edit<PnCounter>, by: number): unknown => edit.increment(by)
const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(30), apply, oracle: sum }
const capped = { ...counter, oracle: (writes: readonly Write<number>[]) => Math.min(20, sum(writes)) }

assertLaws(counter, { histories: 10 })
for (const test of lawTests(counter, { histories: 2 })) test.run()
const [issue] = checkLaws(capped, { histories: 20 }).issues
ok(issue)
match(issue.detail, /shows 21, expected 20/)
deepEqual(checkLaws(capped, { seed: issue.seed, path: issue.path }).issues[0]?.history, issue.history)

assertReplicas(counter, { runs: 10 })
throws(() => assertReplicas(capped), /shows 21, .*Repeat them with/s)

/** Checks a rule that no two names of a set are equal after `fold`. */
function uniqueness(input: fc.Arbitrary<string>, fold: (name: string) => string): string {
  return checkInvariant(
    { names: eventual(addWinsSet<string>()) },
    {
      operations: {
        add: {
          input,
          run: ({ names }, name, values) => [...values.names].map(fold).includes(fold(name)) || names.add(name),
        },
      },
      invariant: ({ names }) => new Set([...names].map(fold)).size === names.size,
      histories: 200,
      prefixMax: 20,
    },
  ).kind
}

const lower = (name: string): string => name.toLowerCase()
equal(uniqueness(fc.mixedCase(fc.emailAddress()), lower), 'violated')
equal(
  uniqueness(
    fc.string({ minLength: 8 }).map(name => `@${name}`),
    name => name.trim(),
  ),
  'violated',
)
equal(uniqueness(fc.uuid(), lower), 'holds')

/** fast-check's own runners take our arbitraries. They are asynchronous in version 5. */
async function checkRunners(): Promise<void> {
  equal((await fc.sample(histories(counter.edits), { numRuns: 3 })).length, 3)
  const property = fc.property(fc.commands(replicaCommands(counter)), commands => {
    const setup = replicaSetup(counter)
    fc.modelRun(() => setup, commands)
    healReplicas(setup)
  })
  await fc.assert(property, { numRuns: 10 })
}

void checkRunners()
