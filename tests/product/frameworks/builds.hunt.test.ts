/** The guide's recipes in pinned frameworks without their templates: against its advice on bundling, and installed from git. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import { writeRepository } from "../installable.ts"
import { applicationFiles, build, survivesEdits, works } from "./application.ts"
import { allParts, expectClosed, makeMailServer, newDirectory, partsOf, probeRoute } from "./checks.ts"
import { showsPage } from "./nextTemplate.ts"
import { buildTimeoutMs, call, canInstall, type Files, next, nextConfig, Workshop } from "./Workshop.ts"

const slow = (name: string, body: () => Promise<void>) => test(name, body, buildTimeoutMs)

const asksForExternal = expect.stringContaining('serverExternalPackages: ["reefkv"]')

/** Builds the standalone server without `serverExternalPackages`, and runs it without the application's folder. */
const worksBundled = async (workshop: Workshop, flags: ReadonlyArray<string>, missingParts: object = {}) => {
  const { "next.config.ts": _, ...files } = applicationFiles("Next.js", "lib")
  workshop.begin({
    ...files,
    ...nextConfig({ output: "standalone" }),
    "app/layout.tsx": "export default ({ children }: React.PropsWithChildren) => <html><body>{children}</body></html>",
    "app/api/probe/route.js": probeRoute("../../../lib"),
    "old.db/data.db": "private"
  })
  expect(await build(workshop, [next, "build", ...flags])).not.toMatch(/warning/i)
  const shipped = workshop.ship(".next/standalone")
  expect(readdirSync(shipped).sort()).toEqual([".next", "node_modules", "package.json", "server.js"])
  workshop.begin()
  using mail = makeMailServer()
  const env = { DATA_DIR: newDirectory(workshop), MAIL_URL: mail.url }
  const server = await workshop.serve([join(shipped, "server.js")], env)
  await call(server, "/api/users", { email: "ada@x.org", name: "Ada" })
  expect(await awaitCondition("the mail", () => mail.received[0])).toBe("ada@x.org")
  await showsPage(server)
  // A route has another copy of the package than the one that opened the database, so SQL is refused.
  expect(await partsOf(workshop, server)).toEqual({ ...allParts, sql: asksForExternal, ...missingParts })
  server.process.signal("SIGTERM")
  await expectClosed(server)
}

/** Opens its directory whenever it is evaluated. */
const counter = (version: number): Files => ({
  "app/count/route.js": `
    import { open } from "reefkv"
    const db = await open("counter.db")
    export const POST = async () => Response.json({ version: ${version}, visits: Number(await db.add(["visits"], 1n)) })`
})

describe.skipIf(!canInstall)("from the tarball (on Linux x64)", () => {
  let workshop: Workshop
  beforeAll(() => {
    workshop = new Workshop()
  }, buildTimeoutMs)
  afterEach(() => workshop.stopAll(), buildTimeoutMs)
  afterAll(() => workshop.remove(), buildTimeoutMs)

  slow("Next.js with Turbopack ships all parts, and says what SQL needs", () => worksBundled(workshop, []))

  slow("Next.js with webpack ships no threads and no library for locks, and says what a node and SQL need", () =>
    worksBundled(workshop, ["--webpack"], { hasLocks: false, thread: "none was started", node: asksForExternal })
  )

  slow("Next.js: the build of an edge route fails, and says what to do", async () => {
    const route = `${counter(1)["app/count/route.js"]}\nexport const runtime = "edge"`
    workshop.begin({ ...nextConfig(), "app/count/route.js": route })
    await expect(workshop.build([next, "build"])).rejects.toThrow("Error: reefkv runs on a server")
  })

  slow("`next dev`: a route that is saved opens its directory again", async () => {
    workshop.begin({ ...nextConfig(), ...counter(1) })
    const server = await workshop.serve([next, "dev"])
    let visits = 0
    for (const version of [1, 2, 3]) {
      workshop.write(counter(version))
      const reloaded = async () => {
        const answer = await call(server, "/count", {})
        visits++
        return answer.version === version ? answer : undefined
      }
      expect(await awaitCondition("the route is loaded", reloaded, buildTimeoutMs)).toEqual({ version, visits })
    }
  })

  // The other test of Nuxt needs GitHub for its template.
  slow("Nuxt, built and in development", async () => {
    const nuxt = "node_modules/.bin/nuxt"
    workshop.begin({
      ...applicationFiles("Nuxt", "server/utils"),
      "nuxt.config.ts": "export default { devtools: { enabled: false } }",
      "server/api/probe.js": "export default defineEventHandler(async (event) => probe(await readBody(event)))"
    })
    await build(workshop, [nuxt, "build"])
    await works(workshop, [join(workshop.ship(".output"), "server/index.mjs")])
    await survivesEdits(workshop, [nuxt, "dev"], "server/utils")
  })
})

describe.skipIf(!canInstall)("from git (on Linux x64)", () => {
  let workshop: Workshop
  beforeAll(() => {
    workshop = new Workshop((folder) => [writeRepository(folder)])
  }, buildTimeoutMs)
  afterAll(() => workshop.remove(), buildTimeoutMs)

  slow("Next.js: the first build builds the package, and the next one bundles it", async () => {
    workshop.begin({ ...nextConfig(), ...counter(1) })
    expect(await workshop.build([next, "build"])).toContain("building the package, once")
    const server = await workshop.serve([next, "start"])
    expect(await call(server, "/count", {})).toEqual({ version: 1, visits: 1 })
    await server.process.stop()
    await worksBundled(workshop, [])
  })
})
