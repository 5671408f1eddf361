/**
 * The names that `reefkv` offers to users, and the types that its declarations need. The published declarations include each file
 * that is named here.
 */

export type { Given, GivenBound, GivenKey, GivenKeys, GivenPrefix } from "../collections/contract/arguments.ts"
export type {
  Equalities,
  Explanation,
  QueryList,
  QueryOptions,
  WritableQueryList
} from "../collections/contract/find.ts"
export type {
  FindOptions,
  IndexListOptions,
  KeyRange,
  List,
  ListOptions,
  ListWriteOptions,
  Page,
  WritableList
} from "../collections/contract/List.ts"
export type {
  Aggregates,
  FieldOfType,
  FieldOrFunction,
  Group,
  GroupOptions,
  Joined,
  JoinOptions,
  Sortable,
  SortOptions,
  SortTerm,
  SortTerms
} from "../collections/contract/reports.ts"
export type {
  CopyOptions,
  LiveTable,
  LoadOptions,
  PutOptions,
  RowChange,
  RowWatch,
  SearchValue,
  Table,
  TableReader,
  ValuesOf,
  WatchOptions
} from "../collections/contract/Table.ts"
export {
  type Collection,
  type CollectionOptions,
  collection,
  type InputOf,
  type NewRowOf,
  type RowKeyOf,
  type RowOf,
  unchecked
} from "../collections/definitions/Collection.ts"
export type { IndexableField, IndexName, IndexOn, ValueAt } from "../collections/definitions/IndexOn.ts"
export type { CounterList, CounterListOptions } from "../collections/lists/counterList.ts"
export type { Orphan, ReferenceReport } from "../collections/references/findOrphans.ts"
export type { DowngradeOptions } from "../collections/schemaChanges/changeVersion.ts"
export { migration, type StoredValue } from "../collections/schemaChanges/migration.ts"
export type { AddOptions } from "../counters/counters.ts"
export type {
  ArchiveAccess,
  BackupProgress,
  Backups,
  CallOptions,
  Copied,
  Restored,
  RestoreOptions,
  S3Credentials
} from "../database/BackupCalls.ts"
export type { Database, DatabaseTransaction } from "../database/Database.ts"
export {
  CollectionError,
  type CollectionErrorReason,
  KvError,
  type KvErrorCode,
  type KvErrorReason
} from "../errors/errors.ts"
export type { BackupStatus } from "../events/BackupStatus.ts"
export type { DatabaseEvent, OnEvent } from "../events/events.ts"
export type { DatabaseSnapshot } from "../live/DatabaseSnapshot.ts"
export type { LiveOptions } from "../live/LiveOptions.ts"
export type { Lease, LockOptions } from "../locks/lock.ts"
export type { Job } from "../queues/Attempt.ts"
export type { PurgeOptions, QueuedMessage } from "../queues/backlog.ts"
export type { ConsumeOptions, Consumer } from "../queues/consume.ts"
export type { QueueCounts } from "../queues/counts.ts"
export type { DeadLetter } from "../queues/deadLetters.ts"
export type { HeldGroup, HungHandler, QueueStatus } from "../queues/pausing.ts"
export type { DeleteGroupOptions, QueueAccess } from "../queues/QueueAccess.ts"
export { type Queue, type QueueOptions, queue } from "../queues/queue.ts"
export type { RepeatingJob, RepeatOptions } from "../queues/schedules.ts"
export type { QueueSender, QueueWriter, SendOptions } from "../queues/send.ts"
export { UnrecoverableError } from "../queues/UnrecoverableError.ts"
export type { FieldStep } from "../schemas/fieldSteps.ts"
export type { Migration, ReversibleMigration } from "../schemas/upgraded.ts"
export type { Duration } from "../time/duration.ts"
