/** The rows of `bench grow` and `bench steady`. */
import { collection, unchecked } from "reefkv"
import { randomBytes, seededRandom } from "../process/seeded.ts"

export interface Order {
  readonly customer: number
  readonly status: number
  readonly note: string
}

export const orders = collection("orders", { key: [Number], value: unchecked<Order>(), index: ["customer", "status"] })
/** Each write of `bench grow` also adds a row here, so that a lost write is noticed. */
export const receipts = collection("receipts", { key: [String], value: unchecked<number>() })

const customers = 50_000
/** The approximate size of an order without its note. */
const fieldsBytes = 40

/** The note depends only on the id, so a reader can verify it. It is random, so that engines cannot compress it away. */
export const orderOf = (id: number, rowBytes: number, status = id % 4): Order => ({
  customer: id % customers,
  status,
  note: Buffer.from(randomBytes(seededRandom(id), Math.floor(0.75 * (rowBytes - fieldsBytes)))).toString("base64")
})
