/**
 * Installs what the lockfile names, before a script of package.json runs. It prints nothing unless it fails, because
 * the output of a script may be piped. `bun install --silent` would hide the cause of a failure too.
 */
import { spawnSync } from "node:child_process"
import { packageManager } from "../package.json"

const { error, status, stderr, stdout } = spawnSync(process.execPath, ["install", "--frozen-lockfile"])
if (status !== 0) {
  const output = error?.message ?? `${stdout}${stderr}`.trim()
  const pinned = packageManager.replace("bun@", "")
  // The version is only compared after a failure, because some older versions can install from the lockfile.
  if (Bun.semver.order(Bun.version, pinned) < 0) {
    // Bun's own note on a frozen lockfile advises to rewrite it.
    if (!output.includes("lockfile is frozen")) console.error(output)
    console.error(
      `error: Bun ${Bun.version} could not install the dependencies, and is older than Bun ${pinned}, which wrote bun.lock.\n` +
        `Run \`bun upgrade\`, or write \`npx -y --allow-scripts=bun ${packageManager}\` for \`bun\`.`
    )
  } else {
    console.error(output)
    console.error(
      "error: the dependencies could not be installed. After a change to a package.json, run `bun install`."
    )
  }
  process.exit(1)
}
