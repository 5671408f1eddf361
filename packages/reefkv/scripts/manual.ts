/** Puts the manual into the package. The `files` of the root's package.json name its parts, also for an install from git. */
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join, posix } from "node:path"
import workspaceManifest from "../../../package.json" with { type: "json" }

const workspace = join(import.meta.dir, "../../..")
/** The code of an install from git, and the picture of the root's README. The tarball has another README. */
const onlyFromGit: ReadonlyArray<string> = ["dist", "packages/reefkv/git", "docs/pictures/dashboard-moving.png"]
/** Its recipes work only in a clone. */
const contributorsPage = "docs/internals/contributing.md"
const relativeLink = /!?\[([^[\]]*)\]\((?![a-z]+:)([^)#\s]+)(#[^)\s]*)?\)/g

const placeOf = (file: string): string => (file === "packages/reefkv/README.md" ? "README.md" : file)

/** Turns reference links into inline links, and leaves out pictures in HTML, whose files the package lacks. */
const withInlineLinks = (text: string): string => {
  const definition = /^\[([\w-]+)\]: (\S+)\n/gm
  let inlined = text.replace(definition, "").replace(/<picture>.*?<\/picture>\n+/gs, "")
  for (const [, label, path] of text.matchAll(definition)) inlined = inlined.replaceAll(`][${label}]`, `](${path})`)
  return inlined
}

/** A link to a file that only the repository has becomes text with its path. */
const withLinksTo = (files: ReadonlyArray<string>, page: string): string =>
  withInlineLinks(readFileSync(join(workspace, page), "utf8")).replace(
    relativeLink,
    (link, label: string, path: string) => {
      const linked = posix.join(posix.dirname(page), path).replace(/\/$/, "")
      if (!files.some((file) => `${file}/`.startsWith(`${linked}/`)))
        return `${label} (\`${linked}\` in the repository)`
      return link.replace(
        `](${path}`,
        `](${posix.relative(posix.dirname(`/${placeOf(page)}`), `/${placeOf(linked)}`) || "."}`
      )
    }
  )

export const writeManual = (target: string): void => {
  const files = workspaceManifest.files
    .filter((pattern) => !onlyFromGit.includes(pattern))
    .flatMap((pattern) => [...new Bun.Glob(pattern).scanSync(workspace)])
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => file !== contributorsPage)
  for (const file of files) {
    const to = join(target, placeOf(file))
    cpSync(join(workspace, file), to)
    if (file.endsWith(".md") || file === "llms.txt") writeFileSync(to, withLinksTo(files, file))
    // Only Grafana reads its dashboard, almost half of which is indentation.
    if (file.endsWith("/grafana.json")) writeFileSync(to, JSON.stringify(JSON.parse(readFileSync(to, "utf8"))))
  }
}
