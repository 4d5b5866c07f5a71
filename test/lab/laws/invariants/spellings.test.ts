// `checkInvariant` tries other spellings of a string, but only those that its arbitrary can mean.
// @module-tag slow
// @module-tag search

import fc from 'fast-check'
import { addWinsSet, causal, lwwMap, register, strong } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byDepth } from '../../../support/depth'
import { isDistinct, must, names, rule } from './rules'

type Fold = (text: string) => string

const lower: Fold = text => text.toLowerCase()
const trim: Fold = text => text.trim()
const collapse: Fold = text => text.replace(/\s+/g, ' ')
const unaccent: Fold = text => text.normalize('NFD').replace(/\p{M}/gu, '')
const nfc: Fold = text => text.normalize('NFC')
const nfkc: Fold = text => text.normalize('NFKC')
const everything: Fold = text => unaccent(nfkc(lower(text))).replace(/\s/g, '')

const limits = { prefixMax: 20 }
const seeds = Array.from({ length: byDepth(1, 3, 20) }, (_, i) => i + 1)
const long = { minLength: 8, maxLength: 20 }
const text = fc.string(long)

/** No two names are equal after `fold`. A set merges exact repetitions, so only two spellings break this. */
function uniqueNames<Input>(input: fc.Arbitrary<Input>, fold: Fold, namesIn = (input: Input) => [String(input)]) {
  return rule(
    { taken: causal(addWinsSet<string>()) },
    {
      operations: {
        claim: {
          input,
          run({ taken }, given, values) {
            const wanted = namesIn(given)
            must(isDistinct([...values.taken, ...wanted].map(fold)))
            for (const name of wanted) taken.add(name)
          },
        },
      },
      invariant: ({ taken }) => isDistinct([...taken].map(fold)),
      ...limits,
    },
  )
}

describe.each(seeds)('seed %i', seed => {
  const letters = fc.array(fc.constantFrom(...'abcdefghijklmnopqrstuvwxyzé '), long).map(all => all.join(''))
  const padded = fc.tuple(fc.uuid(), fc.constantFrom('', ' ')).map(parts => parts.join(''))
  const nested = fc.record({ id: fc.uuid(), user: fc.record({ age: fc.nat(), aliases: fc.tuple(text, text) }) })

  test.each([
    ['case of an address', uniqueNames(fc.mixedCase(fc.emailAddress()), lower)],
    ['case of a pattern', uniqueNames(fc.stringMatching(/^[A-Z][a-zA-Z]{7,12}\d$/), lower)],
    [
      'case of a mapped string',
      uniqueNames(
        text.map(name => `${name}@example.com`),
        lower,
      ),
    ],
    ['case of an optional string', uniqueNames(fc.option(text), lower)],
    [
      'case of a chained string',
      uniqueNames(
        fc.nat(3).chain(n => fc.tuple(fc.constant(n), fc.string(long))),
        lower,
      ),
    ],
    ['case of a nested string', uniqueNames(nested, lower, ({ user }) => [user.aliases[1]])],
    ['case in a list', uniqueNames(fc.array(text, { maxLength: 3 }), lower, all => all)],
    ['case within a team', uniqueNames(fc.tuple(fc.uuid(), text), lower)],
    ['case of a JSON text', uniqueNames(fc.json(), lower)],
    ['outer spaces', uniqueNames(text, trim)],
    [
      'outer spaces of a filtered string',
      uniqueNames(
        text.filter(name => !name.includes('!')),
        trim,
      ),
    ],
    ['outer spaces of a padded id', uniqueNames(padded, trim)],
    ['outer spaces of joined letters', uniqueNames(letters, trim)],
    ['repeated spaces', uniqueNames(text.map(trim), collapse)],
    ['repeated spaces of a pattern', uniqueNames(fc.stringMatching(/^[a-z]{5,9} +[a-z]{5,9}$/), collapse)],
    ['accents of free text', uniqueNames(text, unaccent)],
    ['accents of joined letters', uniqueNames(letters, unaccent)],
    ['accents of graphemes', uniqueNames(fc.string({ ...long, unit: 'grapheme' }), unaccent)],
    ['Unicode composition', uniqueNames(fc.string({ ...long, unit: 'binary' }), nfc)],
    ['Unicode composition of free text', uniqueNames(text, nfc)],
    ['Unicode compatibility', uniqueNames(text, nfkc)],
  ])('uniqueness that ignores the %s needs a strong field', (_, check) => {
    expect(check({ seed })).toMatchObject({ kind: 'violated', cause: 'replication', needs: { taken: 'strong' } })
  })

  test.each<[string, fc.Arbitrary<unknown>, Fold]>([
    ['an enum', fc.constantFrom('draft', 'sent', 'paid'), everything],
    ['a UUID', fc.uuid(), everything],
    ['a ULID', fc.ulid(), everything],
    ['a mapped id', fc.nat().map(n => `user${n}`), everything],
    [
      'an id with a lenient inverse',
      fc.nat().map(
        n => `user${n}`,
        id => Number(String(id).slice(4)),
      ),
      everything,
    ],
    ['an IP address', fc.ipV6(), everything],
    ['a URL', fc.webUrl(), text => unaccent(trim(text))],
    ['a lowercase address', fc.emailAddress(), everything],
    ['a lowercase pattern', fc.stringMatching(/^[a-z]{3,9}$/), everything],
    ['a pattern without accents', fc.stringMatching(/^[a-zA-Z0-9 ]{3,9}$/), unaccent],
    ['a string that is lowercased', text.map(lower), lower],
    ['a string that is trimmed', text.map(trim), trim],
    ['a string that is filtered to ASCII', text.filter(name => /^[ -~]*$/.test(name)), unaccent],
  ])('%s has one spelling', (_, input, fold) => {
    const report = uniqueNames(input, fold)({ seed })
    expect(report.kind, report.story).toBe('holds')
  })

  test('two operations meet with two spellings', () => {
    const claiming = (field: 'users' | 'teams') => ({
      input: fc.mixedCase(fc.domain()),
      run(
        edits: Record<typeof field, { add(name: string): unknown }>,
        name: string,
        values: Record<typeof field | 'users' | 'teams', ReadonlySet<string>>,
      ) {
        must(![...values.users, ...values.teams].map(lower).includes(lower(name)))
        edits[field].add(name)
      },
    })
    const check = rule(
      { users: names(), teams: names() },
      {
        operations: { signUp: claiming('users'), found: claiming('teams') },
        invariant: ({ users, teams }) => [...users].every(a => [...teams].every(b => a === b || lower(a) !== lower(b))),
      },
    )
    expect(check({ ...limits, seed }).kind).toBe('violated')
  })

  test('a guard that compares exactly is blamed if the rule ignores case', () => {
    const check = rule(
      { users: strong(lwwMap<string>()) },
      {
        operations: {
          signUp: {
            input: fc.record({ id: fc.uuid(), team: fc.uuid(), name: text }),
            run({ users }, { id, team, name }, values) {
              must(!users.has(id) && ![...values.users.values()].includes(team + name))
              users.set(id, team + name)
            },
          },
        },
        invariant: ({ users }) => isDistinct([...users.values()].map(lower)),
      },
    )
    expect(check({ ...limits, seed })).toMatchObject({ kind: 'violated', cause: 'operations' })
  })

  test('a name of the initial content is respelled', () => {
    const check = rule(
      { owner: strong(register('superuser')), taken: names() },
      {
        operations: { claim: { input: text, run: ({ taken }, name, { owner }) => name === owner || taken.add(name) } },
        invariant: ({ owner, taken }) => ![...taken].map(lower).includes(owner),
      },
    )
    expect(check({ ...limits, seed })).toMatchObject({ kind: 'violated', cause: 'operations' })
  })

  test.each<[string, (name: string) => unknown, (name: string) => boolean]>([
    ['the invariant', () => {}, name => new TextEncoder().encode(name).length === name.length],
    ['an operation', name => (/^[ -~]*$/.exec(name) as RegExpExecArray)[0], () => true],
  ])('an accent alone is no violation if %s expects the ASCII of fc.string()', (_, inspect, isValid) => {
    const check = rule(
      { taken: names() },
      {
        operations: { claim: { input: text, run: ({ taken }, name) => [inspect(name), taken.add(name)] } },
        invariant: ({ taken }) => [...taken].every(isValid),
      },
    )
    expect(check({ ...limits, seed }).kind).toBe('holds')
  })
})
