/**
 * Small volumes for the stores, which a run can fill. They are mounted only in a private mount namespace, so no other process
 * sees them, and they vanish with the run. Its user namespace also lets strace attach to the run's own processes.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { cpSync, renameSync, rmdirSync, rmSync, statfsSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const unshare = ["--map-root-user", "--mount"]
const insideVariable = "CHAOS_HAS_OWN_MOUNTS"
const mountArgs = (directory: string): Array<string> => ["-t", "tmpfs", "-o", "size=192m", "none", directory]

export const hasOwnMounts = process.env[insideVariable] === "1"

/** Undefined if this machine can mount a volume on that directory. */
export const whyNoVolumes = (directory: string): string | undefined => {
  const { error, status, stderr } = spawnSync("unshare", [...unshare, "mount", ...mountArgs(directory)])
  return status === 0 ? undefined : `a volume cannot be mounted in a namespace: ${error?.message ?? `${stderr}`.trim()}`
}

/** Runs this program again in its own namespace, and returns its exit code. */
export const rerunWithOwnMounts = (): Promise<number> => {
  const child = Bun.spawn(["unshare", ...unshare, ...process.argv], {
    env: { ...process.env, [insideVariable]: "1" },
    stdio: ["ignore", "inherit", "inherit"]
  })
  process.on("exit", () => child.kill())
  return child.exited
}

export const mountVolume = (directory: string): void => {
  if (!hasOwnMounts) throw new Error("volumes are mounted only in a private mount namespace")
  execFileSync("mount", mountArgs(directory))
}

/** Leaves the volume's files in the directory. */
export const unmountVolume = (directory: string): void => {
  const copy = `${directory}.copy`
  cpSync(directory, copy, { recursive: true })
  execFileSync("umount", [directory])
  rmdirSync(directory)
  renameSync(copy, directory)
}

/** Another program's file takes all free space. The result deletes that file. */
export const fillVolume = (directory: string): (() => void) => {
  const path = join(directory, "other-program.log")
  const { blocks, bsize } = statfsSync(directory)
  try {
    writeFileSync(path, new Uint8Array(blocks * bsize))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error
  }
  return () => rmSync(path)
}
