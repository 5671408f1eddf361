/**
 * Starts applications from the frameworks' own templates.
 *
 * The generators of Nuxt, React Router and Astro download their templates from GitHub. On a machine without access to
 * it, TEST_TEMPLATES names a folder that has these templates as `nuxt`, `react-router` and `astro`.
 */
import { afterAll, afterEach, beforeAll, describe, test } from "bun:test"
import { cpSync, rmSync } from "node:fs"
import { join } from "node:path"
import { run, writeTarball } from "../installable.ts"
import { buildTimeoutMs, canInstall, Workshop } from "./Workshop.ts"

/** The folder into which a generator writes, inside the workshop's application. */
export const generated = "generated"

export const localTemplate = (name: string): string | undefined => {
  const folder = process.env["TEST_TEMPLATES"]
  return folder === undefined ? undefined : join(folder, name)
}

/** Has Node, the package, and the pinned versions for the template of Next.js. */
export const pinnedWorkshop = (): Workshop => new Workshop(undefined, join(import.meta.dir, "pinned"))

const addNewest = (workshop: Workshop, names: ReadonlyArray<string>, ...others: ReadonlyArray<string>): void => {
  const newest = names.map((name) => `${name}@latest`)
  const printed = run([process.execPath, "add", "--ignore-scripts", ...newest, ...others], workshop.folder)
  console.log(printed.match(/^installed \S+/gm)?.join("\n"))
}

/** Runs the newest version of a generator. */
export const generate = async (workshop: Workshop, generator: string, args: ReadonlyArray<string>): Promise<void> => {
  addNewest(workshop, [generator])
  await workshop.build([`node_modules/.bin/${generator}`, ...args], { XDG_CACHE_HOME: join(workshop.root, "cache") })
}

/** Makes the generated project the workshop's application. The installation stays. */
export const adopt = (workshop: Workshop): void => {
  const project = join(workshop.root, generated)
  cpSync(join(workshop.folder, generated), project, { recursive: true })
  workshop.begin()
  cpSync(project, workshop.folder, { recursive: true })
}

export interface Template {
  /** Writes the project into `generated`. */
  readonly generate: (workshop: Workshop) => Promise<void>
  /** Selects the template's dependencies that get their newest versions. The others stay within its ranges. */
  readonly framework?: RegExp
  /** The packages that the guide adds, beside `reefkv` and `zod`. */
  readonly added?: ReadonlyArray<string>
  /** Adds the guide's files. */
  readonly write: (workshop: Workshop) => void
}

/** Defines tests that share one application, from the newest generator and with the newest framework. */
export const describeNewest = (
  name: string,
  template: Template,
  tests: Readonly<Record<string, (workshop: Workshop) => Promise<void>>>
): void =>
  describe.skipIf(!canInstall)(`the newest ${name}, from its template (on Linux x64)`, () => {
    let workshop: Workshop
    beforeAll(async () => {
      workshop = pinnedWorkshop()
      await template.generate(workshop)
      adopt(workshop)
      rmSync(join(workshop.folder, "node_modules"), { recursive: true })
      const { dependencies, devDependencies } = JSON.parse(workshop.read("package.json"))
      const own = Object.keys({ ...dependencies, ...devDependencies }).filter((one) => template.framework?.test(one))
      addNewest(workshop, [...own, ...(template.added ?? []), "zod"], writeTarball(workshop.root))
      template.write(workshop)
    }, buildTimeoutMs)
    afterEach(() => workshop.stopAll(), buildTimeoutMs)
    afterAll(() => workshop.remove(), buildTimeoutMs)
    for (const [title, body] of Object.entries(tests)) test(title, () => body(workshop), buildTimeoutMs)
  })
