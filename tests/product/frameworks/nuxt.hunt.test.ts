/** The guide's recipe in the newest Nuxt. */
import { join } from "node:path"
import { run } from "../installable.ts"
import { applicationFiles, build, survivesEdits, works } from "./application.ts"
import { edited } from "./guide.ts"
import { describeNewest, generate, generated, localTemplate } from "./templates.ts"
import type { Workshop } from "./Workshop.ts"

const nuxt = "node_modules/.bin/nuxt"
const folder = "server/utils"

const create = (workshop: Workshop, template: string): Promise<void> => {
  const answers = ["--no-install", "--no-gitInit", "--packageManager", "bun"]
  return generate(workshop, "create-nuxt", [generated, "--template", template, ...answers])
}

/** The generator takes no folder, but it takes the URL of an archive. */
const createFromFolder = async (workshop: Workshop, template: string): Promise<void> => {
  const archive = join(workshop.root, "nuxt.tar.gz")
  run(["tar", "czf", archive, "nuxt"], join(template, ".."))
  using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(Bun.file(archive)) })
  await create(workshop, `${server.url}nuxt.tar.gz`)
}

describeNewest(
  "Nuxt",
  {
    generate: (workshop) => {
      const local = localTemplate("nuxt")
      return local === undefined ? create(workshop, "minimal") : createFromFolder(workshop, local)
    },
    framework: /^nuxt$/,
    write: (workshop) => {
      // Prerendering runs the server's plugins during the build.
      const settings = 'devtools: { enabled: false }, nitro: { prerender: { routes: ["/"] } }'
      workshop.write({
        ...applicationFiles("Nuxt", folder),
        "nuxt.config.ts": edited(workshop.read("nuxt.config.ts"), /devtools: \{.*\}/, settings),
        "server/api/probe.js": "export default defineEventHandler(async (event) => probe(await readBody(event)))"
      })
    }
  },
  {
    built: async (workshop) => {
      await build(workshop, [nuxt, "build"])
      await works(workshop, [join(workshop.ship(".output"), "server/index.mjs")])
    },
    "in development": (workshop) => survivesEdits(workshop, [nuxt, "dev"], folder)
  }
)
