/** The data of `bench owners`. */
import { type Collection, collection, unchecked } from "reefkv"

export const rows: Collection<[string, number], number, number, never> = collection("rows", {
  key: [String, Number],
  value: unchecked<number>()
})
export const counter: ReadonlyArray<string> = ["rows"]
