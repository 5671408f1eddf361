import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { Clock, Effect, Stream } from "effect"
import { readWhole } from "../../../src/archive/chunks.ts"
import { openArchive } from "../../../src/archive/openArchive.ts"
import { partBytes } from "../../../src/archive/s3/upload.ts"
import { type Minio, minioPath, startMinio, withMinio } from "../../../src/archive/testing/minio.ts"
import { after, archiveContract, bytes, failureOf, namesOf, pattern, run, textOf } from "../contract.ts"

const timeoutMs = 90_000

describe.skipIf(minioPath === undefined)(withMinio("an archive on a real S3 server"), () => {
  let minio: Minio
  let archives = 0
  const open = (options = {}, prefix = `shop ${++archives}/é`) =>
    run(openArchive({ location: minio.location(prefix), ...options }, minio.env))
  const uploadsOf = async (key: string) =>
    (await (await minio.request(`/backups?uploads&prefix=${key}`)).text()).split("<Upload>").length - 1

  beforeAll(async () => {
    minio = await startMinio()
  }, timeoutMs)
  afterAll(() => minio?.stop())

  archiveContract(open, 2 * partBytes + 1000)

  test(
    "an encrypted object of exactly one part has no plain bytes on the server",
    async () => {
      const archive = await open({ key: "ab".repeat(32) }, "secret")
      const content = Buffer.alloc(partBytes - 53 - 32 * 16, "plain text ")
      await run(archive.create("a", content))
      const stored = Buffer.from(await (await minio.request("/backups/secret/a")).arrayBuffer())
      expect([stored.length, stored.includes("plain text")]).toEqual([partBytes, false])
      expect(content.equals(await run(readWhole(archive, "a")))).toBe(true)
      expect(await run(Stream.runCollect(archive.list("")))).toEqual([{ name: "a", bytes: partBytes }])
    },
    timeoutMs
  )

  test(
    "a list continues over pages, and ignores an archive whose prefix begins alike",
    async () => {
      const archive = await open({}, "pages")
      // The hidden objects fill the first page, whose size is the limit.
      for (const name of [".a", ".b", "c", "d", "e"]) await run(archive.create(name, bytes("x")))
      await run((await open({}, "pages2")).create("f", bytes("x")))
      expect(await namesOf(archive, "", { limit: 2 })).toEqual(["c", "d"])
      expect(await namesOf(archive)).toEqual(["c", "d", "e"])
    },
    timeoutMs
  )

  test(
    "a failed upload removes its parts, and those of a killed process are removed when they are old",
    async () => {
      const archive = await open({}, "parts")
      const source = after(pattern(partBytes + 1), Effect.fail("no source"))
      expect(await failureOf(archive.create("a", source))).toBe("no source")
      expect(await uploadsOf("parts/a")).toBe(0)
      await minio.request("/backups/parts/a?uploads", { method: "POST" })
      await run(archive.removeUnfinished("a", 3_600_000))
      expect(await uploadsOf("parts/a")).toBe(1)
      await run(archive.removeUnfinished("a", 0))
      expect(await uploadsOf("parts/a")).toBe(0)
    },
    timeoutMs
  )

  test(
    "a wrong region and a wrong clock are corrected",
    async () => {
      const archive = await open({ s3: { region: "us-west-2" } })
      const late = (effect) =>
        Effect.clockWith((clock) => {
          const currentTimeMillis = Effect.sync(() => Date.now() - 3_600_000)
          return Effect.provideService(
            effect,
            Clock.Clock,
            Object.create(clock, { currentTimeMillis: { value: currentTimeMillis } })
          )
        })
      expect(await run(late(archive.create("a", bytes("x"))))).toBe("created")
      expect(await textOf(archive, "a")).toBe("x")
    },
    timeoutMs
  )

  test(
    "wrong credentials and a missing bucket are named, and never look like an empty archive",
    async () => {
      const cases = [
        [
          { s3: { ...minio.s3, secretAccessKey: "wrong-secret" } },
          "denied",
          /SignatureDoesNotMatch.*secret access key/
        ],
        [{ s3: { ...minio.s3, accessKeyId: "wrong-id" } }, "denied", /InvalidAccessKeyId/],
        [{ location: "s3://missing/a" }, "invalid", /NoSuchBucket/]
      ] as const
      for (const [options, reason, message] of cases) {
        const archive = await open(options)
        const calls = [
          readWhole(archive, "a"),
          Stream.runDrain(archive.list("")),
          archive.create("a", pattern(2_000_000))
        ]
        for (const call of calls) {
          const error = await failureOf(call)
          expect([error.reason, error.message]).toEqual([reason, expect.stringMatching(message)])
          for (const secret of ["wrong-", minio.s3.secretAccessKey, minio.s3.accessKeyId]) {
            expect(Bun.inspect(error)).not.toContain(secret)
          }
        }
      }
    },
    timeoutMs
  )

  test(
    "a server that is killed is unreachable, and has its objects after a restart",
    async () => {
      const archive = await open()
      await run(archive.create("a", bytes("x")))
      await minio.kill()
      const error = await failureOf(readWhole(archive, "a"))
      expect([error.reason, error.message]).toEqual(["unreachable", expect.stringContaining(minio.s3.endpoint)])
      await minio.restart()
      expect(await textOf(archive, "a")).toBe("x")
    },
    timeoutMs
  )
})
