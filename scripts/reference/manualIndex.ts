/** The index of the manual, for people and in the form of llmstxt.org. Both are made from the README's table "The manual". */
import { posix } from "node:path"

const link = /\[[^\]]+\]\([^)]+\)/g

/** The texts, by their paths from the root. `references` has the pages of docs/reference by their names. */
export const manualIndexes = (readme: string, references: ReadonlyMap<string, string>): ReadonlyMap<string, string> => {
  const table = /^## The manual\n[^|]*((?:\|.*\n)+)/m.exec(readme)?.[1]
  if (table === undefined) throw new Error('README.md has no table under "The manual"')
  const [, summary = ""] = readme.split("\n\n")
  const section = (title: string, links: ReadonlyArray<string>): string =>
    `## ${title.charAt(0).toUpperCase()}${title.slice(1)}\n\n${links.map((one) => `- ${one}\n`).join("")}`
  const rows = table.trim().split("\n").slice(2)
  const forModels = [
    `# ReefKV\n\n${summary.replace(/^/gm, "> ")}\n`,
    "The paths are relative to this file, and the pages describe the version that they are installed with.\n",
    ...rows.map((row) => section(row.split("|")[1]?.trim() ?? "", row.match(link) ?? [])),
    section(
      "Reference",
      Array.from(references, ([name, text]) => `[${/^# (.*)/m.exec(text)?.[1]}](docs/reference/${name})`)
    )
  ]
  const forPeople = [
    "<!-- `bun run generate` writes this file from the table in the README. -->\n\n# The manual\n",
    table.replace(/(?<=\]\()(?![a-z]+:)[^)]+/g, (path) => posix.relative("/docs", `/${path}`)),
    "To follow links into ReefKV's source code, use a clone of its repository.\n"
  ]
  return new Map([
    ["llms.txt", forModels.join("\n")],
    ["docs/README.md", forPeople.join("\n")]
  ])
}
