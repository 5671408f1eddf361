import { join } from "node:path"

const main = join(import.meta.dir, "../../src/main.ts")

export const run = (...args: ReadonlyArray<string>) => {
  const { stdout, stderr, exitCode } = Bun.spawnSync([process.execPath, main, ...args])
  return { out: stdout.toString(), err: stderr.toString(), exitCode }
}
