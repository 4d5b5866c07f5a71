import type { LaunchOptions } from 'playwright'

export const firefox: string | undefined
export function firefoxOptions(preferences?: LaunchOptions['firefoxUserPrefs']): LaunchOptions
