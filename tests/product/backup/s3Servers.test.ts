/** S3 servers and proxies with known faults, behind a replaced `fetch`. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { randomBytes } from "node:crypto"
import { checkDurableArchive, createOrRecognize, keepBackup, openArchive } from "@reefkv/backup"
import { parseBackupReport } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { TestClock } from "effect/testing"
import { OverlapProbe } from "../../../packages/backup/src/archive/s3/OverlapProbe.ts"
import { partBytes } from "../../../packages/backup/src/archive/s3/upload.ts"
import { BackupAlarm, statusOf } from "../../../packages/reefkv/src/backup/BackupAlarm.ts"
import { dayMs, inWorld, keysAt, problemOf, startWriter } from "../writerWorld.ts"

afterEach(() => mock.restore())

/** Time stands still, so no timeout or repetition depends on the load. */
const run = (effect) => Effect.runPromise(Effect.provide(effect, TestClock.layer()))
const refusal = (status: number, code: string) => new Response(`<Error><Code>${code}</Code></Error>`, { status })
const stored = (body = "") => new Response(body, { headers: { etag: '"1"' } })

/** `answers` are for the overlapping uploads, in turn. */
const fakeS3 = (answers: ReadonlyArray<number> = [], bytesMax = Infinity, mayOverwrite = true) => {
  const objects = new Map<string, Uint8Array>()
  const requests: Array<string> = []
  let uploads = 0
  spyOn(globalThis, "fetch").mockImplementation(async (url, { body, headers, method }) => {
    const { pathname, searchParams } = new URL(url)
    const name = pathname.replace("/bucket/", "")
    requests.push(method)
    if (body?.length > bytesMax) return refusal(413, "TooLarge")
    if (searchParams.has("uploads")) return stored("<Result><UploadId>1</UploadId></Result>")
    if (searchParams.has("uploadId")) return stored("<CompleteMultipartUploadResult/>")
    if (name === "") {
      const entry = objects.has("log/1") ? "<Contents><Key>log/1</Key><Size>1</Size></Contents>" : ""
      return stored(`<ListBucketResult>${entry}</ListBucketResult>`)
    }
    if (method === "GET") return objects.has(name) ? stored(objects.get(name)) : refusal(404, "NoSuchKey")
    if (method === "DELETE") return new Response(null, { status: objects.delete(name) ? 204 : 200 })
    if (!mayOverwrite && !headers.has("if-none-match")) return refusal(403, "AccessDenied")
    const isTaken = headers.has("if-none-match") && objects.has(name)
    const status = name.startsWith(".probe-overlap-") ? answers[uploads++ % answers.length] : isTaken ? 412 : 200
    if (status !== 200) return refusal(status, status === 503 ? "SlowDown" : "Refused")
    objects.set(name, body)
    return stored()
  })
  const s3 = { endpoint: "http://127.0.0.1:1", accessKeyId: "id", secretAccessKey: "secret" }
  // Each start has another key.
  const start = () => run(openArchive({ location: "s3://bucket", s3, key: randomBytes(32) }, {}))
  return { objects, requests, start }
}
const [atomic, racy] = [
  [200, 412, 409, 412],
  [200, 403, 200, 429]
]

test.each([
  ["is atomic", atomic, true],
  ["throttles some uploads", [429, 200, 503, 429], true],
  ["limits their size", [413, 413, 413, 413], true],
  ["throttles all uploads", [429, 429, 503, 503], false],
  ["fails some uploads", [200, 403, 400, 501], false]
])("a server that %s is accepted", async (_, answers, isSaved) => {
  const { objects, start } = fakeS3(answers)
  const archive = await start()
  await run(Effect.andThen(checkDurableArchive(archive), archive.overlapCheck.checkExisting))
  expect(archive.overlapCheck.warning()).toBeUndefined()
  expect([...objects.keys()]).toEqual([".probe-conditions", ".probe-progress"])
  expect(String(objects.get(".probe-progress"))).toBe(isSaved ? "passed" : "attempt 1")
})

test.each([
  ["has no result", [429], true, [8, 8, 8, 2]],
  ["cannot save its result", atomic, false, [3, 3]]
])("a probe that %s is not repeated at every start", async (_, answers, mayOverwrite, requestCounts) => {
  const { requests, start } = fakeS3(answers, Infinity, mayOverwrite)
  for (const count of requestCounts) {
    await run((await start()).overlapCheck.checkExisting)
    expect(requests.splice(0)).toHaveLength(count)
  }
})

for (const call of ["finish", "flush"])
  test(
    `a check that fills the line gives way to ${call}`,
    inWorld(function* ({ archive, store }) {
      const line = Semaphore.makeUnsafe(1)
      const overlapCheck = { checkNew: () => Effect.void, checkExisting: line.withPermit(Effect.never), warning() {} }
      const create = (name, content) => line.withPermit(archive.create(name, content))
      const backup = yield* keepBackup({
        ...{ archive: { ...archive, create, overlapCheck }, connect: Effect.succeed(store.endpoint), keepMs: dayMs },
        ...{ source: "option", writer: "test", onNotice() {} }
      })
      yield* Effect.delay(store.write({ a: "1" }), 1_000)
      expect([yield* backup[call], yield* keysAt(archive)]).toEqual([undefined, { a: "1" }])
    })
  )

test.each([true, false])("a check that fills the line ends without a flush if commits are durable: %p", (isDurable) =>
  inWorld(function* ({ archive, store }) {
    let isChecking = false
    const check = Effect.suspend(() => {
      isChecking = true
      return Effect.never
    })
    const checkExisting = Effect.ensuring(
      check,
      Effect.sync(() => (isChecking = false))
    )
    yield* keepBackup({
      archive: { ...archive, overlapCheck: { checkNew: () => Effect.void, checkExisting, warning() {} } },
      ...{ connect: Effect.succeed(store.endpoint), keepMs: dayMs, isDurable },
      ...{ source: "option", writer: "test", onNotice() {} }
    })
    yield* Effect.sleep(1_500)
    expect(isChecking).toBe(true)
    yield* Effect.sleep(1_500)
    expect(isChecking).toBe(!isDurable)
  })()
)

test(
  "a running backup removes the objects of interrupted checks",
  inWorld(function* ({ archive, store }) {
    const ages: Array<number> = []
    const removeLeftovers = (ageMs) => Effect.sync(() => ages.push(ageMs))
    const overlapCheck = { checkNew: () => Effect.void, checkExisting: Effect.void, removeLeftovers, warning() {} }
    yield* keepBackup({
      ...{ archive: { ...archive, overlapCheck }, connect: Effect.succeed(store.endpoint), keepMs: dayMs },
      ...{ source: "option", writer: "test", onNotice() {} }
    })
    yield* Effect.sleep(10_000)
    expect(new Set(ages)).toEqual(new Set([dayMs]))
  })
)

test(
  "the check of a new archive on a slow line does not count against the time of the first flush",
  inWorld(function* ({ archive, store }) {
    const send = ({ body }) => (body?.length > 1_000 ? Effect.never : Effect.undefined)
    const overlapCheck = new OverlapProbe({ settings: {}, send })
    const slowStart = yield* Effect.cached(Effect.sleep(6_000))
    const create = (name, content) =>
      Effect.andThen(name.startsWith("log/") ? slowStart : Effect.void, archive.create(name, content))
    overlapCheck.checkExisting = Effect.void
    yield* store.write({ a: "1" })
    const backup = yield* keepBackup({
      ...{ archive: { ...archive, create, overlapCheck }, connect: Effect.succeed(store.endpoint), keepMs: dayMs },
      ...{ source: "option", writer: "test", onNotice() {} }
    })
    expect(yield* backup.finish).toBeUndefined()
    expect(yield* keysAt(archive)).toEqual({ a: "1" })
  })
)

test.each([
  ["is slow", 0, "flushed"],
  ["accepts two uploads", 2, "two overlapping uploads"]
])("the first flush of a cluster does not wait for the check of a server that %s", (_, successes, expected) =>
  inWorld(function* ({ archive, store }) {
    const upload = (body) => (body[0] < successes ? Effect.succeed("created") : Effect.never)
    const send = ({ body }) => (body?.length > 1_000 ? upload(body) : Effect.undefined)
    const overlapCheck = new OverlapProbe({ settings: {}, send })
    overlapCheck.checkExisting = Effect.void
    const backup = yield* keepBackup({
      ...{ archive: { ...archive, overlapCheck }, connect: Effect.succeed(store.endpoint), keepMs: dayMs },
      ...{ source: "option", writer: "test", hasRemoteFlushes: true, onNotice() {} }
    })
    expect((yield* backup.flush) ?? "flushed").toContain(expected)
    expect(overlapCheck.uploadMs).toBeLessThan(500)
  })()
)

test("a new archive stays refused after two successes, until a restart finds a better server", async () => {
  const { start } = fakeS3([...atomic, ...atomic, ...racy, ...atomic])
  const archive = await start()
  expect((await run(Effect.flip(checkDurableArchive(archive)))).reason).toBe("unsupported")
  await inWorld(function* (world) {
    const writer = yield* startWriter(world.store, { ...world.archive, overlapCheck: archive.overlapCheck })
    expect(yield* problemOf(writer)).toContain("two overlapping uploads")
  })()
  await run(checkDurableArchive(await start()))
})

test.each([
  [racy, true, 1],
  [[200, 200, 412, 412], true, 1],
  [atomic, false, 3]
])("an existing archive is probed once, and a restart only reads the verdict: %j", async (answers, warns, rounds) => {
  const { objects, requests, start } = fakeS3(answers)
  objects.set("log/1", new Uint8Array(1))
  const first = `GET GET PUT ${"PUT PUT PUT PUT DELETE ".repeat(rounds)}PUT`
  for (const expected of warns ? [`${first} DELETE`, "GET"] : [first, "GET GET"]) {
    const archive = await start()
    requests.length = 0
    await run(archive.overlapCheck.checkExisting)
    expect([requests.join(" "), archive.overlapCheck.warning() !== undefined]).toEqual([expected, warns])
  }
})

test("a process that saves its passed check late does not erase the failure that another has found", async () => {
  const { objects, start } = fakeS3([...atomic, ...atomic, ...atomic, ...racy, ...atomic, ...atomic, ...atomic])
  const [late, other] = [await start(), await start()]
  await run(late.overlapCheck.checkNew(1_000))
  await run(Effect.andThen(other.overlapCheck.checkExisting, late.overlapCheck.checkExisting))
  const warningAtStart = async () => {
    const { overlapCheck } = await start()
    await run(overlapCheck.checkExisting)
    return overlapCheck.warning()
  }
  expect(await warningAtStart()).toContain("delete .probe-overlap")
  objects.delete(".probe-overlap")
  expect(await warningAtStart()).toBeUndefined()
})

test("durable is refused for an existing archive whose server fails the check, or has failed it before", async () => {
  const { objects, start } = fakeS3([...racy, ...atomic])
  objects.set("log/1", new Uint8Array(1))
  for (const _ of ["probes", "reads the verdict"]) {
    expect((await run(Effect.flip(checkDurableArchive(await start())))).message).toContain("durable is refused")
  }
  mock.restore()
  const repaired = fakeS3(atomic)
  repaired.objects.set("log/1", new Uint8Array(1))
  await run(checkDurableArchive(await repaired.start()))
})

test(
  "a durable database sends nothing more once its server has failed a later check",
  inWorld(function* ({ archive, store }) {
    let warning: string | undefined
    const overlapCheck = { checkNew: () => Effect.void, checkExisting: Effect.void, warning: () => warning }
    const backup = yield* keepBackup({
      ...{ archive: { ...archive, overlapCheck }, connect: Effect.succeed(store.endpoint), keepMs: dayMs },
      ...{ source: "option", writer: "test", isDurable: true, onNotice() {} }
    })
    expect(yield* backup.flush).toBeUndefined()
    warning = "unsafe"
    yield* store.write({ a: "1" })
    expect([yield* backup.flush, yield* keysAt(archive)]).toEqual(["durable is refused, because unsafe", {}])
  })
)

for (const warning of ["unsafe", undefined]) {
  test(
    `an existing archive keeps working if its check ${warning ? "has a finding" : "hangs"}`,
    inWorld(function* ({ archive, store }) {
      const old = yield* startWriter(store, archive)
      yield* Effect.andThen(old.flush, old.close)
      const overlapCheck = { checkExisting: warning ? Effect.void : Effect.never, warning: () => warning }
      const notices: Array<string> = []
      const backup = yield* keepBackup({
        ...{ archive: { ...archive, overlapCheck }, connect: Effect.succeed(store.endpoint), keepMs: dayMs },
        ...{ source: "option", writer: "test", onNotice: ({ message }) => notices.push(message) }
      })
      yield* store.write({ a: "1" })
      expect([yield* backup.finish, yield* keysAt(archive)]).toEqual([undefined, { a: "1" }])
      const status = statusOf(parseBackupReport(backup.report()), "cluster")
      expect([status.problem, status.warning, notices[0]]).toEqual([undefined, warning, warning])
      const events: Array<string> = []
      const alarm = new BackupAlarm(({ type }) => events.push(type))
      for (const nowMs of [0, 1]) alarm.check(status, nowMs)
      expect(events).toEqual([...(warning ? ["backup-warning"] : []), "backup-current"])
    })
  )
}

test(
  "the log objects of a transaction with large values are smaller than a part",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.write({ a: randomBytes(3_500_000), b: randomBytes(5_500_000) })
    yield* writer.flush
    const megabytes = [...archive.objects.values()].map(({ length }) => Math.floor(length / 1e6))
    expect(megabytes.filter(Boolean).sort()).toEqual([3, 5])
  })
)

test.each([
  [Infinity, "PUT"],
  [partBytes, "PUT POST PUT PUT POST"]
])("a larger log object is sent in parts only if the server refuses it whole: %d", async (bytesMax, expected) => {
  const { requests, start } = fakeS3([], bytesMax)
  expect(await run(createOrRecognize(await start(), "log/1", Buffer.alloc(partBytes + 1)))).toBe("own")
  expect(requests.join(" ")).toBe(expected)
})
