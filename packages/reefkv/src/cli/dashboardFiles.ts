/**
 * Loads the files of the dashboard's page. The npm package has them in a folder beside the program; in the repository,
 * the page is a separate app.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { basename, extname } from "node:path"
import { fileURLToPath } from "node:url"
import { gunzipSync } from "node:zlib"

const types: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml"
}

/**
 * Returns a function that loads the files, or undefined when running from the sources, where the folder does not exist.
 */
export const dashboardFiles = () => {
  const folder = new URL("./dashboard/", import.meta.url)
  if (!existsSync(fileURLToPath(folder))) return undefined
  return async () =>
    new Map(
      readdirSync(folder).map((file) => {
        const name = basename(file, ".gz")
        const type = types[extname(name)] ?? "application/octet-stream"
        return [name, { type, body: gunzipSync(readFileSync(new URL(file, folder))) }]
      })
    )
}
