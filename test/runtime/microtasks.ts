/** Resolves after a long chain of microtasks. No timer runs meanwhile. */
export async function microtasks(): Promise<void> {
  for (let i = 0; i < 30; i++) await undefined
}
