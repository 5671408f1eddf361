/** The I/O calls of this process, as the preloaded library of disk.c sees them. */
import { dlopen } from "bun:ffi"
import { readFileSync } from "node:fs"

const { symbols } = dlopen(process.env["LD_PRELOAD"]!, {
  watch: { args: ["cstring", "cstring", "cstring", "int", "cstring"] },
  unwatch: {},
  _exit: { args: ["int"] }
})

/** At a normal exit, RocksDB would try again to close the damaged stores of all cases. */
export const exitNow = (code: number): void => symbols._exit(code)

export interface Call {
  readonly type: "read" | "write" | "truncate" | "unlink" | "rename"
  /** The path within the watched directory. */
  readonly file: string
  readonly at: number
  readonly size: number
  /** The first eight bytes of a write. */
  readonly head: Buffer
  /** False for a read, and for a write of the bytes that the file already has. */
  readonly changes: boolean
  /** The type and the file, and the number of earlier calls with that key. They identify the call in another run. */
  readonly key: string
  readonly earlier: number
  readonly isHit: boolean
}

/** With `copyTo`, the directory is copied just before the call. Otherwise a read fails with EIO, and a write is lost. */
export interface Injection {
  readonly call: Call
  readonly copyTo?: string | undefined
}

const cString = (text = ""): Buffer => Buffer.from(`${text}\0`)

/** Returns the function that stops watching, and returns the calls. */
export const watch = (directory: string, injection?: Injection): (() => ReadonlyArray<Call>) => {
  const list = `${directory}.calls`
  const { earlier = 0, key } = injection?.call ?? {}
  symbols.watch(cString(directory), cString(list), cString(key), earlier, cString(injection?.copyTo))
  return () => {
    symbols.unwatch()
    const counts = new Map<string, number>()
    const lines = readFileSync(list, "utf8").split("\n").slice(0, -1)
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
