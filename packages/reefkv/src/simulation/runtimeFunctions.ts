/** Helpers that look up functions of Node, Bun and Deno. Any object on a path may be missing in this runtime. */

export const at = (holder: object | undefined, ...path: ReadonlyArray<string>): object | undefined =>
  path.reduce((object, name) => (object === undefined ? undefined : Reflect.get(object, name)), holder)
export const builtin = (name: string, ...path: ReadonlyArray<string>) => at(process.getBuiltinModule(name), ...path)
export const words = (text: string): Array<string> => text.split(" ")

export const namesOf = (holder: object | undefined, pattern: RegExp): Array<string> =>
  Object.getOwnPropertyNames(holder ?? {}).filter((name) => pattern.test(name))
export const methodsOf = (holder: object | undefined): Array<string> => namesOf(holder, /^(?!constructor$)[a-z]/)

/**
 * Returns the names of the asynchronous functions, which are recognized by having a twin whose name ends with `Sync`.
 */
export const asyncTwinsIn = (holder: object | undefined): Array<string> =>
  namesOf(holder, /Sync$/).map((name) => name.slice(0, -"Sync".length))
