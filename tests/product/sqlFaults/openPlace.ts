import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { connect, type Database, type DatabaseEvent, open } from "../../../packages/reefkv/src/index.ts"

/** A directory, or the addresses of nodes. */
export type Place = string | ReadonlyArray<string>

/** Longer than any fault lasts. */
const timeoutMs = scaled(120_000)

export const openPlace = (place: Place, onEvent: (event: DatabaseEvent) => void = () => {}): Promise<Database> =>
  typeof place === "string"
    ? open(place, { onEvent, timeoutMs })
    : connect(place, { onEvent, timeoutMs, connectTimeoutMs: timeoutMs })
