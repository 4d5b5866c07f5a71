import { editorSuite } from './support/suite'

editorSuite('prosemirror', ['page', 'rich', 'note'])
