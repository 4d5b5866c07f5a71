/** A process of this benchmark. */
import { answer } from '../shared/answer'
import { newActions } from './actions'

answer(newActions())
