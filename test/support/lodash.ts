// Some functions of lodash, which has no types of its own. Its index would load 600 files.

// @ts-expect-error
import untypedClone from 'lodash-es/clone.js'
// @ts-expect-error
import untypedCloneDeep from 'lodash-es/cloneDeep.js'
// @ts-expect-error
import untypedIsEqual from 'lodash-es/isEqual.js'
// @ts-expect-error
import untypedMerge from 'lodash-es/merge.js'

export const clone: <T>(value: T) => T = untypedClone
export const cloneDeep: <T>(value: T) => T = untypedCloneDeep
export const isEqual: (a: unknown, b: unknown) => boolean = untypedIsEqual
export const merge: <T>(target: object, source: T) => T = untypedMerge
