/** Requests to the HTTP ports of other processes of the cluster: with TLS if this process has certificates. */
import { Agent, type ClientRequest, get, type IncomingMessage, type RequestOptions } from "node:http"
import { get as getSecurely, Agent as SecureAgent } from "node:https"
import type { Tls } from "@reefkv/rpc"
import { followRequest } from "@reefkv/rpc"

/**
 * Options for private HTTP agents that behave like the global agents. The global agents are avoided because they use
 * `http_proxy` if `NODE_USE_ENV_PROXY` is set.
 */
const agentOptions = { keepAlive: true, timeout: 5_000 }
const agent = new Agent(agentOptions)
const secureAgent = new SecureAgent(agentOptions)

export const getFrom = (
  tls: Tls | undefined,
  options: RequestOptions,
  onResponse: (response: IncomingMessage) => void
): ClientRequest => {
  if (tls === undefined) return followRequest(get({ agent, ...options }, onResponse))
  const { ca, cert, key } = tls.current()
  return followRequest(getSecurely({ agent: secureAgent, ...options, ca, cert, key }, onResponse))
}
