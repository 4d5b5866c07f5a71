import { editorSuite } from './support/suite'

editorSuite('textarea')
