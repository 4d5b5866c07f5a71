/** Both kinds of rich text. They share nearly all their code, so a store loads them together. */

export { richDocument } from '../sequences/rich-text/rich-document'
export { richText } from '../sequences/rich-text/rich-text'
