/** All sources of credentials are files of the test, or servers on loopback. */
import { afterAll, afterEach, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { openArchive } from "../../../src/archive/openArchive.ts"
import { credentialSourceOf } from "../../../src/archive/s3/credentials.ts"
import { Renewal } from "../../../src/archive/s3/Renewal.ts"
import { tellingSilence } from "../../../src/archive/silence.ts"
import { startStandIn } from "../../../src/archive/testing/standIn.ts"
import { bytes, failureOf } from "../contract.ts"
import { refusal, scriptedS3 } from "../scriptedS3.ts"

// A run from another folder than the repository's has no preload.
if (process.env.AWS_EC2_METADATA_DISABLED !== "true") throw new Error("run the tests from the root of the repository")

const run = Effect.runPromise
const location = "s3://bucket/shop"
const folder = mkdtempSync(join(tmpdir(), "reefkv-credentials-"))
const file = (name: string, content: string) => {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}
const original = { ...process.env }
afterEach(() => {
  for (const name of Object.keys(process.env)) if (!(name in original)) delete process.env[name]
  Object.assign(process.env, original)
})
afterAll(() => rmSync(folder, { recursive: true }))

describe("the chain", () => {
  const arn = "arn:aws:iam::123456789012:role/backup"
  const keys = "aws_access_key_id = id\naws_secret_access_key = secret"
  const opening = (env) => openArchive({ location }, Object.assign(process.env, env))

  test.each([
    ["a container", (aws) => aws.containerEnv, []],
    [
      "a web identity",
      (aws) => ({ AWS_ROLE_ARN: arn, AWS_WEB_IDENTITY_TOKEN_FILE: file("jwt", aws.credentials().accessKeyId) }),
      [{ WebIdentityToken: "id-1" }, { WebIdentityToken: "id-2" }]
    ],
    [
      "a profile",
      (aws) => ({
        AWS_PROFILE: "shop",
        AWS_SHARED_CREDENTIALS_FILE: file(
          "keys",
          `[shop]\n${keys}\naws_session_token = ${aws.credentials().sessionToken}`
        )
      }),
      []
    ],
    [
      "a profile's role",
      () => ({
        AWS_CONFIG_FILE: file("role", `[default]\nrole_arn = ${arn}\nsource_profile = base\n[profile base]\n${keys}`)
      }),
      [{ RoleArn: arn }, { RoleArn: arn }]
    ]
  ])("finds the credentials of %s, and new ones after a refusal", async (_, provide, calls) => {
    await using aws = startStandIn()
    const archive = await run(opening({ ...aws.env, ...provide(aws) }))
    await run(archive.create("a", bytes("x")))
    aws.rotate()
    provide(aws)
    await Promise.all(["b", "c"].map((name) => run(archive.create(name, bytes("x")))))
    expect(aws.objects.size).toBe(3)
    expect(aws.callsOfSts).toMatchObject(calls)
  })

  test.each([
    [{}, "no credentials were found"],
    [{ AWS_PROFILE: "misspelled" }, "misspelled"],
    [{ AWS_SECRET_ACCESS_KEY: "hunter2" }, "needs both AWS_ACCESS_KEY_ID"],
    [
      { AWS_CONFIG_FILE: file("process", "[default]\ncredential_process = false hunter2") },
      "credential_process, has failed"
    ]
  ])("refuses to open without credentials (%#)", async (env, cause) => {
    await using aws = startStandIn()
    const { message, reason } = await failureOf(opening({ ...aws.env, ...env }))
    expect([reason, message]).toEqual(["denied", expect.stringContaining(cause)])
    expect(message).not.toContain("hunter2")
  })
})

describe("a function", () => {
  const onVirtualTime = (credentials, body) =>
    Effect.flatMap(credentialSourceOf(location, "us-east-1", { credentials }, {}), (source) =>
      Effect.gen(() => body(new Renewal(source)))
    ).pipe(Effect.provide([TestClock.layer(), Logger.layer([])]), run)

  test("is called before the expiry, and may fail until then", () => {
    let calls = 0
    const credentials = () => {
      if (++calls > 2) throw new Error("the vault has refused hunter2")
      return { accessKeyId: `id-${calls}`, secretAccessKey: "hunter2", expiration: new Date(calls * 3_600_000) }
    }
    return onVirtualTime(credentials, function* (renewal) {
      for (const [minute, id, count] of [
        [0, "id-1", 1],
        [54, "id-1", 1],
        [56, "id-2", 2],
        [119, "id-2", 3],
        [119.1, "id-2", 3]
      ]) {
        yield* TestClock.setTime(minute * 60_000)
        expect([(yield* renewal.current()).accessKeyId, calls]).toEqual([id, count])
      }
      yield* TestClock.adjust("1 minute")
      expect((yield* Effect.flip(renewal.current())).message).toEndWith("the vault has refused [hidden]")
    })
  })

  test.each([
    [() => new Promise(() => {}), "has not answered"],
    [() => ({ AccessKeyId: "hunter2" }), "needs the strings"],
    [() => ({ accessKeyId: "a", secretAccessKey: "b", expiration: "hunter2" }), "valid Date"],
    [() => JSON.parse("hunter2"), "not valid JSON"]
  ])("that gives no credentials is reported without a secret (%#)", (credentials, cause) =>
    onVirtualTime(credentials, function* (renewal) {
      const failing = yield* Effect.forkChild(Effect.flip(renewal.current()))
      yield* TestClock.adjust("1 minute")
      const { message } = yield* Fiber.join(failing)
      expect(message).toContain(cause)
      expect(message).not.toContain("hunter2")
    })
  )

  test("that does not answer is reported long before the request fails", () =>
    onVirtualTime(
      () => new Promise(() => {}),
      function* (renewal) {
        const told: Array<string> = []
        yield* Effect.forkChild(tellingSilence(renewal.current(), (message) => told.push(message)))
        yield* TestClock.adjust("6 seconds")
        expect(told).toEqual(["the source of the credentials has not answered for 5 s"])
      }
    ))

  test("is not called again for each deletion that the policy denies", async () => {
    using s3 = await scriptedS3(refusal(403, "AccessDenied"))
    let calls = 0
    const credentials = () => ({ accessKeyId: `id-${++calls}`, secretAccessKey: "secret" })
    const archive = await run(openArchive({ location, s3: { endpoint: s3.endpoint, credentials } }, {}))
    expect([(await failureOf(archive.delete("a"))).reason, calls]).toEqual(["denied", 1])
  })

  test("whose new credentials are refused too ends the request", async () => {
    await using aws = startStandIn()
    let calls = 0
    const credentials = () => ({ ...aws.credentials(), sessionToken: `wrong-${++calls}` })
    const archive = await run(openArchive({ location, s3: { endpoint: aws.endpoint, credentials } }, {}))
    expect([(await failureOf(archive.create("a", bytes("x")))).reason, calls]).toEqual(["denied", 2])
  })
})
