/*
 * A library for LD_PRELOAD that lists the I/O calls on the files below one directory, and lets an accident happen at one of
 * them. strace cannot do this: it counts calls per thread, and cannot copy a directory while a call waits. See disk.ts.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static _Atomic bool is_watching, lacks_descriptors;
static char root[PATH_MAX], target[PATH_MAX], copy[PATH_MAX];
static int calls_before_target;
static FILE *list;

/* The accident happens at the call with the key `call` (see `note`), after `earlier` such calls. */
void watch(const char *directory, const char *list_path, const char *call, int earlier, const char *copy_path) {
  snprintf(root, sizeof root, "%s/", directory);
  snprintf(target, sizeof target, "%s", call);
  snprintf(copy, sizeof copy, "%s", copy_path);
  calls_before_target = earlier;
  list = fopen(list_path, "we");
  if (list == nullptr) abort();
  is_watching = true;
}

void unwatch(void) {
  pthread_mutex_lock(&mutex);
  is_watching = lacks_descriptors = false;
  fclose(list);
  pthread_mutex_unlock(&mutex);
}

/* Another process copies, because closing a file in this one would release SQLite's locks on it. */
static void copy_root(void) {
  char *args[] = {"cp", "-a", root, copy, nullptr}, *no_variables[] = {nullptr};
  pid_t pid;
  if (posix_spawnp(&pid, "cp", nullptr, nullptr, args, no_variables) != 0) abort();
  while (waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {}
}

static int is_watched(const char *path) { return is_watching && strncmp(path, root, strlen(root)) == 0; }

static int has_watched_path(int fd, char *path) {
  if (!is_watching) return 0;
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, PATH_MAX - 1);
  path[length < 0 ? 0 : length] = 0;
  return is_watched(path);
}

/* Lists the call. Returns 1 if it must fail or be lost. Its key lacks digits, because threads race for RocksDB's file numbers. */
static int note(const char *type, const char *path, off_t at, size_t size, uint64_t head, int changes) {
  char call[PATH_MAX + 64];
  int is_hit = 0;
  pthread_mutex_lock(&mutex);
  if (is_watching) {
    const char *file = path + strlen(root);
    char *end = call + sprintf(call, "%s ", type);
    for (const char *c = file; *c; c++) if (*c < '0' || *c > '9') *end++ = *c;
    *end = 0;
    is_hit = strcmp(call, target) == 0 && calls_before_target-- == 0;
    fprintf(list, "%s\t%s\t%s\t%lld\t%zu\t%016llx\t%d\t%d\n", call, type, file, (long long)at, size,
            (unsigned long long)head, changes, is_hit);
    if (is_hit && *copy) copy_root();
  }
  pthread_mutex_unlock(&mutex);
  return is_hit && !*copy;
}

/* A negative `at` stands for the descriptor's position. */
static int fails_read(int fd, size_t size, off_t at) {
  char path[PATH_MAX];
  if (!has_watched_path(fd, path) || !note("read", path, at < 0 ? lseek(fd, 0, SEEK_CUR) : at, size, 0, 0)) return 0;
  errno = EIO;
  return 1;
}

/* The file still grows, because its size is not stored in the lost page. */
static int loses_write(int fd, const void *bytes, size_t size, off_t at) {
  char path[PATH_MAX], old[4096] = {0};
  if (!has_watched_path(fd, path)) return 0;
  off_t start = at < 0 ? lseek(fd, 0, SEEK_CUR) : at, end = start + size;
  uint64_t head = 0;
  for (size_t i = 0; i < 8; i++) head = head << 8 | (i < size ? ((const uint8_t *)bytes)[i] : 0);
  int changes = size > sizeof old || syscall(SYS_pread64, fd, old, size, start) < 0 || memcmp(old, bytes, size) != 0;
  if (!note("write", path, start, size, head, changes)) return 0;
  struct stat file;
  if (fstat(fd, &file) != 0 || (file.st_size < end && syscall(SYS_ftruncate, fd, end) != 0)) abort();
  if (at < 0) lseek(fd, end, SEEK_SET);
  return 1;
}

/* From the chosen call until `unwatch`, no watched file or folder can be opened. */
int fails_open(const char *path) {
  if (!is_watched(path) || !(lacks_descriptors || note("open", path, 0, 0, 0, 0))) return 0;
  lacks_descriptors = true;
  errno = EMFILE;
  return 1;
}

int open(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return fails_open(path) ? -1 : syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
int open64(const char *path, int flags, ...) __attribute__((alias("open")));
DIR *opendir(const char *path) {
  int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return fd < 0 ? nullptr : fdopendir(fd);
}

ssize_t read(int fd, void *bytes, size_t size) {
  return fails_read(fd, size, -1) ? -1 : syscall(SYS_read, fd, bytes, size);
}
ssize_t pread(int fd, void *bytes, size_t size, off_t at) {
  return fails_read(fd, size, at) ? -1 : syscall(SYS_pread64, fd, bytes, size, at);
}
ssize_t write(int fd, const void *bytes, size_t size) {
  return loses_write(fd, bytes, size, -1) ? (ssize_t)size : syscall(SYS_write, fd, bytes, size);
}
ssize_t pwrite(int fd, const void *bytes, size_t size, off_t at) {
  return loses_write(fd, bytes, size, at) ? (ssize_t)size : syscall(SYS_pwrite64, fd, bytes, size, at);
}
int ftruncate(int fd, off_t size) {
  char path[PATH_MAX];
  if (has_watched_path(fd, path)) note("truncate", path, size, 0, 0, 1);
  return syscall(SYS_ftruncate, fd, size);
}
int unlink(const char *path) {
  if (is_watched(path) && access(path, F_OK) == 0) note("unlink", path, 0, 0, 0, 1);
  return unlinkat(AT_FDCWD, path, 0);
}
int rename(const char *from, const char *to) {
  if (is_watched(from)) note("rename", from, 0, 0, 0, 1);
  return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
ssize_t pread64(int fd, void *bytes, size_t size, off64_t at) __attribute__((alias("pread")));
ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t at) __attribute__((alias("pwrite")));
int ftruncate64(int fd, off64_t size) __attribute__((alias("ftruncate")));

/* No case loses power, so a sync would only cost time. */
int fsync(int fd) { return fcntl(fd, F_GETFD) < 0 ? -1 : 0; }
int fdatasync(int fd) __attribute__((alias("fsync")));
