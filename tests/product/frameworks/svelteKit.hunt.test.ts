/** The guide's recipe in the newest SvelteKit. */
import { applicationFiles, build, survivesEdits, works } from "./application.ts"
import { probeRoute } from "./checks.ts"
import { describeNewest, generate, generated, type Template } from "./templates.ts"
import type { Workshop } from "./Workshop.ts"

const vite = "node_modules/.bin/vite"
const folder = "src/lib/server"
const answers = ["--template", "minimal", "--types", "ts", "--add", "sveltekit-adapter=adapter:node", "--no-install"]

const template: Template = {
  generate: (workshop) => generate(workshop, "sv", ["create", generated, ...answers]),
  write: (workshop) =>
    workshop.write({
      ...applicationFiles("SvelteKit", folder),
      // Prerendering runs the server's hooks during the build.
      "src/routes/+page.js": "export const prerender = true",
      "src/routes/api/probe/+server.js": probeRoute("../../../lib/server")
    })
}

/** The generator can still write a project for SvelteKit 2, with two names that version 3 has removed. */
const migrate = (workshop: Workshop): void => {
  const layout = "src/routes/+layout.svelte"
  workshop.write({
    [layout]: workshop.read(layout).replace("$lib/", "../lib/"),
    "tsconfig.json": workshop.read("tsconfig.json").replace("./.svelte-kit/tsconfig.json", "$$app/tsconfig")
  })
}

const built = async (workshop: Workshop): Promise<void> => {
  await build(workshop, [vite, "build"])
  await works(workshop, ["build"])
}

describeNewest("SvelteKit that the template allows", template, { built })

describeNewest(
  "SvelteKit",
  {
    ...template,
    framework: /^(@sveltejs\/.*|svelte|vite)$/,
    write: (workshop) => {
      migrate(workshop)
      template.write(workshop)
    }
  },
  { built, "in development": (workshop) => survivesEdits(workshop, [vite, "dev"], folder) }
)
