/** The recipes of release 0.12 with the other bundler, in development, and installed from git. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/process/testing"
import { writeRepository } from "../installable.ts"
import { allParts, makeMailServer } from "./checks.ts"
import { nextFiles, nuxtFiles, partsOfCopies, svelteKitFiles, works } from "./recipes.ts"
import { buildTimeoutMs, call, canInstall, type Files, next, nextConfig, Workshop } from "./Workshop.ts"

const slow = (name: string, body: () => Promise<void>) => test(name, body, buildTimeoutMs)

/** Builds the standalone server, and runs it without the application's folder. */
const worksAlone = async (workshop: Workshop, settings: object, flags: ReadonlyArray<string>, parts = allParts) => {
  workshop.begin({ ...nextFiles, ...nextConfig({ output: "standalone", ...settings }), "old.db/data.db": "private" })
  expect(await workshop.build([next, "build", ...flags])).not.toMatch(/warning/i)
  const shipped = workshop.ship(".next/standalone")
  expect(readdirSync(shipped).sort()).toEqual([".next", "node_modules", "package.json", "server.js"])
  workshop.begin()
  await works(workshop, [join(shipped, "server.js")], parts)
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

  slow("Next.js with webpack ships no threads and no library for locks, and says what a node and SQL need", () => {
    const node = expect.stringContaining('serverExternalPackages: ["reefkv"]')
    return worksAlone(workshop, {}, ["--webpack"], {
      ...allParts,
      hasLocks: false,
      thread: "none was started",
      node,
      sql: node
    })
  })

  slow("Next.js with webpack and the package as an external", () =>
    worksAlone(workshop, { serverExternalPackages: ["reefkv"] }, ["--webpack"])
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

  for (const [name, files, command] of [
    ["Next.js", { ...nextFiles, ...nextConfig() }, next],
    ["Nuxt", nuxtFiles, "node_modules/.bin/nuxt"],
    ["SvelteKit", svelteKitFiles, "node_modules/.bin/vite"]
  ] as const) {
    slow(`${name} in development: after a change of the schema the data is there, and each job runs once`, async () => {
      using mail = makeMailServer()
      workshop.begin(files)
      const server = await workshop.serve([command, "dev"], { MAIL_URL: mail.url })
      const find = async () => (await call(server, "/api/users?email=ada@x.org")).user
      await awaitCondition("the server answers", async () => (await find()) ?? null, buildTimeoutMs)
      await call(server, "/api/users", { email: "ada@x.org", name: "Ada" })
      await awaitCondition("the first mail", () => mail.received[0])

      const [path = "", text = ""] = Object.entries(files).find(([, text]) => text.startsWith("// database.ts")) ?? []
      workshop.write({ [path]: text.replace("name: z.string()", 'name: z.string(), plan: z.string().default("free")') })
      await awaitCondition("the module is loaded", async () => (await find()).plan, buildTimeoutMs)
      expect(await find()).toEqual({ name: "Ada", plan: "free" })
      await call(server, "/api/users", { email: "bob@x.org", name: "Bob" })
      await awaitCondition("the second mail", () => mail.received[1])
      await server.process.stop()
      expect(mail.received).toEqual(["ada@x.org", "bob@x.org"])
    })
  }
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
    await worksAlone(workshop, {}, [], partsOfCopies)
  })
})
