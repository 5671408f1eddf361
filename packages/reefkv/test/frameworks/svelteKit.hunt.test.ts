/** The guide's recipe in the newest SvelteKit. */
import { applicationFiles, build, survivesEdits, works } from "./application.ts"
import { probeRoute } from "./checks.ts"
import { describeNewest, generate, generated } from "./templates.ts"

const vite = "node_modules/.bin/vite"
const folder = "src/lib/server"
const answers = ["--template", "minimal", "--types", "ts", "--add", "sveltekit-adapter=adapter:node", "--no-install"]

describeNewest(
  "SvelteKit",
  {
    generate: (workshop) => generate(workshop, "sv", ["create", generated, ...answers]),
    framework: /^(@sveltejs\/.*|svelte|vite)$/,
    write: (workshop) =>
      workshop.write({
        ...applicationFiles("SvelteKit", folder),
        // Prerendering runs the server's hooks during the build.
        "src/routes/+page.js": "export const prerender = true",
        "src/routes/api/probe/+server.js": probeRoute("../../../lib/server")
      })
  },
  {
    built: async (workshop) => {
      await build(workshop, [vite, "build"])
      await works(workshop, ["build"])
    },
    "in development": (workshop) => survivesEdits(workshop, [vite, "dev"], folder)
  }
)
