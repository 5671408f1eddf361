/** `fcntl` of the C library, through the foreign function interface of Bun or Deno. Node has none. */

/** Returns -1 after a failure. The function is variadic, so on macOS, which passes such arguments differently, only with null. */
export type Fcntl = (fd: number, command: number, argument: Uint8Array | null) => number

interface DenoRuntime {
  readonly dlopen: (name: string, symbols: object) => { readonly symbols: { readonly fcntl: Fcntl } }
}

/** musl's loader answers to the name of glibc too. */
const libraryName = (): string => (process.platform === "darwin" ? "/usr/lib/libSystem.B.dylib" : "libc.so.6")

const load = (): Fcntl | undefined => {
  if (process.versions["bun"] !== undefined) {
    const { dlopen } = process.getBuiltinModule("bun:ffi") as typeof import("bun:ffi")
    return dlopen(libraryName(), { fcntl: { args: ["i32", "i32", "ptr"], returns: "i32" } }).symbols.fcntl
  }
  // In some earlier versions the numbers of `node:fs` are not descriptors of the system.
  const [major = 0, minor = 0] = (process.versions["deno"] ?? "").split(".").map(Number)
  if (major < 2 || (major === 2 && minor < 9)) return undefined
  const { Deno } = globalThis as typeof globalThis & { readonly Deno: DenoRuntime }
  return Deno.dlopen(libraryName(), { fcntl: { parameters: ["i32", "i32", "buffer"], result: "i32" } }).symbols.fcntl
}

const loaded = new Map<string, Fcntl | undefined>()

/** Undefined on Node, and if the runtime does not allow the call. */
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
