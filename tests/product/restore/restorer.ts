/** `restorer.ts ARCHIVE DIRECTORY [STEP]` opens the directory with `restoreIfEmpty`, or kills itself in a step of its restore. */
import { openLocation, restoreDirectoryIfEmpty, restoreOpenIfEmpty } from "@reefkv/backup"
import { Effect } from "effect"
import { open } from "../../../packages/reefkv/src/index.ts"
import { look } from "../backup/shop.ts"
import { openStore } from "../writerWorld.ts"

const [to, directory, fatalStep] = process.argv.slice(2)
if (fatalStep !== undefined) {
  const onProgress = ({ step }) => step === fatalStep && process.kill(process.pid, "SIGKILL")
  const restore = Effect.gen(function* () {
    const archive = yield* openLocation(to, undefined)
    yield* restoreDirectoryIfEmpty(directory, archive, { onProgress })
    yield* restoreOpenIfEmpty(directory, (yield* openStore({ directory })).endpoint, archive, { onProgress })
  })
  await Effect.runPromise(Effect.scoped(restore))
}
let hasRestored = false
const onEvent = ({ type }) => (hasRestored ||= type === "backup-restored")
await using db = await open(directory, { backup: { to, restoreIfEmpty: true }, onEvent })
console.log(JSON.stringify({ ...(await look(db)), hasRestored }))
