/** The texts, lists and trees. They share most of their code, so a store loads them together. */

import { list } from '../sequences/list/list'
import { movableList } from '../sequences/list/movable-list'
import { richDocument } from '../sequences/rich-text/rich-document'
import { richText } from '../sequences/rich-text/rich-text'
import { text } from '../sequences/text/text'
import { tree } from '../sequences/tree/tree'

export const sequenceTypes = { list, movableList, richDocument, richText, text, tree } as const
