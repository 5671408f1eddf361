/** Reads docs/guide/use.md on a machine of its own, with the package in ~/shop; guides.system.test.ts starts it there. */
import { expect, test } from "bun:test"
import { homedir } from "node:os"
import { join } from "node:path"
import { Reader } from "./Reader.ts"

const testTimeoutMs = 120_000

test(
  "embed it, use a cluster",
  async () => {
    const shop = join(homedir(), "shop")
    // Its server ends with the machine: a signal would only reach `npx`.
    const guide = new Reader("use.md", shop)
    for (const chapter of ["Embed it", "Use a cluster"]) {
      for (const { language, text } of guide.blocks(chapter)) {
        if (language === "sh") {
          await guide.runCommands(text, shop)
          continue
        }
        const promised = Array.from(text.matchAll(/^\/\/ → (.*)$/gm), ([, line = ""]) => `${line}\n`)
        expect(promised).not.toEqual([])
        expect(await guide.runProgram(text)).toBe(promised.join(""))
      }
    }
  },
  testTimeoutMs
)
