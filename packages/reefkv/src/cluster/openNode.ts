/** `open` with the option `cluster`. */
import type { ByteStore } from "@reefkv/client/facade"
import { errorIn } from "../common/errors.ts"
import type { OpenOptions } from "../open.ts"

export const openNode = (_: OpenOptions): Promise<ByteStore> =>
  Promise.reject(errorIn("open", "this version cannot run a node: start `reefkv node`, and use `connect`", "refused"))
