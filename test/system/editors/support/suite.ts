// Declares the browser tests of one editor.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { byDepth } from '../../../support/depth'
import { isFirefox } from './browser'
import { fuzz, type Scenario, scenarios, seeds } from './scenarios'
import type { Field } from './schema'
import { openStage, type Stage } from './stage'

/**
 * Runs all scenarios with drivers/<driver>.ts on the first field, and the fuzz test on each field. Returns a function
 * that adds a test for this editor alone. Any error in a page fails its test.
 */
export function editorSuite(driver: string, fields: readonly [Field, ...Field[]] = ['note']) {
  let stage: Stage
  beforeAll(async () => {
    stage = await openStage(driver)
  }, 300_000)
  afterAll(() => stage?.close())

  function scenario(name: string, run: Scenario, field = fields[0], tags: string[] = []): void {
    test(name, { timeout: 600_000, tags }, async () => {
      const room = await stage.room(field)
      try {
        await run(room)
      } finally {
        await room.close()
        expect.soft(stage.errors.splice(0), 'errors in the pages').toEqual([])
      }
    })
  }

  for (const [name, run] of Object.entries(scenarios)) scenario(name, run)
  // In Firefox, whole files take turns.
  const tags = isFirefox ? [] : ['search']
  // The fields differ only in code that is the same in every browser.
  for (const field of isFirefox && byDepth(true, false, false) ? fields.slice(0, 1) : fields)
    for (const seed of seeds)
      scenario(`fuzz ${seed}: random commands on the field ${field} end equal`, room => fuzz(room, seed), field, tags)
  return scenario
}
