/** Collections with references, for `--definition`. */
import { collection, unchecked } from "../../../reefkv/src/index.ts"

const plain = { key: [Number], value: unchecked() } as const
export const teams = collection("teams", plain)
export const players = collection("players", { ...plain, index: ["team"], references: [{ on: "team", to: teams }] })
export const staff = collection("staff", { ...plain, index: ["boss"], references: [{ on: "boss", to: "self" }] })
