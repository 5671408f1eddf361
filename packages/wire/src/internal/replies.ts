export { PacedWriter } from "./PacedWriter.ts"
export { processReplies } from "./processReplies.ts"
export {
  noMemoryText,
  ReplyAccount,
  ReplyClient,
  ReplyMemory,
  Reservation,
  SMALL_REPLY_BYTES,
  STALLED_MS,
  stalledText,
  type WaitEnd,
  waitersText
} from "./ReplyMemory.ts"
