/** The answers follow the API reference of Amazon S3: PutObject, CompleteMultipartUpload, ListObjectsV2 and "Error responses". */
import { describe, expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { Stream } from "effect"
import { checkConditions } from "../../../src/archive/checkConditions.ts"
import { readWhole } from "../../../src/archive/chunks.ts"
import { openArchive } from "../../../src/archive/openArchive.ts"
import { attemptsMax } from "../../../src/archive/s3/Bucket.ts"
import { hidden } from "../../../src/archive/s3/secrets.ts"
import { bucketUrl } from "../../../src/archive/s3/settings.ts"
import { partBytes } from "../../../src/archive/s3/upload.ts"
import { bytes, failureOf } from "../contract.ts"
import { answer, credentials, errorXml, lost, refusal, scriptedS3, stored } from "../scriptedS3.ts"

const always = (step) => Array(attemptsMax).fill(step)
const range = (body: string, from: number, all: number, etag = '"1"') =>
  answer(206, body, { etag, "content-range": `bytes ${from}-${from + body.length - 1}/${all}` })
const absent = refusal(404, "NoSuchKey")

describe("a small object", () => {
  test.each([
    ["a conflict with a concurrent request", refusal(409, "ConditionalRequestConflict")],
    ["throttling", refusal(503, "SlowDown")],
    ["throttling by a proxy", answer(429, "slow down")],
    ["an internal error", refusal(500, "InternalError")],
    ["a body that was too slow", refusal(400, "RequestTimeout")],
    ["an error inside an answer with status 200", refusal(200, "InternalError")],
    ["a lost answer", lost]
  ])("is sent again, with its condition, after %s", async (_, step) => {
    using s3 = await scriptedS3(step, stored, step, refusal(412, "PreconditionFailed"))
    expect(await s3.run(s3.archive.create("a", bytes("x")))).toBe("created")
    expect(await s3.run(s3.archive.create("b", bytes("x")))).toBe("exists")
    expect(s3.requests.map(({ headers, path }) => `${path} ${headers["if-none-match"]}`)).toEqual(
      ["a", "a", "b", "b"].map((name) => `/bucket/shop/${name} *`)
    )
  })

  test("fails as unreachable after lasting throttling, and the pauses grow", async () => {
    using s3 = await scriptedS3(...always(refusal(503, "SlowDown")))
    const { message, reason } = await s3.failureOf(s3.archive.create("a", bytes("x")))
    expect([reason, s3.requests.length]).toEqual(["unreachable", attemptsMax])
    expect(message).toBe(`s3://bucket/shop: cannot write a: ${s3.endpoint} answered 503 SlowDown: Some text`)
    expect(s3.pausesMs.map((ms) => Math.floor(Math.log2(ms / 200)))).toEqual([0, 1, 2])
  })

  test("is neither stored nor absent because of the page of another server", async () => {
    using s3 = await scriptedS3(...[200, 200, 404].flatMap((status) => always(answer(status, "<html>Hello</html>"))))
    for (const call of [s3.archive.create("a", bytes("x")), readWhole(s3.archive, "a"), readWhole(s3.archive, "a")]) {
      expect((await s3.failureOf(call)).message).toContain("without a valid answer of S3")
    }
  })

  test("shows that a server ignores or lacks conditions", async () => {
    using s3 = await scriptedS3(stored, stored, answer(204), refusal(501, "NotImplemented"))
    for (const cause of ["overwrote an object", "NotImplemented"]) {
      const { message, reason } = await s3.failureOf(checkConditions(s3.archive))
      expect([reason, message]).toEqual([
        "unsupported",
        expect.stringMatching(new RegExp(`${cause}.*conditional writes`))
      ])
    }
  })
})

describe("a multipart upload", () => {
  const content = Buffer.alloc(partBytes + 1)
  const begun = answer(200, "<InitiateMultipartUploadResult><UploadId>u+1</UploadId></InitiateMultipartUploadResult>")
  const completed = answer(200, '\n \n<?xml version="1.0"?><CompleteMultipartUploadResult/>')
  const lateError = (code: string) => answer(200, `\n \n${errorXml(code)}`)
  const [unknown, conflict] = [refusal(404, "NoSuchUpload"), refusal(409, "ConditionalRequestConflict")]
  const [present, removed] = [range("x", 0, content.length), answer(204)]

  test.each([
    ["an error inside status 200", [lateError("InternalError"), completed], "created", "POST POST"],
    ["an answer that is cut", [answer(200, "<CompleteMultipartUploadResult>"), completed], "created", "POST POST"],
    ["a failed condition inside status 200", [lateError("PreconditionFailed"), removed], "exists", "POST DELETE"],
    ["a lost answer", [lost, unknown, present, unknown], "exists", "POST POST GET DELETE"],
    ["a conflict that another writer wins", [conflict, present, removed], "exists", "POST GET DELETE"]
  ])("ends rightly after %s at its completion", async (_, steps, outcome, methods) => {
    using s3 = await scriptedS3(begun, stored, stored, ...steps)
    expect(await s3.run(s3.archive.create("a", content))).toBe(outcome)
    const last = s3.requests.slice(3)
    expect(last.map(({ method }) => method).join(" ")).toBe(methods)
    for (const { headers, method, query } of last) {
      if (method === "POST") expect(headers["if-none-match"]).toBe("*")
      // A DELETE without the id would delete the object.
      if (method !== "GET") expect(query).toEqual({ uploadId: "u+1" })
    }
  })

  test.each([
    ["lasting errors inside status 200", always(lateError("InternalError")), "InternalError"],
    ["a conflict without a winner", [conflict, absent], "must begin again"],
    ["the removal of the upload", [unknown, absent], "must begin again"]
  ])("fails, and removes its parts, after %s", async (_, steps, cause) => {
    using s3 = await scriptedS3(begun, stored, stored, ...steps, removed)
    const { message, reason } = await s3.failureOf(s3.archive.create("a", content))
    expect([reason, message]).toEqual(["unreachable", expect.stringContaining(cause)])
    expect(s3.requests.at(-1)).toMatchObject({ method: "DELETE", query: { uploadId: "u+1" } })
  })
})

describe("a read", () => {
  test("repeats only the range that has failed", async () => {
    using s3 = await scriptedS3(range("ab", 0, 4), lost, range("ab", 0, 4), range("cd", 2, 4))
    expect(String(await s3.run(readWhole(s3.archive, "a")))).toBe("abcd")
    expect(s3.requests.map(({ headers }) => headers.range.split("-")[0].at(-1)).join("")).toBe("0222")
  })

  test("does not join the ranges of two objects", async () => {
    using s3 = await scriptedS3(range("ab", 0, 4), range("cd", 2, 4, '"2"'))
    expect((await s3.failureOf(readWhole(s3.archive, "a"))).reason).toBe("damaged")
  })
})

describe("a bucket in another region", () => {
  const regionsOf = (s3) => s3.requests.map(({ headers }) => headers.authorization.split("/")[2])

  test.each([
    ["a redirect", refusal(301, "PermanentRedirect", { "x-amz-bucket-region": "eu-west-1" })],
    ["a refused signature", answer(400, errorXml("AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"))]
  ])("is found by %s, and remembered", async (_, step) => {
    using s3 = await scriptedS3(step, stored, absent)
    expect(await s3.run(s3.archive.create("a", bytes("x")))).toBe("created")
    expect(await s3.run(readWhole(s3.archive, "b"))).toBeUndefined()
    expect(regionsOf(s3)).toEqual(["us-east-1", "eu-west-1", "eu-west-1"])
  })

  test("has another host at Amazon", () => {
    const urlOf = (bucket: string, region: string) => bucketUrl({ bucket, url: undefined }, region)
    expect(urlOf("a-b", "eu-west-1")).toBe("https://a-b.s3.eu-west-1.amazonaws.com")
    expect(urlOf("a.b", "cn-north-1")).toBe("https://s3.cn-north-1.amazonaws.com.cn/a.b")
    const domains = {
      "us-gov-west-1": "amazonaws.com",
      "eusc-de-east-1": "amazonaws.eu",
      "eu-isoe-west-1": "cloud.adc-e.uk",
      "us-iso-east-1": "c2s.ic.gov",
      "us-isob-east-1": "sc2s.sgov.gov",
      "us-isof-south-1": "csp.hci.ic.gov"
    }
    for (const [region, domain] of Object.entries(domains))
      expect(urlOf("a", region)).toBe(`https://a.s3.${region}.${domain}`)
  })

  test("cannot send the client to another server", async () => {
    using other = await scriptedS3(stored)
    const headers = { location: `${other.endpoint}/bucket/shop/a`, "x-amz-bucket-region": "no region" }
    using s3 = await scriptedS3(refusal(301, "PermanentRedirect", headers), ...always(answer(307, "", headers)))
    const create = s3.archive.create("a", bytes("x"))
    expect((await s3.failureOf(create)).message).toContain("Redirects are not followed")
    expect((await s3.failureOf(create)).reason).toBe("unreachable")
    expect([other.requests, new Set(regionsOf(s3))]).toEqual([[], new Set(["us-east-1"])])
  })
})

describe("a list", () => {
  const page = (keys: Array<string>, token?: string) =>
    answer(
      200,
      `<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>${token !== undefined}</IsTruncated>
      ${token ? `<NextContinuationToken>${token}</NextContinuationToken>` : ""}
      ${keys.map((key) => `<Contents><Key>shop/${key}</Key><Size>1</Size></Contents>`).join("")}</ListBucketResult>`
    )
  const namesIn = (s3, options?) => Stream.runCollect(Stream.map(s3.archive.list("", options), ({ name }) => name))

  test("continues after an empty page, a cut page and throttling", async () => {
    const cut = answer(200, "<ListBucketResult><IsTruncated>false</IsTruncated>")
    const throttled = refusal(503, "SlowDown")
    using s3 = await scriptedS3(page(["", "a+b"], "1/+="), page([], "2"), cut, throttled, page(["a%2Bb", "b/"]))
    expect(await s3.run(namesIn(s3))).toEqual(["a b", "a+b"])
    expect(s3.requests.map(({ query }) => query["continuation-token"])).toEqual([undefined, "1/+=", "2", "2", "2"])
  })

  test("asks for no page beyond its limit", async () => {
    using s3 = await scriptedS3(page(["b", "c"], "1"))
    expect(await s3.run(namesIn(s3, { after: "a", limit: 2 }))).toEqual(["b", "c"])
    expect(s3.requests.map(({ query }) => [query["start-after"], query["max-keys"]])).toEqual([["shop/a", "2"]])
  })

  test.each([
    ["has no order", [page(["b"], "1"), page(["a"])], "in order"],
    ["does not say where it continues", [page(["a"], "")], "where the list continues"],
    ["repeats its position", [page([], "1"), page([], "1")], "where the list continues"]
  ])("is refused if it %s", async (_, steps, cause) => {
    using s3 = await scriptedS3(...steps)
    const { message, reason } = await s3.failureOf(namesIn(s3))
    expect([reason, message]).toEqual(["unsupported", expect.stringContaining(cause)])
  })

  test("of unfinished uploads continues over pages, and only the old ones are removed", async () => {
    const uploads = (id: string, date: string, isTruncated: boolean) =>
      answer(
        200,
        `<ListMultipartUploadsResult><IsTruncated>${isTruncated}</IsTruncated><NextKeyMarker>shop/a</NextKeyMarker>
        <NextUploadIdMarker>${id}</NextUploadIdMarker>
        <Upload><Key>shop/a</Key><UploadId>${id}</UploadId><Initiated>${date}</Initiated></Upload></ListMultipartUploadsResult>`
      )
    const [young, old] = [new Date().toISOString(), "2020-01-01T00:00:00.000Z"]
    using s3 = await scriptedS3(uploads("young", young, true), uploads("old", old, false), answer(204))
    await s3.run(s3.archive.removeUnfinished("", 3_600_000))
    expect(s3.requests.slice(1)).toMatchObject([
      { method: "GET", query: { "key-marker": "shop/a", "upload-id-marker": "young" } },
      { method: "DELETE", query: { uploadId: "old" } }
    ])
  })
})

describe("a message", () => {
  test("about a missing right names all rights of the guide's policy", async () => {
    const guide = readFileSync(join(import.meta.dir, "../../../../../docs/guide/backup.md"), "utf8")
    const rights = JSON.parse(/```json\n(.*?)```/s.exec(guide)[1]).Statement.flatMap(({ Action }) => Action)
    using s3 = await scriptedS3(refusal(403, "AccessDenied"))
    const { message, reason } = await s3.failureOf(readWhole(s3.archive, "a"))
    expect([reason, message.match(/s3:\w+/g).sort()]).toEqual(["denied", rights.sort()])
  })

  test("has no credential and no control character that the server repeats", async () => {
    const text = `${Object.values(credentials).join(" and ")}&#10;\u009b31m`
    using s3 = await scriptedS3(answer(400, `<Error><Code>InvalidToken</Code><Message>${text}</Message></Error>`))
    const error = await s3.failureOf(readWhole(s3.archive, "a"))
    expect(error.message).toContain("InvalidToken: [hidden] and [hidden] and [hidden]")
    expect(error.message).not.toMatch(/\p{Cc}/u)
    for (const secret of Object.values(credentials)) expect(Bun.inspect(error)).not.toContain(secret)
  })

  test("has no secret that a proxy repeats in the form of a URL", () => {
    expect(hidden("token=a%2Fb%2Bc%3D", ["a/b+c="])).toBe("token=[hidden]")
  })

  const s3 = { endpoint: "http://127.0.0.1:1", ...credentials }
  test.each([
    [{ location: "s3://id:hunter2@bucket/shop" }, "without credentials"],
    [{ location: "s3://bucket/shop?secret=hunter2" }, "without credentials"],
    [{ location: "https://id:hunter2@127.0.0.1/bucket" }, "AWS_ENDPOINT_URL"],
    [{ s3: { ...s3, endpoint: "http://id:hunter2@127.0.0.1:1" } }, "must not contain a user"],
    [{ s3: { ...s3, endpoint: "hunter2" } }, "must be a URL"],
    [{ s3: { ...s3, region: "hunter2/+" } }, "the region must be"],
    [{ s3: { ...s3, sessionToken: "hunter2\nx" } }, "not ASCII text"],
    [{ s3: { ...s3, accessKeyId: '"hunter2"' } }, "in quotes"],
    [{ s3: { ...s3, credentials: () => credentials } }, "not both"],
    [{ key: new Uint8Array(0) }, "is empty"],
    [{ s3: { ...s3, secretKey: "hunter2" } }, "can have only"],
    [{ s3: { endpoint: s3.endpoint, secretAccessKey: "hunter2" } }, "needs both"]
  ])("about a wrong option does not repeat its value (%#)", async (options, cause) => {
    const { message } = await failureOf(openArchive({ location: "s3://bucket/shop", s3, ...options }, {}))
    expect(message).toContain(cause)
    expect(message).not.toContain("hunter2")
  })
})

test("only old objects of interrupted checks are removed", async () => {
  const entry = (name: string, date: string) =>
    `<Contents><Key>shop/${name}</Key><LastModified>${date}</LastModified></Contents>`
  const old = "2020-01-01T00:00:00.000Z"
  const entries = [
    entry(".probe-overlap", old),
    entry(".probe-overlap-old", old),
    entry(".probe-overlap-undated", ""),
    entry(".probe-overlap-young", new Date().toISOString()),
    entry("log/1", old)
  ]
  using s3 = await scriptedS3(answer(200, `<ListBucketResult>${entries.join("")}</ListBucketResult>`), answer(204))
  await s3.run(s3.archive.overlapCheck.removeLeftovers(3_600_000))
  expect(s3.requests).toMatchObject([
    { method: "GET", query: { prefix: "shop/.probe-overlap-" } },
    { method: "DELETE", path: "/bucket/shop/.probe-overlap-old" }
  ])
})
