// Plays each story, and compares the result with its file. docs/internals/stories.md explains how to record one.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { folder, pathOf, readStory, storyNames } from './files'
import { play } from './script'

test.each(storyNames)('%s', async name => {
  const { text, failures, strayComments } = play(readStory(name))
  // These come first, so that a new recording can neither accept a wrong result nor lose a comment.
  expect(failures, text).toEqual([])
  expect(strayComments, text).toEqual([])
  await expect(text).toMatchFileSnapshot(pathOf(name))
})

test('their page lists every story', () => {
  const page = readFileSync(`${folder}.md`, 'utf8')
  expect([...page.matchAll(/\]\(stories\/(.+?)\.story\)/g)].map(([, name]) => name)).toEqual(storyNames)
})

test('a result that differs from a `should` line is a failure', () => {
  const { failures } = play('ann sets cells.a=1\nann should show cells.a=2\nrun until server merges\n')
  expect(failures).toEqual([
    'ann should show cells.a=2, but found: cells.a=1',
    'run until server merges, but found: no such line',
  ])
})

test('a comment stays above its line in a new recording, and is reported once that line is removed', () => {
  const kept = 'ann connects\n    # Kept.\n    ann → server: follow\n'
  const { text, strayComments } = play(`${kept}    # Stray.\n    ann → server: hello\n`)
  expect(text).toBe(kept)
  expect(strayComments).toEqual(['# Stray.'])
})
