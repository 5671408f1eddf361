import { afterAll, expect, test } from "bun:test"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { watchSyncs } from "../../../../base/src/disk/testing.ts"
import { makeCertificateSet } from "../../../src/grpc/certificates/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-certificates-"))
afterAll(() => rmSync(root, { recursive: true }))

test("a certificate exists only after its key is on the disk", async () => {
  using syncs = watchSyncs()
  const folder = join(root, "tls")
  const make = () => makeCertificateSet(folder, { hosts: [], clients: [], days: 1 })
  syncs.failOnce(({ path }) => path.includes("server-key.pem"))
  await expect(make()).rejects.toThrow("EIO")
  expect(existsSync(join(folder, "server.pem"))).toBe(false)
  expect(await make()).toEqual(["server", "token"])
  expect(syncs.all.map(({ path }) => path)).toContainValues([root, folder])
})
