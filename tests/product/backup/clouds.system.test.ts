/** Roles, functions for credentials and servers without conditional writes, with stand-ins on loopback. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { startStandIn } from "../../../packages/backup/src/archive/testing/standIn.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-clouds-"))
afterAll(() => rmSync(root, { recursive: true }))
const rows = collection("rows", { key: [Number], value: unchecked() })
const to = "s3://backups/shop"
const accessTo = ({ credentials, endpoint }) => ({ s3: { endpoint, credentials } })
const countIn = async (aws) => {
  await using copy = await open()
  await copy.restore(to, accessTo(aws))
  return await copy.in(rows).count()
}

test.each(["refused", "ignored"])("where conditions are %s, only a manual backup is made", async (conditions) => {
  await using aws = startStandIn(conditions)
  const db = await open(join(root, conditions), { backup: { to, ...accessTo(aws) }, onEvent() {} })
  while (!(await db.backupStatus()).problem?.includes("conditional writes")) await Bun.sleep(20)
  expect([...aws.objects.keys()].filter((name) => !name.includes(".probe"))).toEqual([])
  await db.in(rows).put([1], "one")
  await expect(db.close()).rejects.toThrow(/may lack acknowledged writes.*conditional writes/)
  await using other = await open()
  await other.in(rows).put([1], "one")
  await other.backup(to, accessTo(aws))
  expect(await countIn(aws)).toBe(1)
})

test("the thread of a node calls the application's function for credentials", async () => {
  await using aws = startStandIn()
  const [host] = freeAddresses(1)
  await using db = await open(join(root, "node"), {
    cluster: { host, peers: host },
    backup: { to, ...accessTo(aws) },
    onEvent() {}
  })
  while ((await db.backupStatus()).state !== "following") await Bun.sleep(20)
  aws.rotate()
  await db.in(rows).put([1], "one")
  await db.close()
  expect(await countIn(aws)).toBe(1)
})
