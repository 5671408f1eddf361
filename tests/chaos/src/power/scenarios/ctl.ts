import { ok } from "node:assert"
import { join } from "node:path"

const program = join(import.meta.dirname, "../../../../../apps/ctl/src/main.ts")

/** Runs `reefkv ctl`. Rejects with its output if it fails. */
export const ctl = async (...args: ReadonlyArray<string>): Promise<void> => {
  const child = Bun.spawn([process.execPath, program, ...args], { stderr: "pipe" })
  const output = await Promise.all([child.stdout.text(), child.stderr.text()])
  ok((await child.exited) === 0, `ctl ${args.join(" ")}: ${output.join("")}`)
}
