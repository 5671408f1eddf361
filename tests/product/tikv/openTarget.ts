/** `open` in memory, or on TiKV a connection over gRPC to a new cluster behind the front. */
import { splitting } from "../../../packages/client/test/tikv/splitting.ts"
import { connect, type Database, open } from "../../../packages/reefkv/src/index.ts"
import { isOnTikv, resolveEveryMs } from "./target.ts"

export const openTarget = async (): Promise<Database> => {
  if (!isOnTikv()) return open()
  const { startTikv } = await import("../../../packages/client/test/tikv/startTikv.ts")
  const tikv = await startTikv()
  tikv.intercept(splitting(tikv))
  tikv.hooks.resolveEvery(resolveEveryMs())
  const db = await connect(tikv.address)
  const close = () => db.close().finally(tikv.close)
  return { ...db, close, [Symbol.asyncDispose]: close }
}
