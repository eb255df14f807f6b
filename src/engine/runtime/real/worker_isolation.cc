#include "engine/runtime/real/worker_isolation.h"

#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "engine/runtime/real/system_file.h"

namespace asterism::worker_link {
namespace {

constexpr uid_t nobody_id = 65534;
constexpr int program_nice_value = 10, unknown_status = -1;
constexpr off_t copied_bytes_max = 1 << 20;
constexpr const char* work_directory = "/tmp/work";
constexpr uint64_t quota_period_us = 100'000;
constexpr std::string_view cgroup_prefix = "asterism-program-";
constexpr std::array<std::string_view, 3> controllers{"memory", "pids", "cpu"};

/// Where cgroups with one controller can be made. The folder is empty where they cannot.
struct CgroupParent {
  std::string folder;
  bool unified = false;  // version 2
};
struct Abilities {
  bool separation = false;
  std::array<CgroupParent, controllers.size()> parents;
};
std::optional<Abilities> known_abilities;

bool write_control(const std::string& path, const std::string& text) {
  const Descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file.get() >= 0 && ::write(file.get(), text.data(), text.size()) >= 0;
}

/// The word that follows `name` in a file of words.
std::optional<std::string> word_after(const std::string& path, std::string_view name) {
  std::ifstream in(path);
  for (std::string word; in >> word;)
    if (word == name) return in >> word ? word : "";
  return std::nullopt;
}

std::string new_cgroup_name() {
  static uint64_t made = 0;
  return fmt::format("/{}{}-{}", cgroup_prefix, ::getpid(), ++made);
}

bool can_make_cgroup(const std::string& parent) {
  const std::string folder = parent + new_cgroup_name();
  return ::access((parent + "/cgroup.procs").c_str(), W_OK) == 0 && ::mkdir(folder.c_str(), 0755) == 0 &&
         ::rmdir(folder.c_str()) == 0;
}

/// Existing cgroups are never changed. In version 2 only the root has both processes and controllers for its children,
/// so the cgroups of programs usually lie beside this process's own.
CgroupParent find_cgroup_parent(std::string_view controller) {
  std::ifstream own("/proc/self/cgroup");
  for (std::string line; std::getline(own, line);) {
    const size_t first = line.find(':'), second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string names = line.substr(first + 1, second - first - 1), path = line.substr(second + 1);
    if (("," + names + ",").contains(fmt::format(",{},", controller))) {
      // A container may have its own cgroup mounted as the root.
      for (const std::string& folder : {"/sys/fs/cgroup/" + names + path, "/sys/fs/cgroup/" + names})
        if (::access(folder.c_str(), F_OK) == 0) return {can_make_cgroup(folder) ? folder : ""};
    } else if (names.empty()) {
      for (const std::string& folder : {"/sys/fs/cgroup" + path, "/sys/fs/cgroup" + path.substr(0, path.rfind('/'))})
        if (word_after(folder + "/cgroup.subtree_control", controller) && can_make_cgroup(folder))
          return {folder, true};
    }
  }
  return {};
}

int fork_into_namespaces(bool offline) {
  const long flags = CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWIPC | (offline ? CLONE_NEWNET : 0) | SIGCHLD;
  return static_cast<int>(::syscall(SYS_clone, flags, 0, 0, 0, 0));
}

/// The first call keeps all later mounts out of the machine's own namespace.
bool mount_own_proc() {
  return ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
         ::mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) == 0;
}

/// By system calls: the C library's functions would wait for threads that a cloned process does not have.
bool become_nobody() {
  return ::syscall(SYS_setgroups, 0, nullptr) == 0 && ::syscall(SYS_setresgid, nobody_id, nobody_id, nobody_id) == 0 &&
         ::syscall(SYS_setresuid, nobody_id, nobody_id, nobody_id) == 0;
}

/// Mounts an open file or folder at `target`, which is of the same kind.
bool mount_descriptor(int source, const char* target, bool writable) {
  const unsigned long flags = MS_REMOUNT | MS_BIND | MS_NOSUID | MS_NODEV | (writable ? 0 : MS_RDONLY);
  return ::mount(fmt::format("/proc/self/fd/{}", source).c_str(), target, nullptr, MS_BIND, nullptr) == 0 &&
         ::mount(nullptr, target, nullptr, flags, nullptr) == 0;
}

bool can_separate() {
  const int pid = ::geteuid() == nobody_id ? -1 : fork_into_namespaces(true);
  if (pid == 0) ::_exit(mount_own_proc() && become_nobody() ? 0 : 1);
  int status = 1;
  return pid > 0 && TEMP_FAILURE_RETRY(::waitpid(pid, &status, 0)) == pid && status == 0;
}

const Abilities& abilities() {
  if (!known_abilities) {
    known_abilities.emplace().separation = can_separate();
    for (size_t i = 0; i < controllers.size(); ++i) known_abilities->parents[i] = find_cgroup_parent(controllers[i]);
    remove_abandoned_cgroups();
  }
  return *known_abilities;
}

bool set_cgroup_limit(const std::string& folder, std::string_view controller, bool unified,
                      const ProgramLimits& limits) {
  if (controller == "memory" && limits.memory_bytes > 0) {
    const std::string bytes = std::to_string(limits.memory_bytes);
    if (!write_control(folder + (unified ? "/memory.max" : "/memory.limit_in_bytes"), bytes)) return false;
    // A kernel that does not account for swap lacks these files.
    write_control(folder + (unified ? "/memory.swap.max" : "/memory.memsw.limit_in_bytes"), unified ? "0" : bytes);
  } else if (controller == "pids" && limits.processes > 0) {
    return write_control(folder + "/pids.max", std::to_string(limits.processes));
  } else if (controller == "cpu" && limits.cores > 0) {
    const std::string quota = std::to_string(limits.cores * quota_period_us);
    // Version 1 refuses a quota above the parent's, which then applies.
    return write_control(folder + (unified ? "/cpu.max" : "/cpu.cfs_quota_us"), quota) || errno == EINVAL;
  }
  return true;
}

}  // namespace

Isolation machine_isolation() {
  const auto& [separation, parents] = abilities();
  return {separation, !parents[0].folder.empty(), !parents[1].folder.empty(), !parents[2].folder.empty()};
}

void remove_abandoned_cgroups() {
  if (!known_abilities) return;
  for (const CgroupParent& parent : known_abilities->parents) {
    if (parent.folder.empty()) continue;
    for (const DirectoryEntry& entry : list_entries(parent.folder).value_or(std::vector<DirectoryEntry>())) {
      if (!entry.name.starts_with(cgroup_prefix)) continue;
      const auto maker = static_cast<int>(std::strtol(entry.name.c_str() + cgroup_prefix.size(), nullptr, 10));
      if (maker == ::getpid() || ::access(fmt::format("/proc/{}", maker).c_str(), F_OK) != 0)
        ::rmdir((parent.folder + "/" + entry.name).c_str());
    }
  }
}

Enclosure::~Enclosure() {
  for (const std::string& folder : cgroups_) ::rmdir(folder.c_str());
  if (status_ != nullptr) ::munmap(status_, sizeof *status_);
  if (std::error_code ignored; !directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

Status Enclosure::prepare() {
  const std::string name = new_cgroup_name();
  for (size_t i = 0; i < controllers.size(); ++i) {
    const CgroupParent& parent = abilities().parents[i];
    if (parent.folder.empty()) continue;
    const std::string folder = parent.folder + name;
    if (::mkdir(folder.c_str(), 0755) != 0 && errno != EEXIST) return fail(error_from_errno(errno, "make " + folder));
    if (cgroups_.empty() || cgroups_.back() != folder) cgroups_.push_back(folder);
    if (!set_cgroup_limit(folder, controllers[i], parent.unified, options_.limits))
      return fail(error_from_errno(errno, "set a limit of " + folder));
  }
  if (!abilities().separation) {
    if (has_own_directory()) return {};
    std::string pattern = "/tmp/asterism-program-" + std::string(6, 'X');
    if (::mkdtemp(pattern.data()) == nullptr) return fail(error_from_errno(errno, "make a directory in /tmp"));
    directory_ = pattern;
    return {};
  }
  void* shared = ::mmap(nullptr, sizeof *status_, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return fail(error_from_errno(errno, "mmap"));
  status_ = static_cast<int*>(shared);
  *status_ = unknown_status;
  return {};
}

int Enclosure::fork() { return abilities().separation ? fork_into_namespaces(options_.offline) : ::fork(); }

bool Enclosure::enter() {
  const bool separate = abilities().separation;
  if (separate) {
    // The first process of a namespace ignores most signals, so it is not the program.
    const int pid = ::fork();
    if (pid < 0) return false;
    if (pid > 0) watch_program(pid);
    ::close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
    // Scripts open /dev/stderr, which takes the permission to open the pipe.
    for (int number = 0; number < 3; ++number)
      if (::fchown(number, nobody_id, nobody_id) != 0) return false;
  }
  for (const std::string& folder : cgroups_)
    if (!write_control(folder + "/cgroup.procs", "0")) return false;
  std::vector<int> sources;  // opened before the mounts hide them
  for (size_t i = 0; i < options_.files.size(); i += 2)
    if (sources.emplace_back(::open(options_.files[i].c_str(), O_RDONLY | O_CLOEXEC)) < 0) return false;
  const int own_directory = ::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (own_directory < 0) return false;
  ::setpriority(PRIO_PROCESS, 0, program_nice_value);
  if (separate && !make_mounts()) return false;
  if (!enter_directory(own_directory) || !share_files(sources)) return false;
  if (separate && !become_nobody()) return false;
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && fill_directory(sources);
}

bool Enclosure::enter_directory(int own_directory) {
  if (!abilities().separation)
    return (has_own_directory() ? ::fchdir(own_directory) : ::chdir(directory_.c_str())) == 0;
  if (::mkdir(work_directory, 0700) != 0) return false;
  if (has_own_directory() && !mount_descriptor(own_directory, work_directory, true)) return false;
  return ::chown(work_directory, nobody_id, nobody_id) == 0 && ::chdir(work_directory) == 0;
}

/// Sets the sources that need no copy to -1.
bool Enclosure::share_files(std::vector<int>& sources) {
  for (size_t i = 0; i < sources.size(); ++i) {
    struct stat status{};
    if (::fstat(sources[i], &status) != 0) return false;
    if (!S_ISDIR(status.st_mode) && status.st_size <= copied_bytes_max) continue;
    const int source = std::exchange(sources[i], -1);
    const char* name = options_.files[2 * i + 1].c_str();
    if (!abilities().separation) {
      if (::symlink(options_.files[2 * i].c_str(), name) != 0) return false;
      continue;
    }
    const int made = S_ISDIR(status.st_mode) ? ::mkdir(name, 0700) : ::mknod(name, S_IFREG | 0700, 0);
    if (made != 0 || !mount_descriptor(source, name, false)) return false;
  }
  return true;
}

bool Enclosure::make_mounts() {
  if (!mount_own_proc()) return false;
  if (!options_.hidden.empty() && ::mount("tmpfs", options_.hidden.c_str(), "tmpfs", MS_RDONLY, "mode=0") != 0)
    return false;
  // Fails before Linux 5.12, where the permissions of the user nobody are the only guard.
  mount_attr read_only{};
  read_only.attr_set = MOUNT_ATTR_RDONLY;
  ::mount_setattr(AT_FDCWD, "/", AT_RECURSIVE, &read_only, sizeof read_only);
  const std::string size = fmt::format("mode=1777,size={}", options_.limits.memory_bytes);
  for (const char* folder : {"/dev/shm", "/var/tmp", "/tmp"})
    if (::mount("tmpfs", folder, "tmpfs", MS_NOSUID | MS_NODEV, size.c_str()) != 0 && errno != ENOENT) return false;
  return true;
}

bool Enclosure::fill_directory(const std::vector<int>& sources) {
  for (size_t i = 0; i < sources.size(); ++i) {
    if (sources[i] < 0) continue;
    const Descriptor copy(::open(options_.files[2 * i + 1].c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0700));
    ssize_t copied = copy.get() < 0 ? -1 : 1;
    while (copied > 0) copied = ::sendfile(copy.get(), sources[i], nullptr, 1 << 30);
    if (copied < 0) return false;
  }
  return true;
}

void Enclosure::watch_program(int pid) {
  // The descriptors are the worker's, among them the pipes of other programs.
  if (::close_range(0, ~0U, 0) != 0)
    for (long number = ::sysconf(_SC_OPEN_MAX); number-- > 0;) ::close(static_cast<int>(number));
  int status = 0;
  for (int ended = 0; ended != pid;) {
    ended = ::wait(&status);
    if (ended < 0 && errno != EINTR) ::_exit(1);
  }
  *status_ = status;
  ::_exit(0);
}

std::optional<int> Enclosure::program_status() const {
  return status_ == nullptr || *status_ == unknown_status ? std::nullopt : std::optional(*status_);
}

ProgramLimit Enclosure::exceeded() const {
  for (const std::string& folder : cgroups_) {
    for (const char* file : {"/memory.events", "/memory.oom_control"})
      if (word_after(folder + file, "oom_kill").value_or("0") != "0") return ProgramLimit::memory;
    if (word_after(folder + "/pids.events", "max").value_or("0") != "0") return ProgramLimit::processes;
  }
  return ProgramLimit::none;
}

}  // namespace asterism::worker_link
