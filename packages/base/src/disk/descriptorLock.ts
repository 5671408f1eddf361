/**
 * File locks that belong to a single descriptor. An ordinary POSIX lock belongs to the process, and is lost when the
 * process closes any descriptor of the file, for example after copying the file. The locks in this module survive that.
 * They conflict with POSIX locks and with each other, even within one process or across containers, and they are
 * released when the process ends.
 *
 * - Linux: open file description locks, `F_OFD_SETLK`.
 * - macOS: the `O_EXLOCK` and `O_SHLOCK` flags of `open`, which always lock the whole file.
 * - Windows does not need this module, because its locks already belong to a handle.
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

/** A range of bytes in a file. A length of 0 extends the range to the end of the file. */
export interface ByteRange {
  readonly start: number
  readonly length: number
}

type Mode = "shared" | "exclusive"
/** `unavailable`: the system, the file system or the runtime has no such locks. */
type Refusal = "held" | "unavailable"

const wholeFile: ByteRange = { start: 0, length: 0 }

/**
 * Tries to lock a file without waiting. An exclusive lock creates the file if it is absent. Throws if the file cannot
 * be opened.
 */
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
    // Unlock explicitly before closing. A child process that is being spawned briefly shares the descriptor, and would
    // keep the lock alive.
    locks.unlock(fd)
    closeSync(fd)
  }
  return { fd, release }
}

/** The mode with which SQLite creates its files. */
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

/** Builds a `struct flock` in the layout of x64 and arm64, which are the architectures that Bun and Deno support. */
const flockOf = (type: number, { length, start }: ByteRange): Uint8Array =>
  new Uint8Array(BigInt64Array.of(BigInt(type), BigInt(start), BigInt(length), 0n).buffer)

const locksOfFcntl = (fcntl: Fcntl): LinuxLocks => ({
  lock: (fd, mode, range) => {
    if (fcntl(fd, linux.F_OFD_SETLK, flockOf(linux[mode], range)) === 0) return undefined
    // The cause cannot be read from `errno`, which the runtime may have overwritten. If a lock query succeeds, the file
    // system supports these locks, so the failure means that the lock is held.
    return fcntl(fd, linux.F_OFD_GETLK, flockOf(linux[mode], range)) === 0 ? "held" : "unavailable"
  },
  unlock: (fd) => void fcntl(fd, linux.F_OFD_SETLK, flockOf(linux.unlocked, wholeFile))
})

interface Addon {
  readonly tryLock: (fd: number, start: number, length: number, isExclusive: boolean) => void
  readonly unlock: (fd: number, start: number, length: number) => void
}

/**
 * This flag makes `dlopen` fail immediately if a symbol is missing, as happens on musl. With lazy binding, the process
 * would crash at the first call.
 */
const RTLD_NOW = 2

/**
 * Loads the lock functions for Node from the fs-native-extensions addon. Bun and Deno cannot use the addon, because it
 * calls libuv functions that they lack. The binary is loaded directly, because the package's own loader takes ten times
 * as long.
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
