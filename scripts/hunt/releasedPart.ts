/** `bun releasedPart.ts RELEASE`: runs one part (part.ts) of the files that `test:released --system` runs for a release. */
import { join } from "node:path"
import { outcomes } from "../released/plan.ts"
import { inPart } from "./part.ts"

const release = process.argv[2] ?? ""
const command = [process.execPath, join(import.meta.dir, "../released/main.ts"), "--system", "--release", release]
// The tests of a release must not divide themselves again.
const env = { ...process.env, TEST_PART: undefined }

const list = Bun.spawnSync([...command, "--list"], { env, stderr: "inherit" })
const lines = list.stdout.toString().split("\n")
if (!list.success) throw new Error(`the files of ${release} cannot be listed:\n${list.stdout}`)
// All files of the release are divided, so that a change of today's tests moves no file to another job.
const files = inPart(lines)
  .filter((line) => line.endsWith(`: ${outcomes.run}`))
  .map((line) => `/${line.slice(line.indexOf(" ") + 1, line.lastIndexOf(": "))}`)
if (files.length === 0) console.log("this part has no file")
else process.exitCode = await Bun.spawn([...command, "--verbose", ...files], { env, stdout: "inherit" }).exited
