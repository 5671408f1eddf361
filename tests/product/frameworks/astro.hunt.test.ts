/** The guide's recipe in the newest Astro. */
import { cpSync } from "node:fs"
import { join } from "node:path"
import { applicationFiles, build, survivesEdits, works } from "./application.ts"
import { probeRoute } from "./checks.ts"
import { describeNewest, generate, generated, localTemplate } from "./templates.ts"

const astro = "node_modules/.bin/astro"
const folder = "src/lib"
const answers = ["--template", "minimal", "--yes", "--no-install", "--no-git", "--skip-houston"]

describeNewest(
  "Astro",
  {
    generate: async (workshop) => {
      const local = localTemplate("astro")
      // The generator looks up github.com whatever its template is, so a local template is copied without it.
      if (local === undefined) await generate(workshop, "create-astro", [generated, ...answers])
      else cpSync(local, join(workshop.folder, generated), { recursive: true })
    },
    framework: /^astro$/,
    added: ["@astrojs/node"],
    write: (workshop) =>
      workshop.write({
        ...applicationFiles("Astro", folder),
        // Prerendering runs the middleware during the build.
        "src/pages/early.js": 'export const prerender = true\nexport const GET = () => new Response("early")',
        "src/pages/api/probe.js": probeRoute("../../lib")
      })
  },
  {
    built: async (workshop) => {
      await build(workshop, [astro, "build"])
      await works(workshop, ["dist/server/entry.mjs"], { closesPort: false })
    },
    // With a lock file, the server can choose to run in the background.
    "in development": (workshop) => survivesEdits(workshop, [astro, "dev", "--ignore-lock"], folder)
  }
)
