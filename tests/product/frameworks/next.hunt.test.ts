/** The guide's recipe in the newest Next.js. */
import { expect } from "bun:test"
import { once } from "node:events"
import { connect } from "node:net"
import { build, survivesEdits, works } from "./application.ts"
import { makeMailServer, newDirectory } from "./checks.ts"
import { configure, generatorArgs, showsPage, worksStandalone, writeApplication } from "./nextTemplate.ts"
import { describeNewest, generate } from "./templates.ts"
import { call, next, type Workshop } from "./Workshop.ts"

/** Fills the socket of a feed whose client does not read. Next.js would wait for that response without a limit. */
const stopsDespiteStalledClient = async (workshop: Workshop): Promise<void> => {
  using mail = makeMailServer()
  const env = { DATA_DIR: newDirectory(workshop), GRACE_MS: "1000", MAIL_URL: mail.url }
  const server = await workshop.serve([next, "start"], env)
  const { hostname, port } = new URL(`http://${server.address}`)
  const client = connect(Number(port), hostname)
  client.write(`GET /api/feed HTTP/1.1\r\nHost: ${server.address}\r\n\r\n`)
  await once(client, "readable")
  for (let i = 0; i < 20; i++) await call(server, "/api/users", { email: `${i}@x.org`, name: "x".repeat(500_000) })
  // The code after a stop by Next.js itself is 143.
  expect(await server.process.stop()).toMatchObject({
    code: 0,
    lines: expect.arrayContaining(["the database is closed"])
  })
  client.destroy()
}

describeNewest(
  "Next.js",
  {
    generate: (workshop) => generate(workshop, "create-next-app", generatorArgs),
    framework: /^(next|react|react-dom)$/,
    write: writeApplication
  },
  {
    "`next dev`": (workshop) => survivesEdits(workshop, [next, "dev"], "lib", false),
    "`next start`": async (workshop) => {
      configure(workshop)
      await build(workshop, [next, "build"])
      await works(workshop, [next, "start"], { whileRunning: showsPage })
      await stopsDespiteStalledClient(workshop)
    },
    "standalone, with Turbopack": (workshop) => worksStandalone(workshop),
    "standalone, with webpack": (workshop) => worksStandalone(workshop, "--webpack")
  }
)
