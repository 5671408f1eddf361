import { expect, test } from "bun:test"
import { Effect } from "effect"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { BackupError } from "../../src/common/BackupError.ts"
import type { LogObject } from "../../src/log/LogObject.ts"
import { skipDamage } from "../../src/replay/skipDamage.ts"

const objectOf = (number: number, from: bigint, logBytes: number): LogObject => ({
  ...{ log: "log", cluster: "1", run: "run", previous: "", sha256: "", baseLogBytes: 0, catalogAt: 1 },
  ...{ number, from, to: from + 1n, logBytes, changes: [], rawChanges: [] }
})

test("a lost object that ends at the base is needed, because it can have the first part of the next transaction", async () => {
  const base = { timestamp: 10n, sha256: "", content: "", firstLog: 2, bytes: 0, items: 0 }
  const error = new BackupError({ code: "damaged", message: "missing" })
  const skipUntil = (from: bigint) => {
    const after = objectOf(3, from, 100)
    const reading = { archive: makeMemoryArchive(), base, timeline: { last: after, bases: [base] } }
    return skipDamage(reading, Effect.succeed(after), { number: 2, before: objectOf(1, 0n, 0), error })
  }
  expect(await Effect.runPromise(skipUntil(9n))).toMatchObject({ number: 3 })
  expect(await Effect.runPromise(Effect.flip(skipUntil(10n)))).toBe(error)
})
