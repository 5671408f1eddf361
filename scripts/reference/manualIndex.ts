/** The index of the manual in the form of llmstxt.org. It is made from the table in docs/README.md. */
import { posix } from "node:path"

const link = /\[[^\]]+\]\([^)]+\)/g

/** `references` has the pages of docs/reference by their names. */
export const indexForModels = (readme: string, manual: string, references: ReadonlyMap<string, string>): string => {
  const table = /^(?:\|.*\n)+/m.exec(manual)?.[0]
  if (table === undefined) throw new Error("docs/README.md has no table")
  const [, summary = ""] = readme.split("\n\n")
  const section = (title: string, links: ReadonlyArray<string>): string =>
    `## ${title.charAt(0).toUpperCase()}${title.slice(1)}\n\n${links.map((one) => `- ${one}\n`).join("")}`
  const fromRoot = table.replace(/(?<=\]\()(?![a-z]+:)[^)]+/g, (path) => posix.join("docs", path))
  const rows = fromRoot.trim().split("\n").slice(2)
  return [
    `# ReefKV\n\n${summary.replace(/^/gm, "> ")}\n`,
    "The paths are relative to this file, and the pages describe the version that they are installed with.\n",
    ...rows.map((row) => section(row.split("|")[1]?.trim() ?? "", row.match(link) ?? [])),
    section(
      "Reference",
      Array.from(references, ([name, text]) => `[${/^# (.*)/m.exec(text)?.[1]}](docs/reference/${name})`)
    )
  ].join("\n")
}
