/** Release 0.12 is the other program of a deploy whose migration changes a unique field. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as today from "../../src/index.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const release = "644d2310"
const timeoutMs = 180_000
const reasonOf = (call) =>
  call.then(
    () => "done",
    ({ reason }) => reason
  )
const shift = { up: ({ at }) => ({ at: at + 1 }), down: ({ at }) => ({ at: at - 1 }) }
const rename = { up: ({ at }) => ({ to: at }), down: ({ to }) => ({ at: to }), renames: { at: "to" } }
/** More rows than one transaction rewrites. */
const ids = Array.from({ length: 300 }, (_, id) => id)

describe.skipIf(!hasCommit(release))("0.12", () => {
  let directory: string
  let old: Awaited<ReturnType<typeof start>>
  let now: typeof old
  const start = async (code) => {
    const db = await code.open(directory, { onEvent: () => {} })
    const slides = (migration?, field = "at") =>
      code.collection("slides", {
        key: [Number],
        value: code.unchecked(),
        unique: [field],
        migrations: migration ? [migration] : []
      })
    return { db, slides }
  }
  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), "reefkv-suspension-"))
    old = await start(await import(join(await checkoutOf(release), "packages/reefkv/src/index.ts")))
    now = await start(today)
  }, timeoutMs)
  afterEach(async () => {
    await Promise.all([old.db.close(), now.db.close()])
    rmSync(directory, { recursive: true, force: true })
  })

  /** Only the last rows are neighbours, so a rewrite stops after it has committed its first pages. */
  const fill = (positionOf = (id) => (id < 290 ? 10 * id : 5_000 + id)) =>
    old.db.in(old.slides()).putMany(ids.map((id) => [id, { at: positionOf(id) }]))
  const expectWorking = async (definition, at: number) => {
    expect(await old.db.checkIndexes(definition)).toMatchObject({ rows: 300, entries: 300, faults: 0 })
    expect(await old.db.in(definition).getBy("at", at)).toEqual([[295], { at }])
    expect(await reasonOf(old.db.in(definition).insert(-1, { at }))).toBe("taken")
  }

  test(
    "is stuck in an upgrade, which today's release finishes",
    async () => {
      await fill()
      expect(await reasonOf(old.db.upgrade(old.slides(shift)))).toBe("taken")
      await now.db.upgrade(now.slides(shift))
      await expectWorking(old.slides(shift), 5_296)
    },
    timeoutMs
  )

  test(
    "is stuck in an upgrade, which today's release takes back",
    async () => {
      await fill()
      expect(await reasonOf(old.db.upgrade(old.slides(shift)))).toBe("taken")
      await now.db.downgrade(now.slides(shift), { migrations: 0 })
      await expectWorking(old.slides(), 5_295)
    },
    timeoutMs
  )

  test(
    "is stuck in a downgrade, which today's release finishes",
    async () => {
      await fill((id) => (id < 290 ? 10 * id : 5_000 - id))
      await old.db.upgrade(old.slides(shift))
      expect(await reasonOf(old.db.downgrade(old.slides(shift), { migrations: 0 }))).toBe("taken")
      await now.db.downgrade(now.slides(shift), { migrations: 0 })
      await expectWorking(old.slides(), 4_705)
    },
    timeoutMs
  )

  test(
    "as the newer program writes no duplicate while the index is suspended",
    async () => {
      await fill()
      let outcome: string | undefined
      void reasonOf(now.db.upgrade(now.slides(shift))).then((reason) => (outcome = reason))
      for (const table = old.db.in(old.slides(shift)); outcome === undefined; await Bun.sleep(10)) {
        expect(["taken", "other-shape"]).toContain(await reasonOf(table.insert(-1, { at: 5_300 })))
      }
      expect(outcome).toBe("done")
      await expectWorking(old.slides(shift), 5_296)
    },
    timeoutMs
  )

  test(
    "with a migration without down is refused while the index is suspended, and works afterwards",
    async () => {
      await fill()
      const table = old.db.in(old.slides(shift.up))
      await table.put(0, { at: -5 })
      let outcome: string | undefined
      void reasonOf(now.db.indexed(now.slides(shift.up))).then((reason) => (outcome = reason))
      const reasons = new Set()
      for (; outcome === undefined; await Bun.sleep(10)) reasons.add(await reasonOf(table.insert(-1, { at: -5 })))
      expect(outcome).toBe("done")
      expect(reasons).toEqual(new Set(["taken", "other-shape"]))
      await expectWorking(old.slides(shift.up), 5_296)
    },
    timeoutMs
  )

  test(
    "as the older program writes no duplicate during an upgrade",
    async () => {
      await fill()
      const [older, newer] = [old.db.in(old.slides()), now.db.in(now.slides(rename, "to"))]
      let outcome: string | undefined
      void reasonOf(now.db.upgrade(now.slides(rename, "to"))).then((reason) => (outcome = reason))
      for (let id = 10_000; outcome === undefined; await Bun.sleep(2)) {
        await newer.insert(++id, { to: id })
        expect(["taken", "other-shape"]).toContain(await reasonOf(older.insert(-id, { at: id })))
      }
      expect(outcome).toBe("done")
    },
    timeoutMs
  )
})
