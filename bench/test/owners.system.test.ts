import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { killOwners } from "../src/owners/owners.ts"

test.skipIf(process.platform !== "linux")("four processes on one directory lose nothing with its owners", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-owners-"))
  try {
    const { acknowledged, counter, failures, lost, rows } = await killOwners(directory, 2)
    expect(acknowledged).toBeGreaterThan(16)
    expect({ lost, failures, counter }).toEqual({ lost: 0, failures: [], counter: rows })
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
})
