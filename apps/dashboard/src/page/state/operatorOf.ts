/** The border to schedulers of releases 0.2 to 0.4, whose events describe an operator only in their text. */
import type { EventRow } from "@reefkv/server/dashboard"

/** Undefined unless the event is the start or the end of an operator. */
export const operatorOf = ({ operator, text, type }: EventRow): EventRow["operator"] => {
  if (operator !== undefined || (type !== "OperatorStarted" && type !== "OperatorEnded")) return operator
  const [, name = "", rest = ""] = /^operator (\S+) for region \d+(?: ended)?: (.*)$/.exec(text) ?? []
  if (type === "OperatorEnded") return { name, isSuccess: rest.startsWith("success") }
  const [, target] = /merge into region (\d+)$/.exec(rest) ?? []
  const movesLeader = rest.includes("transfer leader")
  return { name, steps: [rest], movesLeader, ...(target !== undefined && { targetId: Number(target) }) }
}
