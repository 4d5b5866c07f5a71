// Stands in for expo-sqlite, expo-crypto and react-native, which need a device. vitest.config.ts maps their names to
// this file. The database is real SQLite (sql.js).

import { randomFillSync } from 'node:crypto'
import { createElement, type ReactElement } from 'react'
import { asExpo, loadSqlJs, type SqlJs } from '../../support/sqlite'

const files = new Map<string, SqlJs>()

export async function openDatabaseAsync(name: string): Promise<ReturnType<typeof asExpo>> {
  if (!files.has(name)) files.set(name, (await loadSqlJs())())
  return Object.assign(asExpo(files.get(name)!), { databasePath: name })
}

export const getRandomValues = <Numbers extends Uint8Array | Uint32Array>(into: Numbers): Numbers =>
  randomFillSync(into)

export const appStateListeners: ((state: string) => void)[] = []
export const AppState = {
  addEventListener: (_: 'change', listener: (state: string) => void) => appStateListeners.push(listener),
}

export const Button = ({ title, onPress }: { title: string; onPress: () => void }): ReactElement =>
  createElement('button', { type: 'button', onClick: onPress }, title)
