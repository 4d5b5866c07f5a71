/** Both kinds of rich text. They share nearly all their code, so a store loads them together. */

import { richDocument } from '../sequences/rich-text/rich-document'
import { richText } from '../sequences/rich-text/rich-text'
import type { TypeModules } from './catalog'

/** The module that a store loads for either type. */
export const richTypes: TypeModules['richDocument'] & TypeModules['richText'] = { richDocument, richText }
