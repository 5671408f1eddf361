/** The definitions of pendingMigration.test.ts. An import loads them from a module. */
import { collection, unchecked } from "../../../reefkv/src/index.ts"

const up = ({ mail }: { mail: string }) => ({ mail: mail.toLowerCase() })
const options = { key: [Number], value: unchecked(), unique: ["mail"] } as const

export const older = collection("users", options)
export const newer = collection("users", { ...options, migrations: [{ up, down: (row) => row }] })
