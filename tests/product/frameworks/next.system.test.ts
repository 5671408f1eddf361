/** The guide's recipe in the template of Next.js, with the versions of `pinned/`. The hunt tries the newest ones. */
import { expect, test } from "bun:test"
import { generatorArgs, worksStandalone, writeApplication } from "./nextTemplate.ts"
import { adopt, pinnedWorkshop } from "./templates.ts"
import { buildTimeoutMs, canInstall } from "./Workshop.ts"

test.skipIf(!canInstall)(
  "Next.js, standalone: SQL, a feed that resumes and is open at SIGTERM, and a cluster that starts late (on Linux x64)",
  async () => {
    const workshop = pinnedWorkshop()
    try {
      await workshop.build(["node_modules/.bin/create-next-app", ...generatorArgs])
      adopt(workshop)
      const { dependencies, devDependencies } = JSON.parse(workshop.read("package.json"))
      const names = Object.keys({ ...dependencies, ...devDependencies })
      expect(names.filter((name) => !workshop.has(`node_modules/${name}`))).toEqual([])
      writeApplication(workshop)
      await worksStandalone(workshop)
    } finally {
      await workshop.remove()
    }
  },
  buildTimeoutMs
)
