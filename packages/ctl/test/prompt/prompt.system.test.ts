/** Lines that are typed at the prompt: how they are split, and what the tab key offers. */
import { expect, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { commandOf } from "@reefkv/node/testing"
import { Completions } from "effect/cli"
import { ctl } from "../../src/command.ts"
import { completeLine } from "../../src/prompt/completeLine.ts"
import { splitLine } from "../../src/prompt/splitLine.ts"

const programsTimeoutMs = 60_000

test("quotes keep spaces together, and backslashes stay", () => {
  expect(splitLine("put a 'b c' \"d\"e  ''")).toEqual(["put", "a", "b c", "de", ""])
  expect(splitLine("get a\\000\\377")).toEqual(["get", "a\\000\\377"])
  expect(splitLine("  ")).toEqual([])
  expect(splitLine("put a 'b")).toBeUndefined()
})

test("the tab key completes commands, their flags, and values of flags", () => {
  const complete = (line: string) => completeLine(Completions.fromCommand(ctl), line)
  expect(complete("sto")).toEqual([["stores ", "store "], "sto"])
  expect(complete("raft ")).toEqual([["region ", "log "], ""])
  expect(complete("regions --un")).toEqual([["--unwell "], "--un"])
  expect(complete("regions --top w")).toEqual([["written "], "w"])
  expect(complete("get city/")).toEqual([[], "city/"])
})

test(
  "lines from a pipe are run until one fails, with its exit code",
  () => {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-prompt-"))
    try {
      const main = join(import.meta.dir, "../../../../apps/ctl/src/main.ts")
      const run = (...lines: ReadonlyArray<string>) =>
        Bun.spawnSync([...commandOf(main), "prompt"], {
          cwd: directory,
          stdin: Buffer.from(`${lines.join("\n")}\n`, "latin1")
        })
      const failed = run("certs first --clients 'ada'", "certs second --clients ca", "certs third")
      expect(failed.stderr.toString()).toContain('error: --clients: "ca" cannot be the name of a client')
      expect(failed.exitCode).toBe(1)
      expect(readdirSync(directory)).toEqual(["first"])
      const unknown = run("certificates")
      expect(unknown.stderr.toString()).toContain("there is no command certificates")
      expect(unknown.exitCode).toBe(2)
      expect(run("", "certs B\xfccher").stderr.toString()).toContain("standard input, line 2: the text is not UTF-8")
      expect(readdirSync(directory)).toEqual(["first"])
    } finally {
      rmSync(directory, { recursive: true })
    }
  },
  programsTimeoutMs
)
