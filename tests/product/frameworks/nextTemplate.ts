/** The guide's application in the template of Next.js. */
import { expect } from "bun:test"
import { connect } from "node:net"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import { applicationFiles, build, works } from "./application.ts"
import { accepts, expectClosed, makeMailServer, newDirectory, probeRoute } from "./checks.ts"
import { edited } from "./guide.ts"
import { generated } from "./templates.ts"
import { call, next, type Server, type Workshop } from "./Workshop.ts"

/** The default answers, without the linter, which no build runs. */
export const generatorArgs = [
  generated,
  "--yes",
  "--no-linter",
  "--no-agent-feedback",
  "--skip-install",
  "--disable-git"
]

/** The settings are those of the template, the guide and the test. `offline` keeps Next.js from asking for updates. */
export const configure = (workshop: Workshop, settings: object = {}): void =>
  workshop.write({
    "next.config.ts": `
      import guide from "./guide.config"
      import template from "./template.config"
      const offline = { agentRules: false, experimental: { ...template.experimental, agentUpgrade: false } }
      export default { ...template, ...guide, ...offline, ...${JSON.stringify(settings)} }`
  })

export const writeApplication = (workshop: Workshop): void => {
  const { "next.config.ts": guideConfig, ...files } = applicationFiles("Next.js", "lib")
  // The build would download the template's fonts.
  const fonts = /import (\{.*\}) from "next\/font\/google"/
  const noFonts = 'const $1 = new Proxy<Record<string, (_: object) => { variable: "" }>>({}, { get: () => Object })'
  expect(workshop.read("next.config.ts")).toContain("cacheComponents: true")
  workshop.write({
    ...files,
    // Libraries for sessions read the request from its context, also when a feed checks the session again.
    "lib/auth.ts": `
      import { headers } from "next/headers"
      export const tenantOf = async (_: Request) => (await headers()).get("x-tenant") ?? "acme"`,
    "lib/counter.ts": "export const one = 1n",
    "tsconfig.json": edited(workshop.read("tsconfig.json"), /"target": "\w+"/, '"target": "ES2022"'),
    "guide.config.ts": guideConfig,
    "template.config.ts": workshop.read("next.config.ts"),
    "app/layout.tsx": edited(workshop.read("app/layout.tsx"), fonts, noFonts),
    "app/api/probe/route.js": probeRoute("../../../lib")
  })
  configure(workshop)
}

export const showsPage = async ({ address }: Server): Promise<void> => {
  expect(await (await fetch(`http://${address}/`)).text()).toContain("<h1>Ada</h1>")
}

/** Like a load balancer, the client has a request under way at SIGTERM, and then uses its connection again. */
const closesBusyConnection = async (workshop: Workshop, command: ReadonlyArray<string>): Promise<void> => {
  using mail = makeMailServer()
  const server = await workshop.serve(command, { DATA_DIR: newDirectory(workshop), MAIL_URL: mail.url })
  const { hostname, port } = new URL(`http://${server.address}`)
  const client = connect(Number(port), hostname).setEncoding("utf8")
  let received = ""
  client.on("data", (text) => {
    received += text
  })
  const receive = (text: string) => awaitCondition(text, () => received.includes(text) || undefined)
  const body = JSON.stringify({ email: "ada@x.org", name: "Ada" })
  const rest = `/api/users HTTP/1.1\r\nHost: ${server.address}\r\n`
  expect(await call(server, "/api/users")).toEqual([])
  client.write(`POST ${rest}Expect: 100-continue\r\nContent-Length: ${body.length}\r\n\r\n`)
  await receive("100 Continue")
  server.process.signal("SIGTERM")
  await awaitCondition("the server has closed its port", async () => ((await accepts(server)) ? undefined : true))
  client.write(body)
  await receive("\r\n0\r\n\r\n")
  received = ""
  client.write(`GET ${rest}\r\n`)
  await receive('"count":1')
  expect(received).toMatch(/^connection: close/im)
  await expectClosed(server)
}

/** Builds the standalone server, and runs it outside the application's folder. */
export const worksStandalone = async (workshop: Workshop, ...flags: ReadonlyArray<string>): Promise<void> => {
  configure(workshop, { output: "standalone" })
  expect(await build(workshop, [next, "build", ...flags])).not.toMatch(/warning/i)
  const command = [join(workshop.ship(".next/standalone"), "server.js")]
  await works(workshop, command, { whileRunning: showsPage })
  await closesBusyConnection(workshop, command)
}
