/** The commands of `ctl` on a database with references. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { packKey } from "@reefkv/database"
import { Shell } from "@reefkv/node"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Layer } from "effect"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { runWith } from "../../../packages/ctl/test/support/runCtl.ts"
import { players, staff, teams } from "../../../packages/ctl/test/transfer/related.ts"
import { loseValues } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { salvage, scratch } from "../salvage/support.ts"

const sample = scratch()
beforeAll(async () => {
  await using db = await open(sample.source)
  await db.in(teams).putMany([
    [1, "first-team"],
    [2, "second-team"]
  ])
  await db.in(players).putMany([
    [7, { team: 1 }],
    [8, { team: 2 }]
  ])
  await db.in(staff).put(1, { boss: 1 })
})
afterAll(() => sample[Symbol.dispose]())

/** The output, followed by the error if the command fails. */
const ctl = async (directory: string, ...args: Array<string>) => {
  const lines: Array<string> = []
  const printLine = (line: string) => Effect.sync(() => void lines.push(line))
  const shell = Layer.succeed(Shell, { ...Shell.defaultValue(), printLine })
  const outcome = await runWith(shell, usualAddress, "--data", directory, ...args)
  return lines.concat(outcome).join("\n")
}
const relationsIn = async (directory: string) =>
  JSON.parse(await ctl(directory, "--json", "collections")).flatMap(({ name, referencedBy = [], references = [] }) => [
    ...references.map(({ parent }) => `${name} to ${parent}`),
    ...referencedBy.map((child) => `${name} from ${child}`)
  ])
const ofStaff = ["staff to staff", "staff from staff"]
const all = ["players to teams", ...ofStaff, "teams from players"]

const expectEnforced = async (directory: string) => {
  expect(await relationsIn(directory)).toEqual(all)
  await using db = await open(directory)
  expect(
    await db
      .in(teams)
      .delete(1)
      .catch((error) => error.reason)
  ).toBe("has-children")
}

const shapeOf = (name: string) => encodeMemcomparable(Buffer.concat([Buffer.from("x\0\0\0"), packKey([name, 2n])]))
const salvageWithout = async ({ source, target }, ...marks: Array<string | Uint8Array>) => {
  cpSync(sample.source, source, { recursive: true })
  loseValues(join(source, "store/data.db"), ...marks)
  return (await salvage(source, target)).notes.join("\n")
}

test("collections shows the references, and check-references accepts a healthy database", async () => {
  expect(await ctl(sample.source, "collections")).toMatch(/references\n.*team -> teams\n.*boss -> staff/i)
  expect(await ctl(sample.source, "check-references")).toBe(
    "players: rows 2, missing parents 0\nstaff: rows 1, missing parents 0"
  )
  expect(await ctl(sample.source, "check-references", "teams")).toBe("teams refers to no collection")
  expect(await ctl(sample.source, "check-references", "tems")).toContain('no collection "tems"; available: players')
})

test("a restored backup enforces its references", async () => {
  using files = scratch()
  await ctl(sample.source, "backup", files.source)
  await ctl(files.target, "restore", files.source)
  await expectEnforced(files.target)
})

test("salvage and check-references report the children of a lost row", async () => {
  using files = scratch()
  expect(await salvageWithout(files, "second-team")).toContain("players: missing parents: 1. For example, row [8]")
  expect(await ctl(files.target, "check-references", "players")).toStartWith(
    "players: rows 2, missing parents 1\n  row [8] refers to teams[2]\nCtlError: missing parents: 1."
  )
  const [json] = (await ctl(files.target, "--json", "check-references", "players")).split("CtlError")
  expect(JSON.parse(json)).toMatchObject([
    { collection: "players", orphans: [{ key: [8], parent: "teams", parentKey: [2] }] }
  ])
})

test("salvage keeps a reference if the parent's shape is lost", async () => {
  using files = scratch()
  expect(await salvageWithout(files, shapeOf("teams"))).toContain("teams: its list of indexes is lost")
  await expectEnforced(files.target)
})

test("salvage reports the references of a lost shape, and its advice restores them", async () => {
  using files = scratch()
  const notes = await salvageWithout(files, shapeOf("players"), shapeOf("staff"))
  expect(notes).toContain("players: its reference to teams is lost")
  expect(notes).toContain("staff: if it had references")
  expect(await relationsIn(files.target)).toEqual([])
  expect(await ctl(files.target, "collections")).not.toMatch(/references/i)
  {
    await using db = await open(files.target)
    await Promise.all([db.checkReferences(players), db.checkReferences(staff)])
  }
  await expectEnforced(files.target)
})

test("salvage removes and reports a reference to a collection of which nothing is left", async () => {
  using files = scratch()
  const notes = await salvageWithout(files, shapeOf("teams"), "first-team", "second-team")
  expect(notes).toContain("players: its reference to teams is lost")
  expect(await relationsIn(files.target)).toEqual(ofStaff)
})
