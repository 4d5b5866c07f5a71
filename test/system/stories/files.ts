// Finds the stories. A name has no ending.

import { readdirSync, readFileSync } from 'node:fs'

export const storyNames = readdirSync(import.meta.dirname).flatMap(file => /^(.+)\.story$/.exec(file)?.[1] ?? [])

export const pathOf = (name: string): string => `${import.meta.dirname}/${name}.story`

export const readStory = (name: string): string => readFileSync(pathOf(name), 'utf8')
