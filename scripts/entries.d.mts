export declare const entries: Readonly<Record<string, string>>
export declare const moved: readonly string[]
export declare const command: string
export declare function distName(name: string): string
export declare function mapEntries<T>(pairOf: (name: string, source: string) => [string, T]): Record<string, T>
