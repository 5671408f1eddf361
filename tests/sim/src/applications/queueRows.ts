import type { Message } from "@reefkv/database"
import { collection, unchecked } from "reefkv"

/** The stored rows of a queue, for checks that its public calls cannot make. format/messages.ts lists them. */
export const queueRows = ({ name }: { readonly name: string }) =>
  collection(name, { key: [String, Number, BigInt, Number], value: unchecked<Message>() })
