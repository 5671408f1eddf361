/**
 * Installs what the lockfile names, before a script of package.json runs. It prints nothing unless it fails, because
 * the output of a script may be piped. `bun install --silent` would hide the cause of a failure too.
 */
import { spawnSync } from "node:child_process"

const { error, status, stderr, stdout } = spawnSync(process.execPath, ["install", "--frozen-lockfile"])
if (status !== 0) {
  console.error(error?.message ?? `${stdout}${stderr}`.trim())
  console.error("error: the dependencies could not be installed. After a change to a package.json, run `bun install`.")
  process.exit(1)
}
