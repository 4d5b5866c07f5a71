/** Exports `list` and `movableList`. They share most of their code, so a store loads them together. */

import { list } from '../sequences/list/list'
import { movableList } from '../sequences/list/movable-list'
import type { TypeModules } from './catalog'

/** The module that a store loads for either type. */
export const lists: TypeModules['list'] & TypeModules['movableList'] = { list, movableList }
