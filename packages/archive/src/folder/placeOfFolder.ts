/** Tells apart folders with equal paths on different machines or in different containers. Source: proc_pid_mountinfo(5). */
import { createHash, randomUUID } from "node:crypto"
import { existsSync, readFileSync, realpathSync } from "node:fs"
import { hostname } from "node:os"
import { basename, dirname, join } from "node:path"
import { Result } from "effect"
import { mountPointOf } from "./mounts.ts"

const realPathOf = (path: string): string =>
  existsSync(path) || dirname(path) === path ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path))

/** Clones of a machine have equal host names and machine ids, but each running kernel has its own boot id. */
const describe = (folder: string): string => {
  const path = realPathOf(folder)
  const mounts = readFileSync("/proc/self/mountinfo", "utf8")
    .trim()
    .split("\n")
    .map((line) => line.split(" ").slice(2, 5))
    .filter(([, , point = ""]) => `${path}/`.startsWith(join(mountPointOf(point), "/")))
  return JSON.stringify([readFileSync("/proc/sys/kernel/random/boot_id", "utf8"), hostname(), mounts, path])
}

/**
 * Equal results mean the same folder, even if it was deleted and created again. Different results prove nothing: the result changes
 * with each boot, and with each call where `/proc` cannot be read.
 */
export const placeOfFolder = (folder: string): string => {
  // Deno would ask the user for the permission to read `/proc`.
  const known = "Deno" in globalThis ? undefined : Result.getOrUndefined(Result.try(() => describe(folder)))
  return createHash("sha256")
    .update(known ?? randomUUID())
    .digest("hex")
    .slice(0, 16)
}
