/** Backups, restores, and the archives that hold them. */

export { type Archive, ArchiveError } from "./archive/Archive.ts"
export { chunksOf, joinChunks, readWhole } from "./archive/chunks.ts"
export { createOrRecognize } from "./archive/createOrRecognize.ts"
export { makeFolderArchive } from "./archive/folder/folderArchive.ts"
export { type MemoryArchive, makeMemoryArchive } from "./archive/memory.ts"
export { openArchive } from "./archive/openArchive.ts"
export { tellingSilence } from "./archive/silence.ts"
export { within } from "./archive/within.ts"
export { readBase } from "./base/readBase.ts"
export { restoreBase } from "./base/restoreBase.ts"
export { writeBase } from "./base/writeBase.ts"
export { BackupError } from "./common/BackupError.ts"
export { Batch } from "./common/Batch.ts"
export { Kind } from "./common/Kind.ts"
export { readKeyFiles } from "./common/keyFiles.ts"
export { absoluteLocation, continuousLocation, isFolder, parseLocation } from "./common/location.ts"
export { bytesText, plural } from "./common/units.ts"
export type { BackupEndpoint, ShownProgress } from "./endpoint/BackupEndpoint.ts"
export {
  type ClusterData,
  dataOf,
  findKind,
  findUsedKind,
  isOfTransaction,
  type KeyForm,
  type KindData
} from "./endpoint/clusterData.ts"
export { clusterEndpoint } from "./endpoint/clusterEndpoint.ts"
export { connectData, connectEndpoint, keyspacesWithData } from "./endpoint/connectEndpoint.ts"
export { embeddedEndpoint } from "./endpoint/embeddedEndpoint.ts"
export { holdInScope } from "./endpoint/holdInScope.ts"
export { passingGate } from "./endpoint/passingGate.ts"
export { passingRefusal } from "./endpoint/passingRefusal.ts"
export { answerFlushes } from "./endpoint/pdFlushes.ts"
export { pdReports } from "./endpoint/pdReports.ts"
export { answerDeadline } from "./endpoint/schedulerCalls.ts"
export { type Followed, finishFollowing, followRestore, isFollowing } from "./handover/followRestore.ts"
export { Handover } from "./handover/Handover.ts"
export { forgetHandovers } from "./handover/HandoverRecord.ts"
export { checkSuccessor, logName, readLogObject } from "./log/readLog.ts"
export { basePrefix, planRestore, readTimeline, restorableOf, type Timeline } from "./log/Timeline.ts"
export { type BackupOptions, backUp } from "./manual/backUp.ts"
export { compareData } from "./manual/compareData.ts"
export { type Access, folderOpener, openLocation } from "./manual/locations.ts"
export { verifyManual } from "./manual/verifyManual.ts"
export { recordClose } from "./ownership/closeRecord.ts"
export { type ArchiveState, checkNewcomer, readState } from "./ownership/states.ts"
export { abandonDirectory, abandonRestore } from "./replay/abandonRestore.ts"
export { type Moment, parseMoment } from "./replay/Moment.ts"
export { openContinuous } from "./replay/openContinuous.ts"
export { describeRestored } from "./replay/Restored.ts"
export { PreviousEnded } from "./replay/RestoreJournal.ts"
export type { RestoreProgress } from "./replay/RestoreProgress.ts"
export { restoreAt } from "./replay/restoreAt.ts"
export { restoreDirectory, restoreDirectoryIfEmpty, restoreOpenIfEmpty } from "./replay/restoreDirectory.ts"
export { isNew, restoreIfEmpty } from "./replay/restoreIfEmpty.ts"
export { restore, restoreManualDirectory } from "./replay/restoreManual.ts"
export { verifyArchive } from "./replay/verify.ts"
export { checkStart, type Start, startWaitMsMax } from "./service/checkStart.ts"
export { declareDead } from "./service/declareDead.ts"
export { awaitDurable, checkDurableArchive, checkDurableOwner } from "./service/durableOpen.ts"
export { type BackupNotice, flushMsMax, type KeptBackup, keepBackup } from "./service/keepBackup.ts"
export { keepDirectoryBackup } from "./service/keepDirectoryBackup.ts"
export { checkNewDirectory } from "./service/newDatabase.ts"
export {
  checkPlainOpen,
  firstObjectIsLate,
  firstObjectMsMax,
  forgetRefusedStart,
  recheckPlainOpen
} from "./service/plainOpen.ts"
export { ReportSaver } from "./service/ReportSaver.ts"
export { forgetReport, readReports } from "./service/reportFiles.ts"
export { restoreMessages } from "./service/restoreMessages.ts"
export { hasSample, makeSharedFolder } from "./service/SharedFolder.ts"
export { startCluster } from "./service/startCluster.ts"
export { forgetArchive, hasMarks } from "./writer/marks.ts"
export { runWriter, type Writer } from "./writer/runWriter.ts"
export { recordServing, recordServingUnlessJoined } from "./writer/servedMark.ts"
export { markRestored } from "./writer/takeover.ts"
export type { Tuning, WriterOptions } from "./writer/WriterState.ts"
