/** The I/O calls of this process, as the preloaded library of disk.c sees them. */
import { dlopen } from "bun:ffi"
import { spyOn } from "bun:test"
import * as fs from "node:fs"

const { symbols } = dlopen(process.env["LD_PRELOAD"]!, {
  watch: { args: ["cstring", "cstring", "cstring", "int", "cstring"] },
  unwatch: {},
  fails_open: { args: ["cstring"], returns: "int" },
  _exit: { args: ["int"] }
})

/** At a normal exit, RocksDB would try again to close the damaged stores of all cases. */
export const exitNow = (code: number): void => symbols._exit(code)

export interface Call {
  readonly type: "open" | "read" | "write" | "truncate" | "unlink" | "rename"
  /** The path within the watched directory. */
  readonly file: string
  readonly at: number
  readonly size: number
  /** The first eight bytes of a write. */
  readonly head: Buffer
  /** False for an open or a read, and for a write of the bytes that the file already has. */
  readonly changes: boolean
  /** The type and the file, and the number of earlier calls with that key. They identify the call in another run. */
  readonly key: string
  readonly earlier: number
  readonly isHit: boolean
}

/**
 * With `copyTo`, the directory is copied just before the call. Otherwise a read fails with EIO, a write is lost, and
 * an open fails with EMFILE, as do all later opens.
 */
export interface Injection {
  readonly call: Call
  readonly copyTo?: string | undefined
}

const cString = (text = ""): Buffer => Buffer.from(`${text}\0`)

// Bun opens files without the C library.
for (const name of ["openSync", "readFileSync", "writeFileSync", "readdirSync", "copyFileSync"] as const) {
  const real = Reflect.get(fs, name)
  const spy = spyOn(fs, name).mockImplementation((path, ...rest) => {
    // The spy would keep the content of every file.
    spy.mockClear()
    if (typeof path !== "string" || symbols.fails_open(cString(path)) === 0) return real(path, ...rest)
    throw Object.assign(new Error(`EMFILE: too many open files, open '${path}'`), { code: "EMFILE" })
  })
}

/** Returns the function that stops watching, and returns the calls. */
export const watch = (directory: string, injection?: Injection): (() => ReadonlyArray<Call>) => {
  const list = `${directory}.calls`
  const { earlier = 0, key } = injection?.call ?? {}
  symbols.watch(cString(directory), cString(list), cString(key), earlier, cString(injection?.copyTo))
  return () => {
    symbols.unwatch()
    const counts = new Map<string, number>()
    const lines = fs.readFileSync(list, "utf8").split("\n").slice(0, -1)
    return lines.map((line) => {
      const [key, type, file, at, size, head, changes, isHit] = line.split("\t")
      const call = {
        key,
        type: type as Call["type"],
        file,
        at: Number(at),
        size: Number(size),
        head: Buffer.from(head, "hex")
      }
      const earlier = counts.get(key) ?? 0
      counts.set(key, earlier + 1)
      return { ...call, earlier, changes: changes === "1", isHit: isHit === "1" }
    })
  }
}
