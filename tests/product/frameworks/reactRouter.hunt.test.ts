/** The guide's recipe in the newest React Router. */
import { applicationFiles, build, survivesEdits, works } from "./application.ts"
import { probeRoute } from "./checks.ts"
import { edited } from "./guide.ts"
import { describeNewest, generate, generated, localTemplate } from "./templates.ts"

const reactRouter = "node_modules/.bin/react-router"
const folder = "app/.server"

describeNewest(
  "React Router",
  {
    generate: (workshop) => {
      const local = localTemplate("react-router")
      const answers = ["--yes", "--no-install", "--no-git-init", "--no-agent-skills"]
      return generate(workshop, "create-react-router", [generated, ...answers, ...(local ? ["--template", local] : [])])
    },
    framework: /^(@react-router\/.*|react-router|react|react-dom)$/,
    write: (workshop) => {
      const files = applicationFiles("React Router", folder)
      workshop.write({
        ...files,
        // The template's links are web fonts.
        "app/root.tsx": edited(workshop.read("app/root.tsx"), /^export const links\b.*?^\];$/ms, ""),
        // Prerendering evaluates the server's modules during the build.
        "react-router.config.ts": edited(workshop.read("react-router.config.ts"), "ssr: true", '$&, prerender: ["/"]'),
        "app/routes.ts": edited(files["app/routes.ts"], "default [", '$&route("api/probe", "routes/probe.js"), '),
        "app/routes/probe.js": edited(probeRoute("../.server"), "POST", "action")
      })
    }
  },
  {
    built: async (workshop) => {
      await build(workshop, [reactRouter, "build"])
      await works(workshop, ["node_modules/.bin/react-router-serve", "build/server/index.js"])
    },
    "in development": (workshop) => survivesEdits(workshop, [reactRouter, "dev"], folder)
  }
)
