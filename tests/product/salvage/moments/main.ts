/**
 * `bun tests/product/salvage/moments/main.ts [FLAGS] [NAME...]` lets an accident happen at each I/O call of each
 * background task, and exits with 1 if an outcome is wrong. It needs Linux and a C compiler.
 *
 * A case is named TASK/ENGINE/ACCIDENT/NUMBER, such as `shrink/sqlite/lost-write/7`. A shorter NAME selects all cases that
 * begin with it, and a part can be `*`. Without a NAME, all cases run.
 *
 *   --sample N  Runs only N cases of each task, engine and accident, and a lost write of each kind of page.
 *   --seed      Chooses that sample. The default is REEFKV_SEED, or 1.
 *   --list      Prints the cases with their calls, and runs none.
 *   --verbose   Prints the outcome of each case.
 */
import { execFileSync } from "node:child_process"
import { realpathSync } from "node:fs"
import { join } from "node:path"
import { withoutThreads } from "../../../../scripts/runTests.ts"
import { scratch } from "../support.ts"

using files = scratch()
const root = realpathSync(files.root)
const library = join(root, "disk.so")
execFileSync("cc", ["-std=c23", "-shared", "-fPIC", "-pthread", "-o", library, join(import.meta.dir, "disk.c")], {
  stdio: "inherit"
})
const sweep = Bun.spawn([process.execPath, join(import.meta.dir, "sweep.ts"), root, ...process.argv.slice(2)], {
  env: { ...process.env, ...withoutThreads, LD_PRELOAD: library },
  stdio: ["ignore", "inherit", "inherit"]
})
for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => sweep.kill(signal))
process.exitCode = await sweep.exited
