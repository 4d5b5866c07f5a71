// @vitest-environment happy-dom

import { describe, expect, test } from 'vitest'
import { drivers } from './editors'
import { laws } from './laws'
import { faultsOf } from './run'

describe.each(Object.keys(drivers) as (keyof typeof drivers)[])('%s', editor => {
  describe.each(Object.entries(laws))('%s', (_, cases) => {
    for (const each of cases)
      test(each[0], async ({ skip }) => {
        for (const names of ['ab', 'ba']) expect((await faultsOf(each, editor, names)) ?? skip(), names).toEqual([])
      })
  })
})
