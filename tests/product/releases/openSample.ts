import { join } from "node:path"
import { open } from "../../../packages/reefkv/src/index.ts"
import { unpack } from "./archives.ts"

/** Opens the folder `store` of an archive, and collects the types of its events after the upgrade. */
export const openSample = async (archive: string) => {
  const stack = new AsyncDisposableStack()
  const { directory } = stack.use(await unpack(archive))
  const events: Array<string> = []
  const db = stack.use(await open(join(directory, "store"), { onEvent: ({ type }) => events.push(type) }))
  if (events.splice(0, events.lastIndexOf("upgrade-progress") + 1).some((type) => type !== "upgrade-progress"))
    throw new Error("the upgrade has sent another event")
  return { db, directory, events, [Symbol.asyncDispose]: () => stack.disposeAsync() }
}
