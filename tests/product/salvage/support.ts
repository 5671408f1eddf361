import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Shell } from "@reefkv/node"
import { Effect, Layer } from "effect"
import type { describeLoss } from "../../../packages/ctl/src/salvage/losses.ts"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { runWith } from "../../../packages/ctl/test/support/runCtl.ts"

export const scratch = () => {
  const root = mkdtempSync(join(tmpdir(), "reefkv-salvage-"))
  return {
    root,
    source: join(root, "source"),
    target: join(root, "target"),
    [Symbol.dispose]: () => rmSync(root, { recursive: true })
  }
}

export interface Report {
  readonly losses: ReadonlyArray<ReturnType<typeof describeLoss>>
  readonly unverified?: ReadonlyArray<ReturnType<typeof describeLoss>>
  readonly notes: ReadonlyArray<string>
}

/** Runs the command in this process. It rejects if no database was made. With `--data`, the command uses no address. */
export const salvage = async (source: string, target: string, ...flags: ReadonlyArray<string>): Promise<Report> => {
  const lines: Array<string> = []
  const printLine = (line: string) => Effect.sync(() => void lines.push(line))
  const shell = Layer.succeed(Shell, { ...Shell.defaultValue(), printLine })
  const outcome = await runWith(shell, usualAddress, "--json", "--data", source, "salvage", target, ...flags)
  if (typeof outcome === "string" && !outcome.includes("has all that was readable")) throw new Error(outcome)
  return JSON.parse(lines.join("\n"))
}

/** `change` may return a shorter file. */
export const changeFile = (path: string, change: (bytes: Buffer) => Buffer): void =>
  writeFileSync(path, change(readFileSync(path)))
