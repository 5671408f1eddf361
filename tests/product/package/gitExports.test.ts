/** The root's package.json is the manifest of an install from git. Its patterns must offer the entries of the tarball. */
import { expect, test } from "bun:test"
import { basename } from "node:path"
import { exports as ofGit } from "../../../package.json"
import { exports as sources } from "../../../packages/reefkv/package.json"

/** A name of its own comes before the pattern, as in Node. */
const conditionsOf = (entry: string) =>
  entry in ofGit ? ofGit[entry] : JSON.parse(JSON.stringify(ofGit["./*"]).replaceAll("*", entry.slice(2)))

test.each(Object.entries(sources))("%s has the conditions of the main entry, with its own files", (entry, source) => {
  const name = basename(source, ".ts")
  // As text, because the order of conditions matters.
  expect(JSON.stringify(conditionsOf(entry))).toBe(JSON.stringify(ofGit["."]).replaceAll("/index.", `/${name}.`))
  // The name of a module is no second way to import it.
  if (entry !== `./${name}`) expect(conditionsOf(`./${name}`)).toBeNull()
})
