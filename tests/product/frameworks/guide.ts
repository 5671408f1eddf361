/** The files that docs/guide/frameworks.md shows. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Files } from "./Workshop.ts"

const page = readFileSync(join(import.meta.dir, "../../../docs/guide/frameworks.md"), "utf8")

/** Returns the blocks of a chapter. The first line of a block names its file. */
export const chapterFiles = (chapter: string): Files => {
  const text = page.split(`\n## ${chapter}\n`)[1]?.split("\n## ")[0]
  if (text === undefined) throw new Error(`the guide has no chapter ${chapter}`)
  const blocks = text.matchAll(/^```\w+\n(\/\/ (\S+)\n.*?)^```$/gms)
  return Object.fromEntries(Array.from(blocks, ([, block, path]) => [path, block]))
}

/** Like `replace`, but fails if the text has no match. */
export const edited = (text: string, old: string | RegExp, replacement: string): string => {
  const result = text.replace(old, replacement)
  if (result === text) throw new Error(`${old} is not in:\n${text}`)
  return result
}

/** The modules that all recipes share, and the two that the guide leaves to its reader. A header names the tenant. */
export const sharedFiles: Files = {
  ...chapterFiles("The database"),
  ...chapterFiles("Requests and a live feed"),
  ...chapterFiles("The feed in a browser"),
  "auth.ts": 'export const tenantOf = async (request: Request) => request.headers.get("x-tenant") ?? "acme"',
  "mail.ts":
    'export const sendMail = (email: string) => fetch(process.env.MAIL_URL ?? "", { method: "POST", body: email })'
}
