// The types of the Expo packages, which are not installed: see native.ts.

declare module 'expo-sqlite' {
  /** The examples of released versions compile against this too. */
  export interface SQLiteDatabase {
    execAsync(sql: string): Promise<void>
    runAsync(sql: string, ...values: unknown[]): Promise<unknown>
    getAllAsync<Row>(sql: string, ...values: unknown[]): Promise<Row[]>
    withTransactionAsync(task: () => Promise<void>): Promise<void>
    closeAsync(): Promise<void>
  }
  export function openDatabaseAsync(name: string): Promise<SQLiteDatabase>
}

declare module 'expo-crypto' {
  export const getRandomValues: typeof import('./native').getRandomValues
}

declare module 'react-native' {
  export const AppState: typeof import('./native').AppState
  export const Button: typeof import('./native').Button
}
