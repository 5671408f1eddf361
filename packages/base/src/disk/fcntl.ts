/** `fcntl` of the C library, through the foreign function interface of Bun or Deno. Node has none. */

/**
 * Calls `fcntl`, and returns -1 on failure. On macOS, `argument` must be null, because the C function is variadic and
 * macOS passes variadic arguments differently.
 */
export type Fcntl = (fd: number, command: number, argument: Uint8Array | null) => number

interface DenoRuntime {
  readonly dlopen: (name: string, symbols: object) => { readonly symbols: { readonly fcntl: Fcntl } }
}

/** Returns the name of the C library. glibc's name also works on musl, whose loader accepts it. */
const libraryName = (): string => (process.platform === "darwin" ? "/usr/lib/libSystem.B.dylib" : "libc.so.6")

const load = (): Fcntl | undefined => {
  if (process.versions["bun"] !== undefined) {
    const { dlopen } = process.getBuiltinModule("bun:ffi") as typeof import("bun:ffi")
    return dlopen(libraryName(), { fcntl: { args: ["i32", "i32", "ptr"], returns: "i32" } }).symbols.fcntl
  }
  // Deno must be 2.9 or later. In some earlier versions, the descriptors of `node:fs` are not operating system
  // descriptors.
  const [major = 0, minor = 0] = (process.versions["deno"] ?? "").split(".").map(Number)
  if (major < 2 || (major === 2 && minor < 9)) return undefined
  const { Deno } = globalThis as typeof globalThis & { readonly Deno: DenoRuntime }
  return Deno.dlopen(libraryName(), { fcntl: { parameters: ["i32", "i32", "buffer"], result: "i32" } }).symbols.fcntl
}

const loaded = new Map<string, Fcntl | undefined>()

/** Returns `fcntl`, or undefined on Node or if the runtime does not allow native calls. */
export const loadFcntl = (): Fcntl | undefined => {
  const name = libraryName()
  if (loaded.has(name)) return loaded.get(name)
  try {
    loaded.set(name, load())
  } catch {
    loaded.set(name, undefined)
  }
  return loaded.get(name)
}
