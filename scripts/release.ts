/**
 * `bun run release`: makes the next version of the package `reefkv` from the unreleased changes in CHANGELOG.md. It writes the
 * version into package.json and CHANGELOG.md, builds the tarball, and prints what is left to do. With `--dry-run` it writes only the
 * tarball, in `out/`.
 */
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { nextRelease, withRelease } from "./changelog.ts"

const root = join(import.meta.dir, "..")
const manifestPath = join(root, "package.json")
const changelogPath = join(root, "CHANGELOG.md")

const run = (command: ReadonlyArray<string>, cwd = root): string => {
  const { exitCode, stderr, stdout } = Bun.spawnSync([...command], { cwd })
  if (exitCode !== 0) throw new Error(`${command.join(" ")} failed:\n${stdout}\n${stderr}`)
  return stdout.toString()
}

const fail = (message: string): never => {
  console.error(`error: ${message}`)
  process.exit(1)
}

const flags = process.argv.slice(2)
const isDryRun = flags.includes("--dry-run")
const unknown = flags.find((flag) => flag !== "--dry-run")
if (unknown !== undefined) fail(`unknown flag ${unknown}; there is --dry-run`)
if (!isDryRun && run(["git", "status", "--porcelain"]) !== "") fail("there are changes that are not committed")

const manifest = readFileSync(manifestPath, "utf8")
const changelog = readFileSync(changelogPath, "utf8")
const current = String(JSON.parse(manifest).version)
const { notes, version } = nextRelease(changelog, current)

const folder = join(root, "out", `reefkv-${version}`)
const tarball = `${folder}.tgz`
mkdirSync(join(root, "out"), { recursive: true })
run([process.execPath, "packages/reefkv/scripts/build.ts", folder, version])
run([process.execPath, "pm", "pack", "--quiet", "--filename", tarball], folder)

console.log(`reefkv ${version}\n\n${notes}\n`)
console.log(run([process.execPath, "pm", "pack", "--dry-run"], folder).trim())
console.log(`\n${tarball}: ${(statSync(tarball).size / 1e6).toFixed(1)} MB`)

if (isDryRun) console.log("A dry run: package.json and CHANGELOG.md are unchanged.")
else {
  const field = `"version": "${current}"`
  // The workspaces have the version of the root, and the lockfile repeats it.
  for (const file of run(["git", "grep", "-lF", field, "--", "*package.json", "bun.lock"]).trim().split("\n")) {
    const path = join(root, file)
    writeFileSync(path, readFileSync(path, "utf8").replaceAll(field, `"version": "${version}"`))
  }
  writeFileSync(changelogPath, withRelease(changelog, version, new Date().toISOString().slice(0, 10)))
  console.log(`package.json and CHANGELOG.md have the version now. To publish it:

  git commit -am "release ${version}" && git tag v${version}
  npm publish ${tarball}`)
}
