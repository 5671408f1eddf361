/** The guide's application in the template of Next.js. */
import { expect } from "bun:test"
import { join } from "node:path"
import { applicationFiles, build, works } from "./application.ts"
import { probeRoute } from "./checks.ts"
import { edited } from "./guide.ts"
import { generated } from "./templates.ts"
import { next, type Server, type Workshop } from "./Workshop.ts"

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

/** Builds the standalone server, and runs it outside the application's folder. */
export const worksStandalone = async (workshop: Workshop, ...flags: ReadonlyArray<string>): Promise<void> => {
  configure(workshop, { output: "standalone" })
  expect(await build(workshop, [next, "build", ...flags])).not.toMatch(/warning/i)
  await works(workshop, [join(workshop.ship(".next/standalone"), "server.js")], { whileRunning: showsPage })
}
