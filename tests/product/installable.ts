/** The two forms in which users get the package: its tarball, and a git repository. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { quickRuntime } from "../../scripts/runTests.ts"

/** Returns the command's standard output. */
export const run = (command: ReadonlyArray<string>, cwd: string, env: Record<string, string> = {}): string => {
  const { exitCode, stderr, stdout } = Bun.spawnSync([...command], { cwd, env: { ...process.env, ...env } })
  if (exitCode !== 0) throw new Error(`${command.join(" ")} failed:\n${stdout}\n${stderr}`)
  return stdout.toString()
}

let tarball: Buffer | undefined

/**
 * Writes the tarball into the folder, and returns its path. It is built once for all test files that run in one process. The
 * processes of one run pass it on through the file TEST_TARBALL.
 */
export const writeTarball = (folder: string): string => {
  const path = join(folder, "reefkv.tgz")
  const shared = process.env["TEST_TARBALL"]
  if (shared !== undefined && existsSync(shared)) tarball ??= readFileSync(shared)
  if (tarball === undefined) {
    const built = join(folder, "package")
    run(
      [process.execPath, join(import.meta.dir, "../../packages/reefkv/scripts/build.ts"), built],
      folder,
      quickRuntime
    )
    run([process.execPath, "pm", "pack", "--quiet", "--filename", path], built)
    tarball = readFileSync(path)
    if (shared !== undefined) {
      writeFileSync(`${shared}.${process.pid}`, tarball)
      renameSync(`${shared}.${process.pid}`, shared)
    }
  } else writeFileSync(path, tarball)
  return path
}

/** Commits the files as they are now, so that changes are tested before they are committed. Returns the URL to install. */
export const writeRepository = (folder: string): string => {
  const repository = join(folder, "repository")
  run(["git", "init", "--quiet", "--bare", repository], folder)
  // Each clone would look for deltas and compress the files, which takes longer than copying them.
  for (const setting of ["core.compression", "pack.window"]) run(["git", "config", setting, "0"], repository)
  const user = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
  const git = ["git", `--git-dir=${repository}`, "--work-tree=.", ...user]
  const workspace = join(import.meta.dir, "../..")
  run([...git, "add", "--all"], workspace)
  run([...git, "commit", "--quiet", "--no-gpg-sign", "--message", "all files"], workspace)
  return `git+${pathToFileURL(repository)}`
}
