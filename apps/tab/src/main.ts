/**
 * `bun run tab` serves the page at http://127.0.0.1:20190/, or at another `--port`.
 * `bun run tab --to FOLDER` writes it to a folder that any web server can host.
 */
import { mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { tabPort } from "@reefkv/sim-workloads"
import { buildFiles } from "./files.ts"
import { serve } from "./serve.ts"

const { values } = parseArgs({ options: { port: { type: "string" }, to: { type: "string" } } })

const fail = (message: string): never => {
  console.error(`error: ${message}`)
  return process.exit(1)
}

if (values.to === undefined) {
  const port = values.port ?? String(tabPort)
  if (!/^\d+$/.test(port) || Number(port) > 65_535) fail(`--port must be a number up to 65535, got "${port}"`)
  const { url } = await serve(Number(port)).catch((error: unknown) => {
    if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error
    return fail(`port ${port} is in use. Stop the program that listens there, or choose another port with --port`)
  })
  console.log(`a cluster in a tab: ${url}`)
} else {
  const folder = values.to
  await mkdir(folder, { recursive: true })
  let bytes = 0
  for (const [name, file] of await buildFiles()) {
    const body = new Uint8Array(await file.arrayBuffer())
    bytes += Bun.gzipSync(body).length
    await writeFile(join(folder, name), body)
  }
  console.log(`${folder} is ready for any web server: ${Math.ceil(bytes / 1_000)} KB compressed`)
}
