/** The saved position of a check, and a halt that is not final. make.ts wrote the files. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { open } from "@reefkv/embedded"
import { resumedCheck } from "@reefkv/engine"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { Effect } from "effect"
import { archivesOf, pairsIn, unpack } from "./archives.ts"
import { checkedFamilies, savedPosition } from "./checkedSample.ts"
import { rawPairs } from "./sample.ts"
import { upgraded } from "./upgraded.ts"

describe.each(archivesOf("checked"))("%s", (archive) => {
  test("the check of digests resumes at the saved position", async () => {
    using files = await unpack(archive)
    await upgraded(files.directory)
    const first = await Effect.gen(function* () {
      const { engine } = yield* makeSqliteStore({ directory: join(files.directory, "store") })
      const check = yield* resumedCheck(engine, checkedFamilies)
      return yield* Effect.flip(check((family, { range }) => Effect.fail([family, range.start])))
    }).pipe(Effect.scoped, Effect.runPromise)
    expect(first).toEqual(savedPosition)
  })

  test("the halted region resumes, because it is readable", async () => {
    using files = await unpack(archive)
    await using kv = await open(files.directory)
    expect(await pairsIn(kv)).toEqual(rawPairs)
  })
})
