/** A short run with real processes and a few faults. `bun run chaos` runs longer ones. */
import { expect, test } from "bun:test"
import { existsSync } from "node:fs"
import { runChaos } from "../src/run.ts"

const testTimeoutMs = 600_000

test(
  "a short run with faults finds no errors and deletes its files",
  async () => {
    const lines: Array<string> = []
    const { broken, totals, directory } = await runChaos({
      seed: "test",
      seconds: 8,
      clients: 4,
      engines: ["sqlite", "rocksdb"],
      print: (line) => lines.push(line)
    })
    expect({ broken, lines }).toEqual({ broken: [], lines })
    expect(totals.join("\n")).toMatch(/faults: [1-9]/)
    expect(totals.join("\n")).toMatch(/operations: [1-9]/)
    expect(totals.join("\n")).toMatch(/serializability: .*committed [1-9]/)
    expect(existsSync(directory)).toBe(false)
  },
  testTimeoutMs
)
