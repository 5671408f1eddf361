/**
 * `bun apps/dashboard/src/writeAssets.ts FOLDER` writes the files of the page for packages that run on Node. They are compressed,
 * because most installations never read them.
 */
import { mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { gzipSync } from "node:zlib"
import { dashboardFiles } from "./assets.ts"

const folder = process.argv[2]
if (folder === undefined) {
  console.error("expected the folder to write to, found no argument: bun apps/dashboard/src/writeAssets.ts FOLDER")
  process.exit(2)
}
await mkdir(folder, { recursive: true })
for (const [name, { body }] of await dashboardFiles()) await writeFile(join(folder, `${name}.gz`), gzipSync(body))
