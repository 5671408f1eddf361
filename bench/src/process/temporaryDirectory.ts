import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

/** A new directory. It is also deleted if the benchmark is interrupted, because the data can be many gigabytes. */
export const temporaryDirectory = (parent = tmpdir()): Disposable & { readonly path: string } => {
  const path = mkdtempSync(join(resolve(parent), "reefkv-bench-"))
  const remove = (): void => {
    process.off("exit", remove)
    rmSync(path, { recursive: true, force: true, maxRetries: 5 })
  }
  process.once("exit", remove)
  return { path, [Symbol.dispose]: remove }
}
