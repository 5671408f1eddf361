/**
 * The answers with which etcd rejects a request. The PD port adds the gRPC code and text of each. Nothing was changed when
 * a request is rejected. Source: etcd `api/v3rpc/rpctypes/error.go`.
 */
import { Data } from "effect"

export type EtcdRefusalReason =
  | "emptyKey"
  | "valueProvided"
  | "leaseProvided"
  | "keyNotFound"
  | "duplicateKey"
  | "tooManyOps"
  | "requestTooLarge"
  | "responseTooLarge"
  | "compacted"
  | "futureRevision"
  | "leaseNotFound"
  | "leaseExists"
  | "leaseTtlTooLarge"
  | "noSpace"
  | "tooManyRequests"

export class EtcdRefusal extends Data.TaggedError("EtcdRefusal")<{ readonly reason: EtcdRefusalReason }> {}

export const refuse = (reason: EtcdRefusalReason): EtcdRefusal => new EtcdRefusal({ reason })
