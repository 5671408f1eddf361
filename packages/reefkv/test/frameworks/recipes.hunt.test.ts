/** Builds and runs the recipes of release 0.12. Other ways to build them are in builds.hunt.test.ts. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { livesThroughRestart, nextFiles, nuxtFiles, partsOfCopies, svelteKitFiles, works } from "./recipes.ts"
import { buildTimeoutMs, canInstall, next, nextConfig, Workshop } from "./Workshop.ts"

describe.skipIf(!canInstall)("the recipes (on Linux x64)", () => {
  let workshop: Workshop
  beforeAll(() => {
    workshop = new Workshop()
  }, buildTimeoutMs)
  afterEach(() => workshop.stopAll(), buildTimeoutMs)
  afterAll(() => workshop.remove(), buildTimeoutMs)

  const build = async (...args: ReadonlyArray<string>): Promise<string> => {
    const printed = await workshop.build(args, { DATA_DIR: "opened-by-build" })
    expect(workshop.has("opened-by-build")).toBe(false)
    return printed
  }

  test(
    "Next.js: `next start`, and the standalone server, which has no other file of the project",
    async () => {
      workshop.begin({ ...nextFiles, ...nextConfig({ output: "standalone" }), "old.db/store/data.db": "private" })
      expect(await build(next, "build")).not.toMatch(/warning/i)
      const shipped = workshop.ship(".next/standalone")
      expect(readdirSync(shipped).sort()).toEqual([".next", "node_modules", "package.json", "server.js"])
      workshop.write(nextConfig())
      await livesThroughRestart(workshop, [next, "start"], {}, async ({ address }) => {
        // A page has another copy of the package than the route that opened the database.
        expect(await (await fetch(`http://${address}/`)).text()).toContain("<h1>Ada</h1>")
      })
      workshop.begin()
      await works(workshop, [join(shipped, "server.js")], partsOfCopies)
    },
    buildTimeoutMs
  )

  test(
    "Nuxt",
    async () => {
      workshop.begin(nuxtFiles)
      await build("node_modules/.bin/nuxt", "build")
      await works(workshop, [join(workshop.ship(".output"), "server/index.mjs")])
    },
    buildTimeoutMs
  )

  test(
    "SvelteKit",
    async () => {
      workshop.begin(svelteKitFiles)
      await build("node_modules/.bin/vite", "build")
      await works(workshop, ["build"])
    },
    buildTimeoutMs
  )
})
