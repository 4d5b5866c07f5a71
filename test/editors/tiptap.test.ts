import { editorSuite } from './support/suite'

editorSuite('tiptap', ['page', 'rich', 'note'])
