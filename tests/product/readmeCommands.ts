/** The commands of the repository's README: the lines of its shell blocks, and code in the text that starts a program. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

const readme = readFileSync(join(import.meta.dir, "../../README.md"), "utf8")
const block = /^```(\w*)\n(.*?)^```$/gms
const inBlocks = Array.from(readme.matchAll(block)).flatMap(([, language, text]) =>
  ["ts", "text", "toml"].includes(language ?? "") ? [] : text.replaceAll(/#.*/g, "").split("\n")
)
const inText = Array.from(readme.replace(block, "$2").matchAll(/`([^`]+)`/g), ([, code]) => code).filter((code) =>
  /^([A-Z_]+=\S*\s+)*((bunx?|np[mx]|pnpm|yarn|node|deno|reefkv|git|docker|curl)\s|\.\w*\/)/.test(code)
)

export const readmeCommands: ReadonlySet<string> = new Set(
  [...inBlocks, ...inText].map((command) => command.trim().replaceAll(/\s+/g, " ")).filter((command) => command !== "")
)

/** The configuration file that the README shows. */
export const readmeToml = /^```toml\n(.*?)^```$/ms.exec(readme)?.[1] ?? ""

/** fromGit.system.test.ts runs these. */
export const gitInstalls = {
  npm: "npm install --allow-git=root git+file:///path/to/reefkv",
  bun: "bun add --trust git+file:///path/to/reefkv"
} as const

/** package.system.test.ts runs this. */
export const runExample = "node app.mts"

export const wordsOf = (command: string): Array<string> =>
  Array.from(
    command.matchAll(/"([^"]*)"|\S+/g),
    ([word, quoted]) => quoted ?? (word === "bun" ? process.execPath : word)
  )
