export const chromium: string | undefined
export function launchOptions(...more: string[]): { executablePath: string; args: string[] }
