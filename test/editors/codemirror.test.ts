import { editorSuite } from './support/suite'

editorSuite('codemirror')
