/** A preload for `bun test`, which replaces one source file in memory, and notes which test file is running. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { plugin } from "bun"

export interface Plant {
  readonly path: string
  readonly contents: string
}

const folder = process.env["TEST_PLANT"] ?? ""
const plant: Plant | null = JSON.parse(readFileSync(join(folder, "plant.json"), "utf8"))

plugin({
  name: "planted bug",
  setup: (build) => {
    if (plant !== null) {
      const filter = new RegExp(`^${RegExp.escape(plant.path)}$`)
      build.onLoad({ filter }, () => ({ contents: plant.contents, loader: "ts" }))
    }
    build.onLoad({ filter: /\.test\.tsx?$/ }, ({ path }) => {
      writeFileSync(join(folder, "running"), path)
      return { contents: readFileSync(path, "utf8"), loader: path.endsWith("x") ? "tsx" : "ts" }
    })
  }
})
