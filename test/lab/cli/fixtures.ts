// The folder of the modules and histories that tests pass to the command.

import { join } from 'node:path'
import { root } from '../../support/source'

export const fixtures = join(root, 'test', 'lab', 'cli', 'fixtures')
