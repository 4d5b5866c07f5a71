// The types of the Expo packages, which are not installed: see native.ts.

declare module 'expo-sqlite' {
  export const openDatabaseAsync: typeof import('./native').openDatabaseAsync
}

declare module 'expo-crypto' {
  export const getRandomValues: typeof import('./native').getRandomValues
}

declare module 'react-native' {
  export const AppState: typeof import('./native').AppState
  export const Button: typeof import('./native').Button
}
