/** Collections, queues, counters, locks and live queries, and the format of their keys and values. */

// The API that `reefkv` exports to users.

export type { Given, GivenBound, GivenKey, GivenKeys, GivenPrefix } from "./collections/contract/arguments.ts"
export type {
  Equalities,
  Explanation,
  Operands,
  QueryList,
  QueryOptions,
  WritableQueryList
} from "./collections/contract/find.ts"
export type {
  FindOptions,
  IndexListOptions,
  KeyRange,
  List,
  ListOptions,
  ListWriteOptions,
  Page,
  WritableList
} from "./collections/contract/List.ts"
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
} from "./collections/contract/reports.ts"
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
} from "./collections/contract/Table.ts"
export {
  type Collection,
  type CollectionOptions,
  collection,
  type InputOf,
  type InputOfAll,
  type NewRowOf,
  type RowKeyOf,
  type RowOf,
  unchecked
} from "./collections/definitions/Collection.ts"
export type { IndexableField, IndexName, IndexOn, ValueAt } from "./collections/definitions/IndexOn.ts"
export type { Reference, StoredReference } from "./collections/definitions/references.ts"
export { wordsOf } from "./collections/find/wordsOf.ts"
export type { CounterList, CounterListOptions } from "./collections/lists/counterList.ts"
export type { Orphan, ReferenceReport } from "./collections/references/findOrphans.ts"
export type { DowngradeOptions } from "./collections/schemaChanges/changeVersion.ts"
export { migration, type StoredValue } from "./collections/schemaChanges/migration.ts"
export type { AddOptions } from "./counters/counters.ts"
export type {
  ArchiveAccess,
  BackupProgress,
  Backups,
  CallOptions,
  Copied,
  Restored,
  RestoreOptions,
  S3Credentials
} from "./database/BackupCalls.ts"
export type { Counters, Database, DatabaseTransaction } from "./database/Database.ts"
export type { SchemaChanges } from "./database/SchemaChanges.ts"
export {
  CollectionError,
  type CollectionErrorReason,
  KvError,
  type KvErrorCode,
  type KvErrorReason
} from "./errors/errors.ts"
export type { BackupStatus } from "./events/BackupStatus.ts"
export type { DatabaseEvent, JobFailure, ReplicationFigures } from "./events/events.ts"
export type { IndexFields, IndexWithOptions } from "./format/indexPaths.ts"
export type { KeyOf, KeyPart, KeyPartType, PrefixOf } from "./format/key.ts"
export type { IndexFault, IndexReport } from "./inspect/check/IndexReport.ts"
export type { DatabaseSnapshot } from "./live/DatabaseSnapshot.ts"
export type { LiveOptions } from "./live/LiveOptions.ts"
export type { Lease, LockOptions } from "./locks/lock.ts"
export type { Backlog, PurgeOptions, QueuedMessage } from "./queues/administration/backlog.ts"
export type { DeadLetter, DeadLetters } from "./queues/administration/deadLetters.ts"
export type { DeleteGroupOptions } from "./queues/administration/deleteGroup.ts"
export type { Pausing } from "./queues/administration/pausing.ts"
export type { HeldGroup, HungHandler, QueueCounts, QueueStatus } from "./queues/administration/status.ts"
export type { ConsumeOptions, Consumer } from "./queues/consuming/consume.ts"
export type { LaneOptions } from "./queues/definitions/laneOptions.ts"
export { type Queue, type QueueOptions, queue } from "./queues/definitions/queue.ts"
export type { RetryOptions } from "./queues/definitions/retries.ts"
export { UnrecoverableError } from "./queues/definitions/UnrecoverableError.ts"
export type { Job, JobTransaction } from "./queues/jobs/Attempt.ts"
export type { QueueAccess } from "./queues/QueueAccess.ts"
export type { RepeatingJob, RepeatOptions, Schedules } from "./queues/schedules/schedules.ts"
export type { QueueSender, QueueWriter, Replacement, ReplaceOptions, SendOptions } from "./queues/sending/send.ts"
export type { FieldStep } from "./schemas/migrations/fieldSteps.ts"
export type { Migration, ReversibleMigration } from "./schemas/migrations/upgraded.ts"
export type { Duration } from "./time/duration.ts"

// What `reefkv` needs to open a database, and to build its adapters on one.

export { type Notice, watch } from "./background/changes.ts"
export { afterDeletes } from "./calls/rowsChanged.ts"
export { checkSlowMs } from "./calls/SlowCalls.ts"
export { textsWith } from "./collections/keys/bounds.ts"
export { packedKey } from "./collections/keys/rowKeys.ts"
export { compareStrings } from "./collections/ordering/order.ts"
export { loadIndexCheck } from "./collections/schemaChanges/loadIndexCheck.ts"
export { compoundWriteOf } from "./database/compoundWrite.ts"
export { embeddedOf, type Host, hostOf } from "./database/internals.ts"
export { clusterLeaseMs, embeddedLeaseMs } from "./database/leases.ts"
export { loadChanges } from "./database/loadChanges.ts"
export { makeDatabase } from "./database/makeDatabase.ts"
export type { CatchUp } from "./database/standby.ts"
export { codeOf } from "./errors/codeOf.ts"
export { errorIn, isHalfRestored } from "./errors/errors.ts"
export { refuseOldNode, whyNodeIsTooOld } from "./errors/oldNode.ts"
export { guarded, listenerOf, makeWarn, type OnEvent, print } from "./events/events.ts"
export { isTransient } from "./live/isTransient.ts"
export { defaultLease } from "./queues/consuming/consume.ts"
export type { Messages } from "./queues/definitions/queue.ts"
export { loadCronLibrary } from "./queues/schedules/cron.ts"
export { PageSize, pageBytesMax } from "./store/PageSize.ts"
export { Alarm } from "./time/Alarm.ts"
export { areTimersFaked, type Clock, makeClock, makeRealClock, realClock, timerMsMax } from "./time/Clock.ts"
export { millisOf, msMax } from "./time/duration.ts"

// The bytes of keys and values.

export { kindOf, type Limits, valueLimits } from "./format/Copier.ts"
export { withFoldGuard, withoutFoldGuard } from "./format/foldsInShape.ts"
export { lacksField } from "./format/gaps.ts"
export { storedEntriesOf } from "./format/indexEntries.ts"
export { packKey, tupleLength, unpackKey } from "./format/key.ts"
export { laneOf, priorityStep } from "./format/lanes.ts"
export {
  allIndexesOf,
  countersDueBetween,
  decodeRow,
  describeStored,
  encodeRow,
  expiriesBetween,
  expiryKey,
  fillerKey,
  indexOf,
  join,
  keyBytesMax,
  progressKey,
  type Range,
  type Row,
  restOf,
  rowsOf,
  serialKey,
  shapeKey,
  tuplesWith
} from "./format/layout.ts"
export { generatedId, isQueueKey, isQueueShape, type Message, queueKeys } from "./format/messages.ts"
export { withoutGuards } from "./format/pathsInShape.ts"
export { whyUnknownShape } from "./format/shapeVersion.ts"
export { describeKey, shown, shownPath, textOf } from "./format/shown.ts"
export { msOf } from "./format/timestamps.ts"
export { copyOf, decodeValue, encodeValue } from "./format/values.ts"

// Reading and checking stored data without a definition, for `ctl` and the dashboard.

export {
  type Backfill,
  type CollectionInfo,
  collectionNamed,
  countersName,
  findNames,
  findShape,
  findShapes,
  indexNamed,
  isStoredQueue,
  listBackfills,
  listCollections,
  type Relations,
  readsAtOnce
} from "./inspect/browse/collections.ts"
export { type Count, countMax } from "./inspect/browse/counts.ts"
export { countExpired, expiredCountMax } from "./inspect/browse/expired.ts"
export { cellsOf, jsonOf, timeText, valueText } from "./inspect/browse/forPeople.ts"
export type { QueueFailures } from "./inspect/browse/queueFailures.ts"
export { overviewOfQueues, type QueueOverview, queueNames } from "./inspect/browse/queueStatus.ts"
export {
  backlogOf,
  backlogOfGroup,
  checkQueue,
  deadLetterAt,
  deadLettersWith,
  hasDeadLetters,
  messageAt,
  messagesIn,
  queueSummary,
  statusOfQueue
} from "./inspect/browse/queues.ts"
export type { Reads } from "./inspect/browse/ranges.ts"
export { browseRows, rowAt, rowsIn } from "./inspect/browse/rows.ts"
export { sourceInFull, sourceLine } from "./inspect/browse/sourceText.ts"
export type { StoredMessage } from "./inspect/browse/storedMessage.ts"
export { type StoredRow, unlessForeign } from "./inspect/browse/storedRow.ts"
export { compareIndexes } from "./inspect/check/compareIndexes.ts"
export { Suspects } from "./inspect/check/Suspects.ts"

// The parts with which `ctl` and `sql` read and write rows without a table.

export { withCaller } from "./calls/callerStack.ts"
export { type CopiedRow, inVersion, writeCopies } from "./collections/bulk/copyRows.ts"
export type { AnyCollection } from "./collections/definitions/Collection.ts"
export { declaredFieldsOf, fieldsOf } from "./collections/definitions/indexEntries.ts"
export { checkKeyFields, fieldOf, keyInOutput } from "./collections/definitions/keyFields.ts"
export { keepIds, lockLastId } from "./collections/keys/serialIds.ts"
export { findOrphans } from "./collections/references/findOrphans.ts"
export { isSelfRefusal } from "./collections/references/selfRefusals.ts"
export { faultyValue, isRowFault } from "./collections/rows/faultyValue.ts"
export { PackedRows } from "./collections/rows/PackedRows.ts"
export { findRow } from "./collections/rows/RowStore.ts"
export { readValue, valueToStore, valueWithTimes } from "./collections/rows/readValue.ts"
export { manyRowsMax, writeMany } from "./collections/rows/writeMany.ts"
export { writeRow } from "./collections/rows/writeRow.ts"
export { checkFit, demandsOf, isComplete } from "./collections/shapes/fitShape.ts"
export { skippedMigration, withoutCopiedSteps } from "./collections/shapes/recordedSteps.ts"
export { refuseUnconverted } from "./collections/shapes/shapeAdditions.ts"
export { type Shape, Shapes } from "./collections/shapes/shapes.ts"
export {
  indexesIn,
  isDroppedIn,
  readShape,
  type ShapeChange,
  type StoredShape,
  updateShape,
  withoutLockOut,
  writeShape
} from "./collections/shapes/storedShape.ts"
export { UnstoredValues } from "./collections/shapes/UnstoredValues.ts"
export { manyBytesMax } from "./collections/writes/encodeRows.ts"
export { onWriteResult } from "./collections/writes/finalRows.ts"
export { outsideOf } from "./database/outsideOf.ts"
export { clockOffsetOf } from "./queues/stored/clockOffsetOf.ts"
export { knownTreeOf, treeOf } from "./schemas/libraries/treeOf.ts"
export { isFields } from "./schemas/structure/Fields.ts"
export { elementIn, fieldIn, isAny, isSimple, nodesIn, variantsOf } from "./schemas/structure/inputs.ts"
export { exactFormOf, isUnchecked } from "./schemas/structure/parts.ts"
export { anything } from "./schemas/tree/nodeOf.ts"
export { memoized, pathOf, type Schema } from "./schemas/tree/Schema.ts"
export { basicTypesOf, type Form, type SchemaNode } from "./schemas/tree/SchemaNode.ts"
export { encoded } from "./schemas/validation/validated.ts"
export { isEqual } from "./schemas/values/compare.ts"
export { hasExpired, held, readPage, rowIn, scanRows } from "./store/storedRows.ts"
