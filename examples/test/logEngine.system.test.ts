import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { testEngine } from "reefkv/engine/testing"
import { engineFactory } from "../engine/logEngine.ts"

testEngine(engineFactory, { test })

const directory = mkdtempSync(join(tmpdir(), "reefkv-log-"))
afterAll(() => rmSync(directory, { recursive: true }))

test("the log is rewritten without old values, and a damaged log is refused", async () => {
  const path = join(directory, "data.log")
  const engine = await engineFactory.openPlain({ directory })
  engine.write([{ type: "put", key: Uint8Array.of(1), value: new Uint8Array(5_000_000) }])
  for (const byte of [1, 2]) {
    engine.write([{ type: "put", key: Uint8Array.of(byte), value: Uint8Array.of(byte) }])
    await engine.sync()
  }
  await engine.close()
  expect(statSync(path).size).toBeLessThan(100)
  const reopened = await engineFactory.openPlain({ directory })
  expect([1, 2].map((byte) => reopened.get(Uint8Array.of(byte))?.[0])).toEqual([1, 2])
  await reopened.close()

  const whole = readFileSync(path)
  for (let at = 0; at < whole.length; at++) {
    for (const damaged of [whole.subarray(0, at), whole.with(at, whole[at]! ^ 1)]) {
      writeFileSync(path, damaged)
      await expect(engineFactory.openPlain({ directory })).rejects.toThrow("is corrupt")
    }
  }
})
