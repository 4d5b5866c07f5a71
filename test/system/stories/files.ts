// Finds the stories, which belong to the documentation. A name has no ending.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const folder = join(import.meta.dirname, '../../../docs/internals/stories')

export const storyNames = readdirSync(folder).flatMap(file => /^(.+)\.story$/.exec(file)?.[1] ?? [])

export const pathOf = (name: string): string => join(folder, `${name}.story`)

export const readStory = (name: string): string => readFileSync(pathOf(name), 'utf8')
