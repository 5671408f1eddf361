/**
 * Recognizes the variables that Kubernetes sets in each pod for the Services of its namespace. They begin with REEFKV_
 * if a Service is named `reefkv` or `reefkv-…`. Source: pkg/kubelet/envvars of Kubernetes.
 */

const byName = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/

/** `NAME_PORT` is recognized by its value, because a setting can have the same name, as REEFKV_NODE_STORE_PORT has. */
export const isServiceVariable = (name: string, value = ""): boolean =>
  byName.test(name) || (name.endsWith("_PORT") && /^(tcp|udp|sctp):\/\//.test(value))
