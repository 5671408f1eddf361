/** Most tests of the tier `system`, and the real clients, start the executable: node/src/testing/commandOf.ts. */
import { join } from "node:path"
import { root } from "./tiers.ts"

/** Returns the variables that name it; none on a system for which there is no executable. */
export const buildTestExecutable = async (): Promise<Record<string, string>> => {
  if (process.platform !== "linux") return {}
  const executable = join(root, "node_modules/.cache/reefkv-test/reefkv")
  await Bun.$`${process.execPath} scripts/executable.ts linux-${process.arch} ${executable}`.cwd(root)
  return { TEST_EXECUTABLE: executable }
}

/** A job of the hunt must not replace the file while other jobs start it. */
export const inheritOrBuildTestExecutable = async (): Promise<Record<string, string>> =>
  process.env["TEST_EXECUTABLE"] === undefined ? buildTestExecutable() : {}
