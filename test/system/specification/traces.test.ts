import { test } from 'vitest'
import { followSchedule } from './traces'

test.each([1, 2, 3])('the nodes follow the specification, and agree in the end (seed %i)', seed => {
  followSchedule(seed)
})
