import { describe, expect, test } from "bun:test"
import { Effect, Random } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { createOrRecognize } from "../../src/archive/createOrRecognize.ts"
import { withKeys } from "../../src/archive/encryption/withKeys.ts"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { answer, lost, refusal, scriptedS3 } from "./scriptedS3.ts"

const keyed = (archive, key) => withKeys(archive, { reading: [key], writing: key })
const create = (archive, text: string) => createOrRecognize(archive, "name", Buffer.from(text))

describe.each([
  ["plain", "none"],
  ["encrypted", Buffer.alloc(32, 1)]
])("%s", (_, key) => {
  test.each(["", "{}", "\ufeff{}\r\n", "several pieces"])("only the same bytes as %j are the writer's own", (text) => {
    const archive = keyed(makeMemoryArchive({ pieceBytes: 4 }), key)
    const others = [`${text}\n`, text.slice(0, -1), `${text.slice(0, -1)}x`].filter((other) => other !== text)
    const results = Effect.runSync(Effect.forEach([text, ...others, text], (one) => create(archive, one)))
    expect(results).toEqual(["own", ...others.map(() => "other"), "own"])
  })

  test("an upload that is repeated after lost answers recognizes its object", () => {
    for (const seed of seedRange(30)) {
      const archive = keyed(makeMemoryArchive({ lostAnswerRate: 0.5 }), key)
      expect(Effect.runSync(Random.withSeed(Effect.eventually(create(archive, "text")), seed))).toBe("own")
    }
  })
})

test("an object with another key belongs to another writer", () => {
  const shared = makeMemoryArchive()
  const results = [1, 2].map((byte) => Effect.runSync(create(keyed(shared, Buffer.alloc(32, byte)), "text")))
  expect(results).toEqual(["own", "other"])
})

test("an object that is deleted before the comparison is created again, a bounded number of times", () => {
  const archive = makeMemoryArchive({ objects: new Map([["name", Buffer.from("old")]]) })
  const deleting = { ...archive, read: (name) => Effect.andThen(archive.delete(name), archive.read(name)) }
  expect(Effect.runSync(create(deleting, "new"))).toBe("own")
  expect(String(archive.objects.get("name"))).toBe("new")
  const hiding = { ...archive, read: () => Effect.undefined }
  expect(Effect.runSync(Effect.flip(create(hiding, "new"))).reason).toBe("unreachable")
})

test("a broken connection to S3 after the upload is not an error", async () => {
  using s3 = await scriptedS3(lost, refusal(412, "PreconditionFailed"), answer(200, "text", { etag: '"1"' }))
  expect(await s3.run(create(s3.archive, "text"))).toBe("own")
})
