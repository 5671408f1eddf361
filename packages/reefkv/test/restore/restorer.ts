/** `restorer.ts ARCHIVE DIRECTORY [STEP]` opens the directory with `restoreIfEmpty`, or kills itself in a step of its restore. */
import { openLocation, restoreDirectoryIfEmpty } from "@reefkv/backup/internal"
import { Effect } from "effect"
import { open } from "../../src/index.ts"
import { look } from "../backup/shop.ts"

const [to, directory, fatalStep] = process.argv.slice(2)
if (fatalStep !== undefined) {
  const onProgress = ({ step }) => step === fatalStep && process.kill(process.pid, "SIGKILL")
  const restore = (archive) => restoreDirectoryIfEmpty(directory, archive, { onProgress })
  await Effect.runPromise(Effect.flatMap(openLocation(to, undefined), restore))
}
let hasRestored = false
const onEvent = ({ type }) => (hasRestored ||= type === "backup-restored")
await using db = await open(directory, { backup: { to, restoreIfEmpty: true }, onEvent })
console.log(JSON.stringify({ ...(await look(db)), hasRestored }))
