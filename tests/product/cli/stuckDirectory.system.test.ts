/** A stuck queue in the directory of an embedded database. */

import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-stuck-"))
afterAll(() => rmSync(folder, { recursive: true }))
const fax = queue("fax", { value: unchecked<string>() })

test("the status names it, while its program runs and afterwards", async () => {
  const directory = join(folder, "paused")
  const status = () => ctlAt(usualAddress, "--data", directory, "status")
  const stuck = /^The database works, but look at its queues\..*queue +"fax": paused, the oldest message has waited/s
  {
    await using db = await open(directory)
    expect(await status()).toBe("The directory has no continuous backup.")
    await db.in(fax).send("hello")
    await db.in(fax).pause()
    expect(await status()).toMatch(stuck)
  }
  expect(await status()).toMatch(stuck)
}, 60_000)

test("a long message that fails its checksum becomes a dead letter, and its group goes on", async () => {
  const directory = join(folder, "damaged")
  {
    await using db = await open(directory)
    for (const id of ["a", "b", "c"]) await db.in(fax).send(id.repeat(5_000), { id, group: "g" })
  }
  const file = join(directory, "store", "data.db")
  writeFileSync(file, readFileSync(file, "latin1").replaceAll("b".repeat(400), "x".repeat(400)), "latin1")
  await using db = await open(directory, { onEvent: () => {} })
  const got = []
  await new Promise((resolve) => db.in(fax).consume(({ id }) => got.push(id) === 2 && resolve(), { keepOrder: true }))
  expect([got, await Array.fromAsync(db.in(fax).dead())]).toMatchObject([["a", "c"], [{ id: "b" }]])
}, 60_000)
