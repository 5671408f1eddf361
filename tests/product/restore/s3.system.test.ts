/** Restores from a real S3 server, and the bad input that only such a server has. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { existsSync } from "node:fs"
import { logName } from "@reefkv/backup"
import { awaitCondition } from "@reefkv/node/testing"
import { type Minio, minioPath, startMinio, withMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { makePrograms } from "../backup/programs.ts"
import { look, order } from "../backup/shop.ts"
import { archiveOrders } from "./archived.ts"

const timeoutMs = 120_000

describe.skipIf(minioPath === undefined)(withMinio("a continuous backup in S3"), () => {
  let minio: Minio
  let to: string
  let at: Date
  beforeAll(async () => {
    minio = await startMinio()
    to = minio.location("shop")
    at = await archiveOrders({ to, s3: minio.s3 })
  }, timeoutMs)
  afterAll(() => minio.stop())

  test(
    "is restored to a time",
    async () => {
      await using db = await open(":memory:")
      await db.restore(to, { at, s3: minio.s3 })
      expect(await look(db)).toMatchObject({ rows: 2, counter: 2 })
    },
    timeoutMs
  )

  test(
    "wrong credentials and a missing bucket are errors, and never an empty archive",
    async () => {
      await using files = makePrograms()
      await using db = await open(":memory:")
      const cases = [
        [to, { secretAccessKey: "a-wrong-secret" }, "Check the credentials: the secret access key"],
        [to, { accessKeyId: "a-wrong-id" }, "Check the credentials: the access key id"],
        ["s3://no-such-bucket/shop", {}, "Create the bucket"]
      ]
      for (const [location, change, cause] of cases) {
        const s3 = { ...minio.s3, ...change }
        const opening = () => open(files.at("db"), { backup: { to: location, s3, restoreIfEmpty: true } })
        for (const call of [opening, () => db.restore(location, { at, s3 })]) {
          const { message } = await call().catch((error) => error)
          expect(message).toContain(cause)
          expect(message).not.toContain(s3.secretAccessKey)
        }
        expect(existsSync(files.at("db"))).toBe(false)
      }
      expect(await look(db)).toMatchObject({ rows: 0 })
    },
    timeoutMs
  )

  test(
    "a server that ignores conditions can be restored from, and gets no further object",
    async () => {
      const written = []
      await using proxy = Bun.serve({
        hostname: "127.0.0.1",
        port: 0,
        fetch: async (request) => {
          const { headers, method, url } = request
          const { pathname, search } = new URL(url)
          if (method === "PUT") written.push(pathname)
          return minio.request(pathname + search, {
            method,
            headers: { "accept-encoding": "identity", ...(headers.has("range") && { range: headers.get("range") }) },
            body: method === "PUT" ? await request.bytes() : undefined
          })
        }
      })
      const backup = { to, s3: { ...minio.s3, endpoint: proxy.url.origin }, restoreIfEmpty: true }
      const db = await open(":memory:", { backup, onEvent() {} })
      expect(await look(db)).toMatchObject({ counter: 3 })
      await expect(order(db)).rejects.toMatchObject({
        reason: "refused",
        message: expect.stringContaining("conditional writes")
      })
      const problem = await awaitCondition("the writer's refusal", async () => (await db.backupStatus()).problem)
      expect(problem).toContain("conditional writes")
      await expect(db.close()).rejects.toThrow("conditional writes")
      expect(written.filter((path) => !path.includes("/.probe-"))).toEqual([])
    },
    timeoutMs
  )

  test(
    "a changed object is named, and the directory gets no database",
    async () => {
      await using files = makePrograms()
      const backup = { to: minio.location("changed"), s3: minio.s3 }
      await archiveOrders(backup)
      // An early object may have nothing that the base lacks, and a restore would go around it.
      let last = 1
      while ((await minio.request(`/backups/changed/${logName(last + 1)}`, { method: "HEAD" })).ok) last++
      await minio.request(`/backups/changed/${logName(last)}`, { method: "PUT", body: "other bytes".repeat(10) })
      const opening = open(files.at("db"), { backup: { ...backup, restoreIfEmpty: true } })
      await expect(opening).rejects.toThrow(logName(last))
      expect(existsSync(files.at("db", "store"))).toBe(false)
    },
    timeoutMs
  )
})
