/** The folders in the maps of the packages `reefkv` and `database` are those of the code. */
import { expect, test } from "bun:test"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "./tiers.ts"

interface Rule {
  readonly from: { readonly path?: string }
  readonly to: { readonly pathNot?: ReadonlyArray<string> }
}

const library = "packages/database"
const read = (path: string): string => readFileSync(join(root, library, path), "utf8")
const [ofLibrary = "", ofCollections = ""] = read("README.md").split(/^## /m)
const rules: ReadonlyArray<Rule> = require("../.dependency-cruiser.cjs").forbidden

test.each([
  ["packages/reefkv/src", read("../reefkv/src/README.md")],
  [`${library}/src`, ofLibrary],
  [`${library}/src/collections`, ofCollections]
])("the map has each folder of %s, in the enforced order", (house, table) => {
  const rows = Array.from(table.matchAll(/^\| `(.*?)` \|/gm), ([, rooms = ""]) => rooms.split("`, `"))
  const entries = readdirSync(join(root, house), { withFileTypes: true })
  const rooms = entries.filter((entry) => entry.isDirectory() || house.endsWith("/collections")).map(({ name }) => name)
  expect(rows.flat().sort()).toEqual(rooms.sort())
  const pathOf = (room: string): string => `^${house}/${room}${room === "open" ? "[/.]" : "/"}`
  for (const [level, row] of rows.entries()) {
    for (const room of row) {
      const rule = rules.findLast(({ from }) => from.path === pathOf(room))
      expect(rule?.to.pathNot).toEqual([room, ...rows.slice(0, level).flat()].map(pathOf))
    }
  }
})
