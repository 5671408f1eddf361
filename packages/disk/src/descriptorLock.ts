/**
 * Locks that belong to one descriptor. A POSIX lock belongs to the process, which loses it when it closes any descriptor of the
 * file, for example after a copy. These locks stay, conflict with POSIX locks and with each other (also within a process, and
 * between containers), and end with the process.
 *
 * - Linux: open file description locks, `F_OFD_SETLK`.
 * - macOS: `O_EXLOCK` and `O_SHLOCK` of `open`, always on the whole file.
 * - Windows needs none: its locks belong to a handle anyway.
 */
import { closeSync, constants, openSync } from "node:fs"
import { dirname, join } from "node:path"
import { codeOf } from "./codeOf.ts"
import { type Fcntl, loadFcntl } from "./fcntl.ts"

export interface DescriptorLock {
  readonly fd: number
  /** Closes the descriptor, which also releases the POSIX locks of this process on the file. */
  readonly release: () => void
}

/** A length of 0 is everything from `start` on. */
export interface ByteRange {
  readonly start: number
  readonly length: number
}

type Mode = "shared" | "exclusive"
/** `unavailable`: the system, the file system or the runtime has no such locks. */
type Refusal = "held" | "unavailable"

const wholeFile: ByteRange = { start: 0, length: 0 }

/** Does not wait. An exclusive lock creates the file if it is absent. Throws if the file cannot be opened. */
export const lockDescriptor = (path: string, mode: Mode, range = wholeFile): DescriptorLock | Refusal => {
  const flags = mode === "shared" ? constants.O_RDONLY : constants.O_RDWR | constants.O_CREAT
  if (process.platform === "darwin") return lockOnMac(path, flags, mode)
  const locks = process.platform === "linux" ? linuxLocks() : undefined
  if (locks === undefined) return "unavailable"
  const fd = openSync(path, flags | linux.O_CLOEXEC, fileMode)
  const refusal = locks.lock(fd, mode, range)
  if (refusal !== undefined) {
    closeSync(fd)
    return refusal
  }
  const release = () => {
    // A child process that is being started shares the descriptor for a moment, and would keep the lock.
    locks.unlock(fd)
    closeSync(fd)
  }
  return { fd, release }
}

/** As SQLite creates its files. */
const fileMode = 0o644
const mac = { O_SHLOCK: 0x10, O_EXLOCK: 0x20, O_CLOEXEC: 0x100_0000 }
const linux = { O_CLOEXEC: 0o200_0000, F_OFD_GETLK: 36, F_OFD_SETLK: 37, shared: 0, exclusive: 1, unlocked: 2 }

const lockOnMac = (path: string, flags: number, mode: Mode): DescriptorLock | Refusal => {
  try {
    const lock = mode === "shared" ? mac.O_SHLOCK : mac.O_EXLOCK
    const fd = openSync(path, flags | lock | constants.O_NONBLOCK | mac.O_CLOEXEC, fileMode)
    return { fd, release: () => closeSync(fd) }
  } catch (cause) {
    if (codeOf(cause) === "EAGAIN") return "held"
    if (["ENOTSUP", "EOPNOTSUPP"].includes(codeOf(cause))) return "unavailable"
    throw cause
  }
}

interface LinuxLocks {
  readonly lock: (fd: number, mode: Mode, range: ByteRange) => Refusal | undefined
  readonly unlock: (fd: number) => void
}

let loaded: { readonly locks: LinuxLocks | undefined } | undefined

const linuxLocks = (): LinuxLocks | undefined => {
  if (loaded === undefined) {
    const isNode = process.versions["bun"] === undefined && process.versions["deno"] === undefined
    const fcntl = loadFcntl()
    loaded = { locks: isNode ? locksOfAddon() : fcntl && locksOfFcntl(fcntl) }
  }
  return loaded.locks
}

/** `struct flock` of x64 and arm64, the machines that Bun and Deno run on. */
const flockOf = (type: number, { length, start }: ByteRange): Uint8Array =>
  new Uint8Array(BigInt64Array.of(BigInt(type), BigInt(start), BigInt(length), 0n).buffer)

const locksOfFcntl = (fcntl: Fcntl): LinuxLocks => ({
  lock: (fd, mode, range) => {
    if (fcntl(fd, linux.F_OFD_SETLK, flockOf(linux[mode], range)) === 0) return undefined
    // The runtime may have changed `errno` by now. If the file system answers a query, it has these locks.
    return fcntl(fd, linux.F_OFD_GETLK, flockOf(linux[mode], range)) === 0 ? "held" : "unavailable"
  },
  unlock: (fd) => void fcntl(fd, linux.F_OFD_SETLK, flockOf(linux.unlocked, wholeFile))
})

interface Addon {
  readonly tryLock: (fd: number, start: number, length: number, isExclusive: boolean) => void
  readonly unlock: (fd: number, start: number, length: number) => void
}

/** Fails at once for a missing symbol, as on musl. Otherwise the process would end at the first call. */
const RTLD_NOW = 2

/**
 * Node's locks come from fs-native-extensions, which calls functions of libuv that Bun and Deno do not have. Its binary is loaded
 * directly: the package's own loader takes ten times as long.
 */
const locksOfAddon = (): LinuxLocks | undefined => {
  const addon = { exports: {} as Addon }
  try {
    const { resolve } = process.getBuiltinModule("node:module").createRequire(import.meta.url)
    const home = dirname(resolve("fs-native-extensions/package"))
    process.dlopen(addon, join(home, "prebuilds", `linux-${process.arch}`, "fs-native-extensions.node"), RTLD_NOW)
  } catch {
    return undefined
  }
  return {
    lock: (fd, mode, { length, start }) => {
      try {
        addon.exports.tryLock(fd, start, length, mode === "exclusive")
        return undefined
      } catch (cause) {
        return ["EAGAIN", "EACCES"].includes(codeOf(cause)) ? "held" : "unavailable"
      }
    },
    unlock: (fd) => addon.exports.unlock(fd, 0, 0)
  }
}
