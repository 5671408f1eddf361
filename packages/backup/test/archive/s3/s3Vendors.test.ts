/** What the manuals of Amazon S3 and Cloudflare R2 ask of a client. */
import { describe, expect, spyOn, test } from "bun:test"
import { Clock, Duration, Effect, Latch } from "effect"
import { checkConditions } from "../../../src/archive/checkConditions.ts"
import { readWhole } from "../../../src/archive/chunks.ts"
import { openArchive } from "../../../src/archive/openArchive.ts"
import { attemptsMax } from "../../../src/archive/s3/Bucket.ts"
import { partBytes } from "../../../src/archive/s3/upload.ts"
import { answer, credentials, refusal, scriptedS3, stored } from "../scriptedS3.ts"

const opening = ({ endpoint }, s3: object, environment = {}) =>
  openArchive({ location: "s3://bucket/shop", s3: { endpoint, ...s3 } }, environment)

test.each(["first", "second"])("a small upload is repeated after two seconds, and the %s may answer", async (which) => {
  const twoSeconds = Latch.makeUnsafe(false)
  const responses = []
  const stall = (response) => {
    responses.push(response)
    twoSeconds.openUnsafe()
  }
  using s3 = await scriptedS3(stall, (second, request) => stored(which === "first" ? responses[0] : second, request))
  const sleep = (time) => (Math.round(Duration.toMillis(time)) === 2_000 ? twoSeconds.await : Effect.never)
  const upload = Effect.clockWith((clock) =>
    Effect.provideService(
      s3.archive.create("a", Uint8Array.of(1)),
      Clock.Clock,
      Object.create(clock, { sleep: { value: sleep } })
    )
  )
  expect(await Effect.runPromise(upload)).toBe("created")
  expect(s3.requests.map(({ headers }) => headers["if-none-match"])).toEqual(["*", "*"])
})

test("the first check of conditions waits a second after a 429, and a later check writes once", async () => {
  const taken = refusal(412, "PreconditionFailed")
  using s3 = await scriptedS3(stored, refusal(429, "TooManyRequests"), taken, taken)
  await s3.run(checkConditions(s3.archive))
  expect([s3.requests.length, s3.pausesMs[0]]).toEqual([3, 1_000])
  await s3.run(checkConditions(s3.archive))
  expect(s3.requests.map(({ path }) => path)).toEqual(Array(4).fill("/bucket/shop/.probe-conditions"))
})

test.each([
  [{ serverSideEncryption: "AES256" }, {}, "AES256,"],
  [{ kmsKeyId: "alias/a" }, {}, "aws:kms,alias/a"],
  [{}, { REEFKV_S3_SERVER_SIDE_ENCRYPTION: "aws:kms:dsse", REEFKV_S3_KMS_KEY_ID: "b" }, "aws:kms:dsse,b"]
])("only the requests that begin an object ask for encryption: %j %j", async (options, environment, sent) => {
  const begun = answer(200, "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>")
  const completed = answer(200, "<CompleteMultipartUploadResult/>")
  using s3 = await scriptedS3(stored, begun, stored, completed, refusal(404, "NoSuchKey"))
  const archive = await s3.run(opening(s3, { ...credentials, ...options }, environment))
  for (const bytes of [1, partBytes]) await s3.run(archive.create("a", Buffer.alloc(bytes)))
  await s3.run(readWhole(archive, "b"))
  const header = "x-amz-server-side-encryption"
  const found = s3.requests.map(({ headers }) => [headers[header], headers[`${header}-aws-kms-key-id`]].join())
  expect(found).toEqual([sent, sent, ",", ",", ","])
})

test.each([{ serverSideEncryption: "kms" }, { serverSideEncryption: "AES256", kmsKeyId: "a" }, { kmsKeyId: "a\nb" }])(
  "%j is refused",
  async (options) => {
    using s3 = await scriptedS3()
    expect((await s3.failureOf(opening(s3, { ...credentials, ...options }))).reason).toBe("invalid")
  }
)

test("a profile beside the variables of an access key gives one warning", async () => {
  using s3 = await scriptedS3()
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {})
  const keys = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" }
  const both = { ...keys, AWS_PROFILE: "other" }
  await s3.run(Effect.all([opening(s3, {}, keys), opening(s3, credentials, both)]))
  expect(warn.mock.calls).toEqual([])
  await s3.run(Effect.all([opening(s3, {}, both), opening(s3, {}, both)]))
  expect(warn.mock.calls).toEqual([[expect.stringContaining("both AWS_PROFILE and AWS_ACCESS_KEY_ID")]])
})

test.each(["ClientDisconnect", "ExpiredRequest", "ThrottlingException", "KMS.ThrottlingException", "SlowDown"])(
  "a 400 %s is retried, and counts as an outage if it lasts",
  async (code) => {
    using s3 = await scriptedS3(refusal(400, code), stored, ...Array(attemptsMax).fill(refusal(400, code)))
    expect(await s3.run(s3.archive.create("a", Uint8Array.of(1)))).toBe("created")
    expect((await s3.failureOf(s3.archive.create("b", Uint8Array.of(1)))).reason).toBe("unreachable")
  }
)

describe.each([403, 409])("a bucket lock of R2 that answers %d", (status) => {
  const locked = refusal(status, "ObjectLockedByBucketPolicy")
  const begun = answer(200, "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>")

  test.each([
    ["a small upload", 1, {}, [locked]],
    ["a large upload in one request", partBytes + 1, { inOneRequest: true }, [locked]],
    ["the start of a multipart upload", partBytes, {}, [locked]],
    ["a part, and its abort", partBytes, {}, [begun, locked, locked]],
    ["the completion, and its abort", partBytes, {}, [begun, stored, locked, locked]]
  ])("to %s means that the object exists", async (_, bytes, options, steps) => {
    using s3 = await scriptedS3(...steps)
    expect(await s3.run(s3.archive.create("a", Buffer.alloc(bytes), options))).toBe("exists")
    expect(s3.requests).toHaveLength(steps.length)
  })

  test("denies a deletion at once, without a renewal of the credentials", async () => {
    using s3 = await scriptedS3(locked)
    let loads = 0
    const load = () => ({ ...credentials, sessionToken: `token-${++loads}` })
    const archive = await s3.run(opening(s3, { credentials: load }))
    expect(await s3.failureOf(archive.delete("a"))).toMatchObject({ reason: "denied" })
    expect([s3.requests.length, loads]).toEqual([1, 1])
  })

  test("passes both probes", async () => {
    const names = new Set<string>()
    const bucket = (response, request) => {
      if (request.method === "GET") return refusal(404, "NoSuchKey")(response, request)
      const step = names.has(request.url) ? locked : stored
      names.add(request.url)
      step(response, request)
    }
    using s3 = await scriptedS3(...Array(40).fill(bucket))
    await s3.run(checkConditions(s3.archive))
    await s3.run(s3.archive.overlapCheck.checkNew(60_000))
    await s3.run(s3.archive.overlapCheck.checkExisting)
    // This write saves the verdict "passed". Without a verdict, further requests of a new probe would follow it.
    expect(s3.requests.at(-1)).toMatchObject({
      path: "/bucket/shop/.probe-progress",
      headers: { "content-length": "6" }
    })
    expect(s3.archive.overlapCheck.warning()).toBeUndefined()
  })
})
