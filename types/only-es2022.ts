// The types of a dependency can bring a newer `lib` with them, and so allow it in all of src/. This file then fails.

type Lacks<Type, Name> = Extract<keyof Type, Name> extends never ? true : false
type All<Checks extends readonly true[]> = Checks

export type OnlyEs2022 = All<
  [
    Lacks<unknown[], 'findLast' | 'toSorted' | 'with'>,
    Lacks<ArrayConstructor, 'fromAsync'>,
    Lacks<ArrayBuffer, 'transfer'>,
    Lacks<Uint8Array, 'toBase64'>,
    Lacks<string, 'isWellFormed'>,
    Lacks<ObjectConstructor, 'groupBy'>,
    Lacks<MapConstructor, 'groupBy'>,
    Lacks<Map<unknown, unknown>, 'getOrInsert'>,
    Lacks<Set<unknown>, 'union'>,
    Lacks<SetIterator<unknown>, 'toArray'>,
    Lacks<PromiseConstructor, 'withResolvers' | 'try'>,
    Lacks<RegExpConstructor, 'escape'>,
    Lacks<ErrorConstructor, 'isError'>,
  ]
>
