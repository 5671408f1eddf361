/**
 * Lets the node's thread use the application's `s3.credentials` function. A function cannot be sent to a worker thread,
 * so the node's thread asks the application's thread to call it.
 */
import type { MessagePort } from "node:worker_threads"
import type { S3Credentials } from "@reefkv/database"
import type { CredentialsAnswer, FromNode, NodeStart, ToNode } from "./messages.ts"

export const withoutFunction = (start: NodeStart): NodeStart => {
  const { s3 } = start.backupSecrets
  if (typeof s3?.credentials !== "function") return start
  return {
    ...start,
    asksForCredentials: true,
    backupSecrets: { ...start.backupSecrets, s3: { ...s3, credentials: undefined } }
  }
}

/**
 * Calls `s3.credentials` for the node. Runs in the application's thread, and never rejects. The archive later validates
 * the result, and removes secrets from an error.
 */
export const answerFor = async ({ backupSecrets }: NodeStart, call: number): Promise<CredentialsAnswer> => {
  try {
    const result = await backupSecrets.s3?.credentials?.({ forceRefresh: true })
    const { accessKeyId = "", expiration, secretAccessKey = "", sessionToken } = result ?? {}
    return { call, credentials: structuredClone({ accessKeyId, expiration, secretAccessKey, sessionToken }) }
  } catch (thrown) {
    const { message, name } =
      thrown instanceof Error
        ? thrown
        : new Error(typeof thrown === "string" ? thrown : "it threw a value that is not an Error")
    return { call, error: { message, name } }
  }
}

/**
 * The most pending calls that are remembered, in case the function never returns. The archive has timed out the oldest
 * calls long before this number is reached.
 */
const openCallsMax = 64

/** Adds a `credentials` function that forwards each call to the application's thread. Runs in the node's thread. */
export const withFunction = (start: NodeStart, port: MessagePort): NodeStart => {
  if (start.asksForCredentials !== true) return start
  const open = new Map<number, PromiseWithResolvers<S3Credentials>>()
  let calls = 0
  port.on("message", (answer: ToNode) => {
    if (answer === "stop") return
    if ("error" in answer) open.get(answer.call)?.reject(answer.error)
    else open.get(answer.call)?.resolve(answer.credentials)
    open.delete(answer.call)
  })
  const credentials = (): Promise<S3Credentials> => {
    const [call, result] = [++calls, Promise.withResolvers<S3Credentials>()]
    open.set(call, result).delete(call - openCallsMax)
    port.postMessage({ type: "credentials", call } satisfies FromNode)
    return result.promise
  }
  return { ...start, backupSecrets: { ...start.backupSecrets, s3: { ...start.backupSecrets.s3, credentials } } }
}
